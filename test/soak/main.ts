import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import type { Breach } from '../../sim/campaign/promises/index.ts';
import { breachesOf, breachText } from '../../sim/campaign/promises/index.ts';
import type { Step, StepKind } from '../../sim/campaign/run/script.ts';
import { scriptOf } from '../../sim/campaign/run/script.ts';
import { isAct } from '../../sim/campaign/service/acts.ts';
import { nth } from '../../sim/campaign/service/caller.ts';
import { randomBelow, SeededRandom } from '../../src/runtime/index.ts';
import type { Member } from './cluster.ts';
import { SoakCluster } from './cluster.ts';

/*
 * The campaign with real processes, sockets and files. Members use every feature while they are killed, leave, restart
 * and rotate keys. Their history must keep every promise, and no running member may be declared dead.
 */

const USAGE = `npm run soak -- [--minutes 30] [--members 8] [--seed 1]
The first two members are never stopped; the table shows their memory.`;
/** The steps of a campaign that real processes can take, besides the acts. */
const KINDS: readonly StepKind[] = ['sleep', 'cron', 'crash', 'leave', 'rekey'];
const SURVIVORS = 2;
const STEP_MS = 50;
const SETTLE_MS = 90_000;

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '30' },
    members: { type: 'string', default: '8' },
    seed: { type: 'string', default: '1' },
    help: { type: 'boolean', default: false },
  },
});
const [minutes = 0, size = 0, seed = 1] = [values.minutes, values.members, values.seed].map(Number);
if (values.help || !(minutes > 0) || !(size >= 4) || !Number.isInteger(seed)) {
  console.log(USAGE);
  process.exit(values.help ? 0 : 2);
}

const random = new SeededRandom(seed);
const below = (n: number): number => randomBelow(random, n);
const folder = mkdtempSync(join(tmpdir(), 'networkdb-soak-'));
process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
const cluster = new SoakCluster(folder);
const counts = { kill: 0, close: 0, leave: 0, rotations: 0 };
const rows: string[] = [];
let names = 0;

async function startNew(): Promise<void> {
  names += 1;
  await cluster.start(`n${names}`, { port: 0, disk: `n${names}`, draw: below(1 << 16) });
}

/** Stops a member. Its successor has a new name, or the same name and file, on the old port or a new one. */
async function replace(member: Member, { kind, key, other, ms }: Step): Promise<void> {
  const how = kind === 'leave' ? 'leave' : key % 4 === 0 ? 'close' : 'kill';
  counts[how] += 1;
  await cluster.stop(member, how);
  await wait(ms / 4);
  if (other % 3 === 0) return startNew();
  const { name, port } = member;
  await cluster.start(name, { port: other % 2 === 0 ? port : 0, disk: name, draw: key });
}

async function schedule(): Promise<void> {
  await cluster.all({ kind: 'schedule', run: new Date().toISOString() });
}

async function take(step: Step): Promise<void> {
  const { kind } = step;
  const member = nth(cluster.members, step.node) as Member;
  if (isAct(kind)) member.child.send({ kind: 'act', act: kind, draws: step });
  else if (kind === 'sleep') await wait(step.ms / 4);
  else if (kind === 'cron') await schedule();
  else if (kind === 'rekey') {
    counts.rotations += 1;
    member.child.send({ kind: 'rotate' });
  } else if (cluster.members.indexOf(member) >= SURVIVORS) return replace(member, step);
  // What a member does last must come right before its end.
  if (!isAct(kind) || below(4) === 0) await wait(STEP_MS);
}

async function measure(): Promise<void> {
  const sizes = (await cluster.all({ kind: 'measure' })).slice(0, SURVIVORS);
  const mb = (of: 'heapBytes' | 'rssBytes'): string =>
    sizes.map((answer) => ((answer[of] ?? 0) / 1e6).toFixed(1)).join(', ');
  const minute = (performance.now() / 60_000).toFixed(1);
  rows.push(`| ${minute} | ${mb('heapBytes')} | ${mb('rssBytes')} |`);
  const { kill, close, leave, rotations } = counts;
  console.log(
    `${minute} min: ${kill} killed, ${close} closed, ${leave} left, ${rotations} rotations`,
  );
}

/** Reads everything until the history keeps every promise, or waiting cannot help. */
async function rest(): Promise<readonly Breach[]> {
  const endMs = performance.now() + SETTLE_MS;
  for (;;) {
    await wait(3_000);
    cluster.record({ kind: 'rest' });
    await cluster.all({ kind: 'read', why: 'rest' });
    const breaches = breachesOf(cluster.history);
    const mayMend = breaches.some(({ rule }) => rule.isEventual === true);
    if (!mayMend || performance.now() > endMs) return breaches;
  }
}

for (let i = 0; i < size; i += 1) await startNew();
await measure();
const isOn = (kind: StepKind): boolean => isAct(kind) || KINDS.includes(kind);
const stage = { isPrompt: false, isForgetting: false, nodes: 4, isOn };
const durationMs = minutes * 60_000;
const endMs = performance.now() + durationMs;
for (let measuredMs = performance.now(); performance.now() < endMs;) {
  for (const step of scriptOf(stage, below)) if (performance.now() < endMs) await take(step);
  if (performance.now() - measuredMs < durationMs / 10) continue;
  measuredMs = performance.now();
  await measure();
}
let breaches = await rest();
if (breaches.length === 0) {
  cluster.record({ kind: 'calm' });
  await cluster.all({ kind: 'finalRound' });
  await schedule();
  breaches = await rest();
}
await measure();
const { length: events } = cluster.history.events;
for (const member of [...cluster.members]) await cluster.stop(member, 'leave');

console.log('\n| minute | heap of n1, n2, MB | process of n1, n2, MB |\n| --- | --- | --- |');
console.log(`${rows.join('\n')}\n`);
const faults = [...cluster.faults, ...breaches.map(breachText)];
for (const fault of faults) console.log(`FAULT ${fault}`);
console.log(
  faults.length === 0 ? `${events} events keep every promise` : `${faults.length} faults`,
);
process.exitCode = faults.length === 0 ? 0 : 1;

import { randomBytes } from 'node:crypto';
import { setTimeout as wait } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { randomBelow, SeededRandom } from '../../src/runtime/index.ts';
import { MemberProcess } from './member-process.ts';
import type { Sample } from './messages.ts';

/*
 * A soak test with real processes: members are killed, restarted, leave and come back, and
 * keys rotate, while all of them write and follow the table in a watch. In the end all tables and watches must be
 * equal, and no running member may have been declared dead.
 *
 *   npm run soak -- --minutes 30
 */

const USAGE = `npm run soak -- [--minutes 30] [--members 8] [--seed 1]
The first two members are never stopped; the table shows their memory.`;
const STEP_MS = 5_000;
const CALM_MS = 60_000;
/** A member restarts, or the key rotates, every this many steps. */
const RESTART_EVERY = 3;
const ROTATE_EVERY = 12;
/** Failure reports within this time of a crash are expected. */
const CRASH_NEWS_MS = 90_000;

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '30' },
    members: { type: 'string', default: '8' },
    seed: { type: 'string', default: '1' },
    help: { type: 'boolean', default: false },
  },
});
const [minutes, size, seed] = [values.minutes, values.members, values.seed].map(Number);
if (values.help || !minutes || !(minutes > 0) || !size || size < 4 || !Number.isInteger(seed)) {
  console.log(USAGE);
  process.exit(values.help ? 0 : 2);
}

const random = new SeededRandom(seed ?? 1);
const running = new Map<string, MemberProcess>();
const ports = new Map<string, number>();
const crashedAt = new Map<string, number>();
const faults: string[] = [];
const counts = { killed: 0, left: 0, rotations: 0 };
const newKey = (): string => `hex:${randomBytes(32).toString('hex')}`;
let keys = [newKey()];

function say(text: string): void {
  console.log(`${(performance.now() / 60_000).toFixed(1).padStart(5)} min  ${text}`);
}

const hearer = {
  failed: (observer: MemberProcess, member: string): void => {
    if (performance.now() - (crashedAt.get(member) ?? -Infinity) < CRASH_NEWS_MS) return;
    faults.push(`${observer.name} declared ${member} dead while it was running`);
    say(faults.at(-1) ?? '');
  },
  ended: ({ name }: MemberProcess): void => {
    running.delete(name);
    faults.push(`${name} exited unexpectedly`);
    say(faults.at(-1) ?? '');
  },
};

async function start(name: string, port: number): Promise<void> {
  const seeds = [...running.keys()].map((other) => `127.0.0.1:${String(ports.get(other))}`);
  const member = new MemberProcess(
    { kind: 'start', name, port, seeds: seeds.slice(0, 3), keys },
    hearer,
  );
  ports.set(name, await member.started);
  running.set(name, member);
}

/** Stops a member and restarts it later under the same name, on its old port or a new one. */
async function restart(name: string): Promise<void> {
  const member = running.get(name);
  if (member === undefined) return;
  running.delete(name);
  if (randomBelow(random, 3) === 0) {
    counts.left += 1;
    await member.leave();
  } else {
    counts.killed += 1;
    crashedAt.set(name, performance.now());
    await member.kill();
  }
  await wait(randomBelow(random, 15_000));
  await start(name, randomBelow(random, 2) === 0 ? (ports.get(name) ?? 0) : 0);
  if (crashedAt.has(name)) crashedAt.set(name, performance.now());
}

/** Changes the key, each step on every member before the next one. */
async function rotate(): Promise<void> {
  const [old, next] = [keys[0] ?? '', newKey()];
  const tellAll = async (step: 'add' | 'use' | 'remove', key: string): Promise<void> => {
    for (const member of running.values()) member.order({ kind: 'key', step, key });
    await wait(2_000);
  };
  keys = [old, next];
  await tellAll('add', next);
  keys = [next, old];
  await tellAll('use', next);
  await wait(10_000);
  keys = [next];
  await tellAll('remove', old);
  counts.rotations += 1;
}

const rows: (readonly [number, readonly Sample[]])[] = [];

async function measure(): Promise<void> {
  const lasting = [...running.values()].slice(0, 2);
  rows.push([performance.now() / 60_000, await Promise.all(lasting.map((one) => one.sample()))]);
}

/** Lists the differences between the members. */
async function differences(): Promise<string[]> {
  const found: string[] = [];
  const samples = await Promise.all([...running.values()].map((member) => member.sample()));
  const names = [...running.keys()].sort().join();
  for (const [at, member] of [...running.values()].entries()) {
    const sample = samples[at];
    if (sample === undefined) continue;
    if ([...sample.members].sort().join() !== names)
      found.push(`${member.name} has the wrong member list`);
    if (sample.table !== samples[0]?.table) found.push(`${member.name} has a different table`);
    if (sample.watched !== sample.table)
      found.push(`${member.name}'s watch does not match its table`);
  }
  return found;
}

for (let at = 1; at <= size; at += 1) await start(`n${at}`, 0);
say(`${size} members are running`);
await measure();
const endAt = performance.now() + minutes * 60_000 - CALM_MS;
let sampledAt = performance.now();
for (let turn = 1; performance.now() < endAt; turn += 1) {
  await wait(STEP_MS);
  if (turn % ROTATE_EVERY === 0) await rotate();
  else if (turn % RESTART_EVERY === 0) await restart(`n${3 + randomBelow(random, size - 2)}`);
  if (performance.now() - sampledAt > minutes * 6_000) {
    sampledAt = performance.now();
    await measure();
    say(`${counts.killed} killed, ${counts.left} left, ${counts.rotations} key rotations`);
  }
}
for (const member of running.values()) member.order({ kind: 'rest' });
let unequal = ['not compared'];
for (const until = performance.now() + CALM_MS; unequal.length > 0 && performance.now() < until;) {
  await wait(2_000);
  unequal = await differences();
}
faults.push(...unequal);
await measure();
await Promise.all([...running.values()].map((member) => member.leave()));

const mb = (bytes: number | undefined): string => ((bytes ?? 0) / 1e6).toFixed(1);
console.log(`\n| minute | entries | heap of n1, n2, MB | process of n1, n2, MB |
| ------ | ------- | ------------------ | --------------------- |`);
for (const [minute, [first, second]] of rows) {
  const heap = `${mb(first?.heapBytes)}, ${mb(second?.heapBytes)}`;
  const rss = `${mb(first?.rssBytes)}, ${mb(second?.rssBytes)}`;
  console.log(`| ${minute.toFixed(1)} | ${first?.entries ?? 0} | ${heap} | ${rss} |`);
}
console.log(`\n${counts.killed} killed, ${counts.left} left, ${counts.rotations} key rotations`);
for (const fault of faults) console.log(`FAULT ${fault}`);
console.log(faults.length === 0 ? 'all tables and watches are equal' : `${faults.length} faults`);
process.exitCode = faults.length === 0 ? 0 : 1;

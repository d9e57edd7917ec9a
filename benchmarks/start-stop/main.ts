import { resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

import type { Release } from '../../testkit/released.ts';
import { releaseFolder, RELEASES } from '../../testkit/released.ts';
import type { Command, CommandValues } from '../../testkit/report/command.ts';
import { numberOf, UsageError } from '../../testkit/report/command.ts';
import { tableText } from '../../testkit/report/report.ts';
import type { Figures } from '../framework/bench.ts';
import { chosen, main } from '../framework/command.ts';
import { outputOf } from '../framework/output.ts';
import { buildGo } from '../framework/programs.ts';
import { RUNS, runsOf, takeTurns } from '../framework/runs.ts';
import type { Comparison } from '../framework/summary.ts';
import { comparisonTable } from '../framework/summary.ts';
import type { Plan } from './play.ts';

type Side = 'networkdb' | 'Go' | Release;

const SIDES: readonly Side[] = ['networkdb', 'Go', ...RELEASES];
const HOST = fileURLToPath(new URL('host.js', import.meta.url));
const PLAYER = fileURLToPath(new URL('player.js', import.meta.url));
const RUN_LIMIT_MS = 3_600_000;
/** Go's members each exchange their tables once in 30 s, so a shorter idle time would meet only some of them. */
const WAITS = { restMs: 15_000, idleMs: 30_000, tailMs: 4_000 };
const QUICK_WAITS = { restMs: 2_000, idleMs: 2_000, tailMs: 1_000 };
/** Runs the rest of its arguments in a network of their own, where every member has an address on loopback. */
const IN_NAMESPACE = [
  '--net',
  '--map-root-user',
  'sh',
  '-ec',
  'PATH=$PATH:/usr/sbin; ip link set lo up mtu 1500; ip route add local 10.0.0.0/16 dev lo; exec "$@"',
  'sh',
];

interface Row {
  readonly name: string;
  readonly figure: string;
  readonly unit: 'ms' | 'kB' | '';
}

const rowsOf = (event: string, done: string): Row[] => [
  { name: `a ${event}: CPU time of all members`, figure: `${event} cpuMs`, unit: 'ms' },
  { name: `a ${event}: CPU time of that member`, figure: `${event} ownCpuMs`, unit: 'ms' },
  { name: `a ${event}: bytes of all members`, figure: `${event} bytes`, unit: 'kB' },
  { name: `a ${event}: connections of all members`, figure: `${event} dials`, unit: '' },
  { name: `a ${event}: until all know`, figure: `${event} knownMs`, unit: 'ms' },
  { name: `a ${event}: until that member ${done}`, figure: `${event} doneMs`, unit: 'ms' },
];

const ROWS: readonly Row[] = [
  ...rowsOf('start', 'is ready'),
  ...rowsOf('stop', 'has stopped'),
  { name: 'an idle second: CPU time of all members', figure: 'idle cpuMs', unit: 'ms' },
  { name: 'an idle second: bytes of all members', figure: 'idle bytes', unit: 'kB' },
  { name: 'removals of running instances', figure: 'false removals', unit: '' },
];

const COMMAND: Command = {
  name: 'npm run bench -- start-stop',
  summary:
    "What one member's start and stop cost a large cluster, beside Go's NetworkDB. Needs Linux, root, ip and Go.",
  help: `  --sides A,B   of ${SIDES.join(', ')} (default: the first two)
  --members N   the members that keep running (default: 100, in about three minutes for each side and run)
  --rounds N    starts and stops in each run (default: 5)
  --runs N      runs of each side, each in new processes (default: ${RUNS})
  --quick       waits only briefly for the cluster to fall quiet: a rough look`,
  options: {
    sides: { type: 'string' },
    members: { type: 'string' },
    rounds: { type: 'string' },
    runs: { type: 'string' },
    quick: { type: 'boolean' },
  },
  run,
};

async function run(values: CommandValues): Promise<number> {
  const sides = chosen(values, 'sides', SIDES, String) ?? SIDES.slice(0, 2);
  const size = numberOf(values, 'members', 100, { min: 2, max: 1_000 });
  const rounds = numberOf(values, 'rounds', 5, { min: 1, max: 100 });
  const runs = runsOf(values);
  const waits = values['quick'] === true ? QUICK_WAITS : WAITS;
  await inNamespace(['true']).catch(() => {
    throw new UsageError('the members get a network namespace, which needs Linux, root and ip');
  });
  const players = [];
  for (const side of sides) players.push({ side, command: await commandOf(side) });
  const results = await takeTurns(players, runs, async ({ side, command }, done) => {
    console.error(`${side}, run ${done + 1}`);
    const plan: Plan = { command, size, rounds, ...waits };
    const printed = await inNamespace([process.execPath, PLAYER, JSON.stringify(plan)]);
    return JSON.parse(printed) as Figures;
  });
  const rows = ROWS.map(({ name, figure, unit }): Comparison => {
    const read = (figures: Figures): number =>
      (figures[figure] ?? NaN) / (unit === 'kB' ? 1_000 : 1);
    return { name, unit, isCount: unit === '', samples: results.map((side) => side.map(read)) };
  });
  console.log(tableText(comparisonTable(`One start and stop among ${size} members`, sides, rows)));
  return 0;
}

function inNamespace(command: readonly string[]): Promise<string> {
  return outputOf('unshare', [...IN_NAMESPACE, ...command], { timeout: RUN_LIMIT_MS });
}

/** Builds the side if it needs that. @returns the command for one of its processes */
async function commandOf(side: Side): Promise<string[]> {
  if (side === 'Go') return [(await buildGo()).side.program, 'host'];
  const build =
    side === 'networkdb'
      ? new URL('../../src', import.meta.url)
      : pathToFileURL(resolve(releaseFolder(side), 'dist'));
  // V8 would otherwise collect the garbage of a process's start some seconds later, in the middle of a measurement.
  return [process.execPath, '--no-memory-reducer', HOST, build.href];
}

await main(COMMAND);

import { resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

import { SOURCE_FOLDER } from '../../testkit/entry-points.ts';
import type { Release } from '../../testkit/released.ts';
import { hasRelease, releaseFolder, RELEASES } from '../../testkit/released.ts';
import type { CommandValues } from '../../testkit/report/command.ts';
import { numberOf, UsageError } from '../../testkit/report/command.ts';
import type { ReportTable } from '../../testkit/report/report.ts';
import { tableText } from '../../testkit/report/report.ts';
import { brokerVersion } from '../brokers/server.ts';
import { peerVersion } from '../discovery/servers.ts';
import { chosen, main } from '../framework/command.ts';
import { installPackages, packageVersions } from '../framework/install.ts';
import { RUNS, runOnce, runsOf } from '../framework/runs.ts';
import { comparisonTable } from '../framework/summary.ts';
import type { Costs, Load } from './replicas.ts';
import { Replicas } from './replicas.ts';
import type { ClientName } from './worker.ts';
import type { WorkName } from './works.ts';
import { PROCESSES } from './works.ts';

interface Side {
  readonly name: string;
  readonly title: string;
  readonly client: ClientName;
  /** The sides of a group share a table with this checkout. */
  readonly group: string;
  readonly npmPackage?: string;
  readonly release?: Release;
}

/** For each work, the costs of each side that has it. */
type Run = Partial<Record<WorkName, readonly (Costs | null)[]>>;

const OURS: Side = { name: 'networkdb', title: 'networkdb', client: 'ours', group: '' };
const [ASKING, COPYING] = ['clients that ask the server', 'clients that keep a copy'];
const PEERS: readonly Side[] = [
  { name: 'redis', title: 'Redis', client: 'redis', group: ASKING, npmPackage: 'ioredis' },
  { name: 'etcd', title: 'etcd', client: 'etcd', group: ASKING, npmPackage: 'etcd3' },
  { name: 'redis-copy', title: 'Redis', client: 'redis-copy', group: COPYING, npmPackage: 'redis' },
  { name: 'etcd-copy', title: 'etcd', client: 'etcd-copy', group: COPYING, npmPackage: 'etcd3' },
];
const RELEASED = RELEASES.map((release): Side => ({
  name: release,
  title: release,
  client: 'ours',
  group: 'earlier releases',
  release,
}));
const OTHERS = [...PEERS, ...RELEASED];

const TITLES: Record<WorkName, string> = {
  setting: 'a setting',
  address: 'an address',
  cache: 'a cache with 1 % writes',
};
const WORK_NAMES = Object.keys(TITLES) as WorkName[];
const FIGURES: Record<keyof Costs, string> = {
  cpu: 'CPU time of a request',
  median: 'median wait for a lookup',
  p99: 'p99 wait for a lookup',
  write: 'median wait for a write',
};
const LOAD: Load = { perSecond: 600, seconds: 1.5 };
/** Requests of each process and work. */
const WARM_UP = 1_000;
/** The time for what the warm-up has left to the compiler and to retransmissions. */
const REST_MS = 500;

/** Builds and installs what the sides need, and prints the versions. @returns where each finds its library */
async function prepare(sides: readonly Side[]): Promise<(side: Side) => string> {
  const uses = (system: string): boolean => sides.some(({ client }) => client.startsWith(system));
  const versions = [`Node.js ${process.versions.node}`];
  if (uses('redis')) versions.push(await brokerVersion('redis'));
  if (uses('etcd')) versions.push(await peerVersion('etcd'));
  for (const { release } of sides) {
    if (release === undefined) continue;
    if (!hasRelease(release))
      throw new UsageError(`the git history lacks release ${release}: run git fetch --unshallow`);
    releaseFolder(release);
  }
  const names = [...new Set(sides.flatMap(({ npmPackage }) => npmPackage ?? []))];
  const packages =
    names.length > 0 ? await installPackages(names.join(', '), 'benchmarks/lookups/package') : '';
  console.log(
    [
      ...versions,
      ...packageVersions(packages, names).map((each) => `the npm package ${each}`),
    ].join(', '),
  );
  return ({ client, release }) => {
    if (release !== undefined) return resolve(releaseFolder(release), 'dist');
    return client === 'ours' ? SOURCE_FOLDER : packages;
  };
}

/** Starts all sides and warms them up together. Then they take turns with each work. */
async function playRun(
  sides: readonly Side[],
  works: readonly WorkName[],
  { load, warmUp, run }: { readonly load: Load; readonly warmUp: number; readonly run: number },
  folderOf: (side: Side) => string,
): Promise<Run> {
  const players = sides.map((side) => ({
    side,
    replicas: new Replicas(),
  }));
  try {
    const starts = players.map(async (player) => {
      await player.replicas.open(player.side.client, folderOf(player.side));
      for (const work of works) {
        await player.replicas.renew(work);
        await player.replicas.warmUp(work, warmUp);
      }
    });
    // If one side fails, the others must not start processes after they have been closed.
    await Promise.allSettled(starts);
    await Promise.all(starts);
    await pause(REST_MS);
    const costs: Run = {};
    for (const work of works) {
      costs[work] = await runOnce(players, run, (player) => player.replicas.measure(work, load));
    }
    // A copy that no longer follows the writes would be cheap, and wrong.
    await Promise.all(
      players.flatMap((player) => works.map((work) => player.replicas.renew(work))),
    );
    return costs;
  } finally {
    await Promise.all(players.map(({ replicas }) => replicas.close()));
  }
}

function tableOf(group: string, sides: readonly Side[], runs: readonly Run[]): ReportTable {
  const shown = sides.filter((side) => side === OURS || side.group === group);
  const rows = WORK_NAMES.flatMap((work) =>
    (Object.keys(FIGURES) as (keyof Costs)[]).map((figure) => ({
      name: `${TITLES[work]}: ${FIGURES[figure]}`,
      unit: 'µs',
      samples: shown.map((side) =>
        runs.map((run) => run[work]?.[sides.indexOf(side)]?.[figure] ?? NaN),
      ),
    })),
  );
  return comparisonTable(
    group === '' ? 'Lookups' : `Lookups, beside ${group}`,
    shown.map(({ title }) => title),
    rows.filter(({ samples }) => samples[0]!.some(Number.isFinite)),
  );
}

async function run(values: CommandValues): Promise<number> {
  const works = chosen(values, 'rows', WORK_NAMES, String) ?? WORK_NAMES;
  const sides = [
    ...new Set([
      OURS,
      ...(chosen(values, 'sides', [OURS, ...OTHERS], ({ name }) => name) ?? PEERS),
    ]),
  ];
  const load = {
    perSecond: numberOf(values, 'rate', LOAD.perSecond, { min: PROCESSES, max: 100_000 }),
    seconds: numberOf(values, 'seconds', LOAD.seconds, { min: 0.1, max: 60, isWhole: false }),
  };
  const warmUp = numberOf(values, 'warm-up', WARM_UP, { min: 0, max: 1_000_000 });
  const count = runsOf(values);
  const folderOf = await prepare(sides);
  const runs: Run[] = [];
  while (runs.length < count) {
    console.error(`run ${runs.length + 1}`);
    runs.push(await playRun(sides, works, { load, warmUp, run: runs.length }, folderOf));
  }
  const groups = new Set((sides.length > 1 ? sides.slice(1) : sides).map(({ group }) => group));
  for (const group of groups) console.log(`\n${tableText(tableOf(group, sides, runs))}`);
  return 0;
}

// An exit also ends the child processes, and removes their folders.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

await main({
  name: 'npm run bench -- lookups',
  summary: `What a lookup on each request costs ${PROCESSES} processes, beside Redis, etcd or an earlier release.
The peers need redis-server, openssl and etcd.`,
  help: `  --rows A,B    of ${WORK_NAMES.join(', ')} (default: all)
  --sides A,B   beside networkdb: of ${OTHERS.map(({ name }) => name).join(', ')} (default: the first ${PEERS.length})
  --rate N      requests a second of all processes together (default: ${LOAD.perSecond})
  --seconds N   length of a measurement (default: ${LOAD.seconds})
  --warm-up N   requests of each process and row before that (default: ${WARM_UP})
  --runs N      runs, each in new processes (default: ${RUNS})`,
  options: {
    rows: { type: 'string' },
    sides: { type: 'string' },
    rate: { type: 'string' },
    seconds: { type: 'string' },
    'warm-up': { type: 'string' },
    runs: { type: 'string' },
  },
  run,
});

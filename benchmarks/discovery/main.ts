import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

import { SOURCE_FOLDER } from '../../testkit/entry-points.ts';
import type { CommandValues } from '../../testkit/report/command.ts';
import { numberOf, UsageError } from '../../testkit/report/command.ts';
import { tableText } from '../../testkit/report/report.ts';
import { chosen, main } from '../framework/command.ts';
import { installPackages, packageVersions } from '../framework/install.ts';
import { RUNS, runsOf } from '../framework/runs.ts';
import { callCostTable, TURNS } from './call-cost.ts';
import { callerMemoryTable, DEPLOYS, PARTS } from './caller-memory.ts';
import type { EventName } from './events.ts';
import { EVENTS, LIST_EVENTS } from './events.ts';
import { playReal } from './real-run.ts';
import { BACKENDS } from './requests.ts';
import { peerVersion } from './servers.ts';
import type { OurSettings, Side } from './sides.ts';
import { BALANCER_SIDES, ourSides, PEER_SIDES, TUNED_PROBE_MS } from './sides.ts';
import { playSimulated } from './simulated-fleet.ts';
import type { Outcome } from './tables.ts';
import { discoveryTables } from './tables.ts';
import type { LoadRun } from './under-load.ts';
import { LOAD_EVENTS, playUnderLoad, underLoadTable } from './under-load.ts';

const CLIENTS = { etcd: 'etcd3', consul: 'consul', moleculer: 'moleculer' };
const nameOf = ({ name }: Side): string => name;

async function run(values: CommandValues): Promise<number> {
  if (values['under-load'] === true) return underLoad(values);
  const named: readonly string[] = chosen(values, 'events', EVENTS, String) ?? EVENTS;
  const events = EVENTS.filter((event) => named.includes(event));
  const ours = ourSides(numberOf(values, 'probe', TUNED_PROBE_MS, { min: 20, max: 60_000 }));
  const runs = runsOf(values);
  if (values['simulate'] !== undefined) {
    const backends = numberOf(values, 'simulate', 0, { min: 2, max: 1_000 });
    return simulated(chosen(values, 'sides', ours, nameOf) ?? ours, events, runs, backends);
  }
  if (values['call-cost'] === true) {
    const turns = numberOf(values, 'turns', TURNS, { min: 1, max: 10_000 });
    console.log(tableText(await callCostTable(libraryOf(values), runs, turns)));
    return 0;
  }
  if (values['caller-memory'] === true) {
    const deploys = numberOf(values, 'deploys', DEPLOYS, { min: PARTS, max: 5_000 });
    console.log(tableText(await callerMemoryTable(libraryOf(values), runs, deploys)));
    return 0;
  }
  const all = [...ours, ...PEER_SIDES, ...BALANCER_SIDES];
  const sides = chosen(values, 'sides', all, nameOf) ?? all;
  const hasOurs = sides.some(({ settings }) => settings.system === 'networkdb');
  return real(sides, events, runs, hasOurs ? libraryOf(values) : '');
}

/** @returns the folder from which the processes import our library */
function libraryOf(values: CommandValues): string {
  if (values['unbundled'] === true) return SOURCE_FOLDER;
  if (existsSync('dist/index.js')) return resolve('dist');
  throw new UsageError('the package is not built: run npm run build, or pass --unbundled');
}

async function real(
  sides: readonly Side[],
  events: readonly EventName[],
  runs: number,
  library: string,
): Promise<number> {
  const systems = new Set(sides.map(({ settings }) => settings.system));
  const peers = [...systems].filter((system) => system !== 'networkdb');
  const servers = await Promise.all(peers.filter((peer) => peer !== 'moleculer').map(peerVersion));
  const names = peers.filter((peer) => peer !== 'haproxy').map((peer) => CLIENTS[peer]);
  const packages =
    names.length > 0
      ? await installPackages(names.join(' or '), 'benchmarks/discovery/package')
      : '';
  const clients = packageVersions(packages, names);
  console.log(
    [
      `Node.js ${process.versions.node}`,
      ...servers,
      ...clients.map((client) => `the npm package ${client}`),
    ].join(', '),
  );
  const folderOf = ({ settings }: Side): string =>
    settings.system === 'networkdb' ? library : packages;
  const outcomes: Outcome[][] = [];
  while (outcomes.length < runs)
    outcomes.push(await playReal(sides, events, outcomes.length, folderOf));
  return report(`${BACKENDS} backends`, sides, outcomes);
}

async function underLoad(values: CommandValues): Promise<number> {
  const events = chosen(values, 'events', LOAD_EVENTS, String) ?? LOAD_EVENTS;
  const library = libraryOf(values);
  const count = runsOf(values);
  console.log(`Node.js ${process.versions.node}, ${await peerVersion('haproxy')}`);
  const runs: LoadRun[] = [];
  while (runs.length < count) runs.push(await playUnderLoad(library, events, runs.length));
  console.log(`\n${tableText(underLoadTable(runs))}`);
  return 0;
}

/** Each run has its own seed. */
async function simulated(
  sides: readonly Side<OurSettings>[],
  events: readonly EventName[],
  runs: number,
  backends: number,
): Promise<number> {
  const playable = LIST_EVENTS.filter(
    (event) => event !== 'outage' && event !== 'steady' && events.includes(event),
  );
  if (playable.length === 0)
    throw new UsageError(
      'the simulator has no server to lose, no processor time and no real requests',
    );
  const outcomes: Outcome[][] = [];
  for (let seed = 1; seed <= runs; seed += 1) {
    console.error(`seed ${seed}`);
    const ofSeed: Outcome[] = [];
    for (const { settings } of sides)
      ofSeed.push(await playSimulated(settings, playable, backends, seed));
    outcomes.push(ofSeed);
  }
  return report(`${backends} simulated backends`, sides, outcomes);
}

/** @returns the exit code */
function report(title: string, sides: readonly Side[], outcomes: readonly Outcome[][]): number {
  for (const table of discoveryTables(title, sides, outcomes)) console.log(`\n${tableText(table)}`);
  const errors = outcomes.flat().flatMap(({ error }) => error ?? []);
  for (const error of errors) console.log(`A run has failed: ${error}`);
  return errors.length > 0 ? 1 : 0;
}

// An exit also ends the child processes, and removes their folders.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

await main({
  name: 'npm run bench -- discovery',
  summary: `Service discovery beside etcd, Consul, HAProxy and Moleculer: what two gateways see while their backends start, stop and fail.
Needs Linux, etcd, consul, haproxy, ip, nft, and root or user namespaces. The simulator needs none of them.`,
  help: `  --events A,B     of ${EVENTS.join(', ')} (default: all)
  --sides A,B      of ${[...ourSides(TUNED_PROBE_MS), ...PEER_SIDES, ...BALANCER_SIDES].map(nameOf).join(', ')} (default: all)
  --probe MS       probe.intervalMs of the side tuned (default: ${TUNED_PROBE_MS})
  --simulate N     plays our sides with so many backends in the simulator, instead of ${BACKENDS} real ones
  --under-load     measures p99 and goodput beside HAProxy with leastconn. Its events are ${LOAD_EVENTS.join(', ')}
  --call-cost      measures the processor time of a call, instead of the events. It needs no peer
  --turns N        how often each kind of call is measured in a run of --call-cost (default: ${TURNS})
  --caller-memory  measures a caller's memory through many deploys. It needs no peer
  --deploys N      how many a run of --caller-memory makes (default: ${DEPLOYS})
  --unbundled      imports the sources, which needs no build but slows our start
  --runs N         runs, each in new processes or with another seed (default: ${RUNS})`,
  options: {
    events: { type: 'string' },
    sides: { type: 'string' },
    probe: { type: 'string' },
    simulate: { type: 'string' },
    'under-load': { type: 'boolean' },
    'call-cost': { type: 'boolean' },
    turns: { type: 'string' },
    'caller-memory': { type: 'boolean' },
    deploys: { type: 'string' },
    unbundled: { type: 'boolean' },
    runs: { type: 'string' },
  },
  run,
});

import type { ReportTable } from '../../testkit/report/report.ts';
import { quantile } from '../../testkit/report/statistics.ts';
import type { Figures } from '../framework/bench.ts';
import { runOnce } from '../framework/runs.ts';
import { negated, rangeText, ratiosOf, resultOf, runsNote } from '../framework/summary.ts';
import { Hosts } from './hosts.ts';
import { RealFleet } from './real-fleet.ts';
import { watchProcessors } from './real-run.ts';
import type { TimedRequest, Traffic } from './requests.ts';
import { BACKENDS } from './requests.ts';
import type { Side } from './sides.ts';
import { LOAD_SIDES } from './sides.ts';

/*
 * Balancers near the capacity of their backends, on real sockets. Each backend is a single queue, whose work is a timer,
 * so the machine's speed does not set the capacity. The sides take turns, and get the same requests.
 */

export const LOAD_EVENTS = ['slow', 'cold', 'spike'] as const;
export type LoadEvent = (typeof LOAD_EVENTS)[number];

/** Four backends serve 200 requests a second. */
const WORK_MS = 20;
const SLOWDOWN = 10;
const COLD_MS = 10_000;
const WARM_UP: Traffic = { perSecond: 60, seconds: 3, timeoutMs: 5_000 };
/** Three healthy backends can serve this. */
const STEADY: Traffic = { perSecond: 100, seconds: 15, timeoutMs: 5_000 };
const SPIKE = { from: 2, to: 6, perSecond: 300 };
/** The spike leaves 400 requests too many. Without any copies, the backends have worked them off 7 s later. */
const SPIKY: Traffic = { perSecond: 140, spike: SPIKE, seconds: 21, timeoutMs: 1_000 };
const RECOVERY_SECONDS = 10;

const PLAY: Record<LoadEvent, (fleet: RealFleet, seed: number) => Promise<Figures>> = {
  async slow(fleet, seed) {
    await fleet.queueWork(fleet.healthy[0]!, SLOWDOWN * WORK_MS);
    return latencyOf(await fleet.sendTraffic(STEADY, seed));
  },

  async cold(fleet, seed) {
    const newcomer = await fleet.load();
    await fleet.queueWork(newcomer, SLOWDOWN * WORK_MS);
    const warmUp = async (): Promise<void> => {
      await newcomer.start();
      await fleet.sleep(COLD_MS);
      await fleet.queueWork(newcomer, WORK_MS);
    };
    const [requests] = await Promise.all([fleet.sendTraffic(STEADY, seed), warmUp()]);
    fleet.healthy.push(newcomer);
    await fleet.untilRight();
    return latencyOf(requests);
  },

  async spike(fleet, seed) {
    const requests = await fleet.sendTraffic(SPIKY, seed);
    const recovered = SPIKE.to + RECOVERY_SECONDS;
    const between = (from: number, to: number): TimedRequest[] =>
      requests.filter(({ startMs }) => startMs >= 1_000 * from && startMs < 1_000 * to);
    return {
      goodput: goodPercent(between(SPIKE.to, recovered)),
      laterGoodput: goodPercent(between(recovered, SPIKY.seconds)),
    };
  },
};

interface Row {
  readonly name: string;
  readonly event: LoadEvent;
  readonly figure: string;
  readonly unit: 'ms' | '%';
}

const SLOW = `one is ${SLOWDOWN} times slower`;
const COLD = `a new one is as slow for ${COLD_MS / 1_000} s`;
const ROWS: readonly Row[] = [
  { name: `${SLOW}: p99`, event: 'slow', figure: 'p99Ms', unit: 'ms' },
  { name: `${SLOW}: goodput`, event: 'slow', figure: 'goodput', unit: '%' },
  { name: `${COLD}: p99`, event: 'cold', figure: 'p99Ms', unit: 'ms' },
  { name: `${COLD}: goodput`, event: 'cold', figure: 'goodput', unit: '%' },
  {
    name: `the ${RECOVERY_SECONDS} s after a spike: goodput`,
    event: 'spike',
    figure: 'goodput',
    unit: '%',
  },
  { name: 'from then on: goodput', event: 'spike', figure: 'laterGoodput', unit: '%' },
];

/** For each side of {@link LOAD_SIDES}, the figures of each event. */
export type LoadRun = readonly Partial<Record<LoadEvent, Figures>>[];

/**
 * @param library - the folder of our package
 * @param run - counts from 0, and gives the seed
 */
export async function playUnderLoad(
  library: string,
  events: readonly LoadEvent[],
  run: number,
): Promise<LoadRun> {
  const bySide: LoadRun = LOAD_SIDES.map(() => ({}));
  for (const event of events) {
    const figures = await runOnce(LOAD_SIDES, run, (side) => playOne(library, side, event, run));
    for (const [at, side] of bySide.entries()) side[event] = figures[at]!;
  }
  return bySide;
}

/** Each event gets new processes, so that no balancer remembers the one before. */
async function playOne(
  library: string,
  side: Side,
  event: LoadEvent,
  run: number,
): Promise<Figures> {
  const fleet = new RealFleet(side.settings, library, await Hosts.open());
  try {
    await fleet.open();
    await fleet.fill(event === 'cold' ? BACKENDS - 1 : BACKENDS);
    await Promise.all(fleet.healthy.map((backend) => fleet.queueWork(backend, WORK_MS)));
    await fleet.sendTraffic(WARM_UP, 0);
    const busyPercent = watchProcessors();
    const figures = await PLAY[event](fleet, run + 1);
    const seconds = Math.round(process.uptime());
    console.error(
      `run ${run + 1}, ${event}, ${side.name}: the machine was ${busyPercent()} % busy; ${seconds} s so far`,
    );
    return figures;
  } finally {
    await fleet.close();
  }
}

/** A failed request counts as one that took the whole timeout, so failing quickly is no gain. */
function latencyOf(requests: readonly TimedRequest[]): Figures {
  const times = requests.map(({ isGood, tookMs }) => (isGood ? tookMs : STEADY.timeoutMs));
  return { p99Ms: quantile(times, 0.99), goodput: goodPercent(requests) };
}

function goodPercent(requests: readonly TimedRequest[]): number {
  return (100 * requests.filter(({ isGood }) => isGood).length) / requests.length;
}

/** A row's result is that of `fetch()` beside HAProxy. */
export function underLoadTable(runs: readonly LoadRun[]): ReportTable {
  const cellsOf = ({ name, event, figure, unit }: Row): string[] => {
    const samples = LOAD_SIDES.map((_, at) => runs.map((run) => run[at]![event]![figure]!));
    const ours = samples[0]!;
    const theirs = samples.at(-1)!;
    return [
      name,
      ...samples.map((each) => rangeText(each, unit)),
      unit === 'ms' ? rangeText(ratiosOf(ours, theirs), '', (ratio) => ratio.toFixed(2)) : '',
      unit === 'ms' ? resultOf(ours, [theirs]) : resultOf(negated(ours), [negated(theirs)]),
    ];
  };
  return {
    title: `${BACKENDS} backends under load`,
    columns: ['event', ...LOAD_SIDES.map(({ title }) => title), '`fetch()` to HAProxy', 'result'],
    rows: ROWS.filter(({ event }) => runs[0]![0]![event] !== undefined).map(cellsOf),
    notes: [runsNote(runs.length)],
  };
}

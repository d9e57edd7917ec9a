import type { Arrivals } from './traffic.ts';

/* The rows of the simulated comparison: who calls, how often, and how the instances answer. */

/** How an instance treats the requests that arrive at some moment. The times of work are means. */
export interface Behaviour {
  /** Work in the instance's single queue, as on Node's one thread. It is done even if the caller has gone. */
  readonly queuedMs?: number;
  /** Whether that work also blocks the instance's member, which can then become a suspect. */
  readonly blocksMember?: boolean;
  /** A wait that delays no other request, as for a database. */
  readonly waitMs?: number;
  /** This share of the requests waits for another time. */
  readonly stalls?: { readonly share: number; readonly waitMs: number };
  /** The time from the headers to the end of the body. */
  readonly bodyMs?: number;
  readonly roundTripMs?: number;
  /** The share of the requests that get an error at once. */
  readonly errorShare?: number;
  /** @defaultValue 500 */
  readonly errorStatus?: number;
  /** Whether the instance's health check fails. The baselines know no checks. */
  readonly failsCheck?: boolean;
  /** While its queue is longer than this, the instance refuses requests at once. */
  readonly sheds?: { readonly aboveMs: number; readonly status: number };
}

export interface Scenario {
  readonly name: string;
  /** @defaultValue 4 */
  readonly instances?: number;
  /**
   * Each has its own balancer.
   *
   * @defaultValue 1
   */
  readonly callers?: number;
  /** Of all callers together. */
  readonly arrivals: Arrivals | 'one at a time';
  /** So many calls start at each arrival. */
  readonly burst?: number;
  readonly seconds: number;
  /** Calls that start before this second do not count. */
  readonly countsFrom?: number;
  readonly timeoutMs?: number;
  /** The share of the calls that are POSTs, which `fetch()` does not repeat. */
  readonly writeShare?: number;
  /** With it, `fetch()` plays the row a second time, and hedges. */
  readonly hedgeMs?: number;
  /** @param instance - its position in the order of the members' names */
  readonly behaviour: (instance: number, second: number) => Behaviour;
}

/** Four such queues serve 200 calls a second. */
const QUEUE: Behaviour = { queuedMs: 20 };
const CAPACITY = 200;
const IMPATIENT = { timeoutMs: 1_000, hedgeMs: 100 };

/** The first instances behave in one way, and the rest in another. */
function split(count: number, first: Behaviour, rest: Behaviour): Scenario['behaviour'] {
  return (instance) => (instance < count ? first : rest);
}

function underLoad(callers: number): Scenario[] {
  const rows: Scenario[] = [
    ...[70, 95].map((percent) => ({
      ...IMPATIENT,
      name: `${percent} % load`,
      arrivals: { perSecond: (CAPACITY * percent) / 100 },
      seconds: 20,
      countsFrom: 5,
      behaviour: () => QUEUE,
    })),
    ...[503, 429].map((status) => ({
      ...IMPATIENT,
      name: `130 % load, shed with ${status}`,
      arrivals: { perSecond: 1.3 * CAPACITY },
      seconds: 12,
      countsFrom: 4,
      behaviour: () => ({ ...QUEUE, sheds: { aboveMs: 200, status } }),
    })),
    {
      ...IMPATIENT,
      name: '85 % load, 20 s after a spike',
      arrivals: { perSecond: 0.85 * CAPACITY, spike: { from: 2, to: 4, perSecond: 2 * CAPACITY } },
      seconds: 34,
      countsFrom: 24,
      behaviour: () => QUEUE,
    },
    {
      name: '85 % load, requests block for 2.5 s',
      arrivals: { perSecond: (0.85 * 4) / 2.5 },
      seconds: 400,
      timeoutMs: 30_000,
      behaviour: () => ({ queuedMs: 2_500, blocksMember: true }),
    },
    {
      name: '50 % load, one is cold for 10 s',
      arrivals: { perSecond: 200 },
      seconds: 15,
      timeoutMs: 5_000,
      behaviour: (instance, second) => ({ queuedMs: instance === 0 && second < 10 ? 100 : 10 }),
    },
    {
      name: '70 % load, two are 3 times slower',
      arrivals: { perSecond: 124 },
      seconds: 25,
      countsFrom: 5,
      timeoutMs: 5_000,
      behaviour: split(2, { queuedMs: 45 }, { queuedMs: 15 }),
    },
    {
      name: '80 % load, all fail 20 %',
      arrivals: { perSecond: CAPACITY },
      seconds: 20,
      timeoutMs: 5_000,
      behaviour: () => ({ ...QUEUE, errorShare: 0.2 }),
    },
  ];
  const who = callers === 1 ? 'one caller' : `${callers} callers`;
  return rows.map((row) => ({ ...row, callers, name: `${row.name}, ${who}` }));
}

function besideSlowInstance(times: number): Scenario[] {
  const rows: Omit<Scenario, 'behaviour'>[] = [
    { name: 'one call at a time', arrivals: 'one at a time', seconds: 40 },
    { name: '5/s', arrivals: { perSecond: 5 }, seconds: 400, countsFrom: 100 },
    { name: '500/s', arrivals: { perSecond: 500 }, seconds: 8, countsFrom: 2 },
    {
      name: '20 callers of 2/s',
      callers: 20,
      arrivals: { perSecond: 40 },
      seconds: 80,
      countsFrom: 20,
    },
  ];
  const behaviour = split(1, { waitMs: 10 * times }, { waitMs: 10 });
  return rows.map((row) => ({
    ...row,
    behaviour,
    name: `one is ${times} times slower, ${row.name}`,
  }));
}

/** The slow instances have neighbouring names, as the pods of one ReplicaSet do. */
function besideSlowGroup(slow: number, instances: number): Scenario {
  return {
    name: `${slow} of ${instances} are 50 times slower, 500/s`,
    instances,
    arrivals: { perSecond: 500 },
    seconds: 8,
    countsFrom: 2,
    behaviour: split(slow, { waitMs: 500 }, { waitMs: 10 }),
  };
}

function besideFlakyInstance(perSecond: number): Scenario {
  return {
    name: `one fails 50 %, ${perSecond}/s`,
    arrivals: { perSecond },
    seconds: 3_000 / perSecond,
    behaviour: split(1, { waitMs: 100, errorShare: 0.5 }, { waitMs: 100 }),
  };
}

/** Instances that fail every call, and their recovery. */
function besideBrokenInstances(): Scenario[] {
  const [well, broken] = [{ waitMs: 20 }, { errorShare: 1 }];
  const steady = { arrivals: { perSecond: 50 }, seconds: 60 };
  const rare = { arrivals: { perSecond: 0.2 }, seconds: 1_500 };
  return [
    { ...steady, name: 'one answers 500, 50/s', behaviour: split(1, broken, well) },
    { ...rare, name: 'one answers 500, a call every 5 s', behaviour: split(1, broken, well) },
    {
      ...steady,
      name: 'one answers 503, half the calls are writes',
      writeShare: 0.5,
      behaviour: split(1, { ...broken, errorStatus: 503 }, well),
    },
    {
      ...steady,
      name: 'two of three fail their checks and calls',
      instances: 3,
      behaviour: split(2, { ...broken, failsCheck: true }, well),
    },
    {
      name: '75 % load of writes, 5 s after two have recovered',
      callers: 10,
      arrivals: { perSecond: 0.75 * CAPACITY },
      seconds: 30,
      countsFrom: 15,
      writeShare: 1,
      behaviour: (instance, second) =>
        instance < 2 && second < 10
          ? { ...broken, errorStatus: 503 }
          : { ...QUEUE, sheds: { aboveMs: 200, status: 503 } },
    },
  ];
}

function withStalls(perSecond: number): Scenario {
  return {
    name: `3 % of the answers take 1 s, ${perSecond}/s`,
    arrivals: { perSecond },
    seconds: 1_500 / perSecond,
    hedgeMs: 50,
    behaviour: () => ({ waitMs: 10, stalls: { share: 0.03, waitMs: 1_000 } }),
  };
}

function besideHungInstance(pace: string, arrivals: Arrivals, seconds: number): Scenario {
  return {
    name: `one hangs, ${pace}`,
    arrivals,
    seconds,
    timeoutMs: 1_000,
    hedgeMs: 200,
    behaviour: (instance, second) => ({ waitMs: instance === 0 && second > 1 ? 60_000 : 50 }),
  };
}

export const SCENARIOS: readonly Scenario[] = [
  ...[1, 20].flatMap(underLoad),
  ...[3, 50].flatMap(besideSlowInstance),
  besideSlowGroup(6, 20),
  besideSlowGroup(3, 5),
  ...[20, 500].map(besideFlakyInstance),
  ...besideBrokenInstances(),
  {
    name: '3 of 6 are 30 ms away, 1,000/s',
    instances: 6,
    arrivals: { perSecond: 1_000 },
    seconds: 3,
    behaviour: split(3, { waitMs: 3 }, { waitMs: 3, roundTripMs: 30 }),
  },
  ...[5, 500].map(withStalls),
  besideHungInstance('5/s', { perSecond: 5 }, 300),
  besideHungInstance('500/s', { perSecond: 500 }, 3),
  { ...besideHungInstance('bursts of 100', { perSecond: 0.5 }, 20), burst: 100 },
  {
    name: 'streams, one is 10 times slower, 20/s',
    arrivals: { perSecond: 20 },
    seconds: 80,
    countsFrom: 20,
    behaviour: split(1, { waitMs: 5, bodyMs: 20_000 }, { waitMs: 5, bodyMs: 2_000 }),
  },
  {
    name: 'streams, all alike, 20/s',
    arrivals: { perSecond: 20 },
    seconds: 40,
    behaviour: () => ({ waitMs: 5, bodyMs: 2_000 }),
  },
];

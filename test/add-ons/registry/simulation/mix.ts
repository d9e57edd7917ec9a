import { arrivalTimes, workMs } from '../../../../benchmarks/balancing/traffic.ts';
import type { Random } from '../../../../src/runtime/index.ts';
import {
  randomBelow,
  randomFraction,
  sample,
  SeededRandom,
} from '../../../../src/runtime/index.ts';

/* What a seed stands for: equal instances of which one may turn bad, the calls of ordinary users, and some noisy clients. */

export const SECONDS = 30;
/** A bad instance is healthy until then. */
export const BREAKS_AT_MS = 8_000;
const USERS = 100;
/** In place of a status: the connection breaks. */
export const RESET = 0;

/** One request, and what any healthy instance does with it. */
export interface Request {
  readonly atMs: number;
  readonly caller: number;
  readonly user: number;
  readonly isOrdinary: boolean;
  readonly method: 'GET' | 'POST';
  /** In the instance's single queue. */
  readonly workMs: number;
  /** After that, without delaying others. */
  readonly waitMs: number;
  readonly status: number;
  readonly isStream: boolean;
  /** When its client leaves, if it has no answer by then. */
  readonly leavesAfterMs: number | null;
  /** Whether the bad instance's fault affects it. */
  readonly isAffected: boolean;
}

/** How ordinary users call. */
export interface Habits {
  /** How many calls one user makes at once. */
  readonly pageSize: number;
  /** Whether their timeout is an abort without a `TimeoutError`, as that of ky and axios is. */
  readonly isPlainAbort: boolean;
}

/** A fault that affects only some calls. */
export interface Sickness {
  readonly fault: Fault;
  readonly share: number;
  /** Whether it affects calls at random, or all calls of some users. */
  readonly scope: 'calls' | 'users';
}

/** What a test fixes, instead of leaving it to the seed. */
export interface Given extends Partial<Habits> {
  readonly routing?: Mix['routing'];
  /** Null makes all instances healthy. */
  readonly sickness?: Sickness | null;
  readonly noise?: readonly string[];
}

export interface Mix extends Habits {
  readonly instances: number;
  readonly callers: number;
  readonly api: 'fetch' | 'run';
  readonly routing: 'none' | 'prefer' | 'affinity';
  readonly noise: readonly string[];
  /** That of the first instance, which every route uses. */
  readonly fault: Fault | null;
  /** In the order of their times. */
  readonly requests: readonly Request[];
}

export const FAULTS = {
  'answers 500': { status: 500, workMs: 0 },
  'answers 503': { status: 503, workMs: 0 },
  'answers 429': { status: 429, workMs: 0 },
  hangs: { waitMs: Infinity },
  'is slow': { waitMs: 1_500 },
  resets: { status: RESET, workMs: 0 },
} satisfies Record<string, Partial<Request>>;
type Fault = keyof typeof FAULTS;
const TOTAL_FAULTS: readonly Fault[] = ['answers 500', 'answers 503', 'answers 429', 'hangs'];

interface Dice {
  between(low: number, high: number): number;
  /** Random times at this rate. */
  times(perSecond: number): number[];
}
type Noise = (dice: Dice) => (Partial<Request> & Pick<Request, 'atMs'>)[];

const some = <Item>(count: number, make: (at: number) => Item): Item[] =>
  Array.from({ length: count }, (_, at) => make(at));

const usersWhoGet =
  (status: number): Noise =>
  (dice) =>
    some(dice.between(1, 4), (at) =>
      dice.times(dice.between(2, 9)).map((atMs) => ({ atMs, user: USERS + at, status })),
    ).flat();

const NOISE: Record<string, Noise> = {
  'idle streams': (dice) =>
    some(dice.between(20, 150), () => ({ atMs: dice.between(0, 500), user: 0, isStream: true })),
  'long polls': (dice) =>
    dice.times(dice.between(0.5, 3)).map((atMs) => ({ atMs, waitMs: dice.between(2_000, 15_000) })),
  'page reloads': (dice) =>
    dice.times(0.4).flatMap((atMs) => {
      const page = { atMs, user: 1, caller: 0, leavesAfterMs: dice.between(250, 2_000) };
      return some(dice.between(3, 14), () => ({ ...page, waitMs: 3_000 }));
    }),
  'cancelled searches': (dice) =>
    dice
      .times(dice.between(2, 8))
      .map((atMs) => ({ atMs, waitMs: 700, leavesAfterMs: dice.between(100, 900) })),
  'users who get 404': usersWhoGet(404),
  'users who get 429': usersWhoGet(429),
  'users who get 500': usersWhoGet(500),
  'bursts that get 429': (dice) =>
    dice
      .times(0.3)
      .flatMap((atMs) => some(25, () => ({ atMs, user: USERS, caller: 0, status: 429 }))),
  'a route that answers 503': (dice) =>
    dice.times(dice.between(1, 8)).map((atMs) => ({ atMs, status: 503 })),
};

/** Unless a sickness is given, every third seed has an instance that fails all calls. */
export function mixOf(seed: number, given: Given = {}): Mix {
  const { isPlainAbort = false, pageSize = 1, sickness } = given;
  const random = new SeededRandom(seed);
  const dice = diceOf(random);
  const oneOf = <Item>(items: readonly Item[]): Item => sample(random, items, 1)[0]!;
  const [instances, callers] = [oneOf([2, 4, 6]), oneOf([1, 1, 2, 3])];
  const routing = given.routing ?? oneOf(['none', 'prefer', 'affinity'] as const);
  const noise = given.noise ?? sample(random, Object.keys(NOISE), oneOf([1, 2, 3]));
  const failsAll = sickness === undefined && seed % 3 === 0;
  const fault = failsAll ? oneOf(TOTAL_FAULTS) : (sickness?.fault ?? null);
  const perSecond = dice.between(40, 80);
  // A preferred zone has half of the instances, and one of them may break.
  const meanMs = (1_000 * dice.between(0.2, 0.7) * Math.max(1, instances / 2 - 1)) / perSecond;
  const plain = (): Omit<Request, 'atMs'> => ({
    caller: randomBelow(random, callers),
    user: randomBelow(random, USERS),
    isOrdinary: false,
    method: 'GET',
    workMs: meanMs / 10,
    waitMs: 0,
    status: 200,
    isStream: false,
    leavesAfterMs: null,
    isAffected: failsAll,
  });
  const isAffected = (user: number): boolean => {
    if (!sickness) return failsAll;
    return (sickness.scope === 'users' ? user / USERS : dice.between(0, 1)) < sickness.share;
  };
  const ordinary = dice.times(perSecond / pageSize).flatMap((atMs) => {
    const { caller, user } = plain();
    return some(pageSize, () => ({
      ...{ atMs, caller, user, isOrdinary: true, isAffected: isAffected(user) },
      method: oneOf(['GET', 'GET', 'GET', 'POST'] as const),
      workMs: workMs(random, meanMs),
    }));
  });
  const requests = [...ordinary, ...noise.flatMap((name) => NOISE[name]!(dice))]
    .map((it) => ({ ...plain(), ...it }))
    .sort((a, b) => a.atMs - b.atMs);
  const api = oneOf(['fetch', 'fetch', 'run'] as const);
  return { instances, callers, api, routing, noise, pageSize, isPlainAbort, fault, requests };
}

function diceOf(random: Random): Dice {
  return {
    between: (low, high) => low + (high - low) * randomFraction(random),
    times: (perSecond) => arrivalTimes({ perSecond }, SECONDS, random.uint32()).slice(1),
  };
}

/** A mix in words, for the message of a failed test. */
export function describe(mix: Mix): string {
  return JSON.stringify({ ...mix, requests: mix.requests.length });
}

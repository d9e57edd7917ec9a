import { arrivalTimes, workMs } from '../../../../benchmarks/balancing/traffic.ts';
import type { Random } from '../../../../src/runtime/index.ts';
import {
  randomBelow,
  randomFraction,
  sample,
  SeededRandom,
} from '../../../../src/runtime/index.ts';

/* What a seed stands for: equal instances, the calls of ordinary users, and some noisy clients beside them. */

export const SECONDS = 30;
/** A bad instance is healthy until then. */
export const BREAKS_AT_MS = 8_000;
const USERS = 100;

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
}

export interface Mix {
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
} satisfies Record<string, Partial<Request>>;
type Fault = keyof typeof FAULTS;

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

/** Every third seed has a bad instance. */
export function mixOf(seed: number): Mix {
  const random = new SeededRandom(seed);
  const dice = diceOf(random);
  const oneOf = <Item>(items: readonly Item[]): Item => sample(random, items, 1)[0]!;
  const [instances, callers] = [oneOf([2, 4, 6]), oneOf([1, 1, 2, 3])];
  const routing = oneOf(['none', 'prefer', 'affinity'] as const);
  const noise = sample(random, Object.keys(NOISE), oneOf([1, 2, 3]));
  const fault = seed % 3 === 0 ? oneOf(Object.keys(FAULTS) as Fault[]) : null;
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
  });
  const ordinary = dice.times(perSecond).map((atMs) => ({
    atMs,
    isOrdinary: true,
    method: oneOf(['GET', 'GET', 'GET', 'POST'] as const),
    workMs: workMs(random, meanMs),
  }));
  const requests = [...ordinary, ...noise.flatMap((name) => NOISE[name]!(dice))]
    .map((it) => ({ ...plain(), ...it }))
    .sort((a, b) => a.atMs - b.atMs);
  const api = oneOf(['fetch', 'fetch', 'run'] as const);
  return { instances, callers, api, routing, noise, fault, requests };
}

function diceOf(random: Random): Dice {
  return {
    between: (low, high) => low + (high - low) * randomFraction(random),
    times: (perSecond) => arrivalTimes({ perSecond }, SECONDS, random.uint32()).slice(1),
  };
}

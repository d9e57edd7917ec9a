import type { Clock } from '../../../runtime/index.ts';
import type { Instance, Instances } from '../instances.ts';
import type { Kind, Moment, OpenTry } from './load.ts';
import { Load } from './load.ts';

/*
 * Instances take turns, but one is skipped while its load is above the median. Taking the least load instead would send
 * most calls to an instance that answers wrongly and at once, as with 401 after a bad deploy.
 *
 * The median is that of the next few sound instances. So a choice costs the same in a list of any length, and a majority
 * of broken instances does not set the standard.
 */

/** An instance, with what a call needs to reach it. */
export interface Target<Value> {
  readonly instance: Instance;
  readonly value: Value;
}

/** The calls of this node. A retry is any try after a call's first. */
export interface CallCounts {
  calls: number;
  retries: number;
  failures: number;
}

/** What a try has shown of its instance. */
export type Showing = 'success' | 'failure' | 'nothing';

const SAMPLE = 5;
/** After this many failures in a row, earlier ones no longer tell which instance is best. */
const OUTAGE_FAILURES = 3;
/** Each call earns a fifth of a retry, so that an overloaded service gets little more work. */
const CALLS_PER_RETRY = 5;
const MAX_CREDIT = 100 * CALLS_PER_RETRY;
/** Many clients end a call at their timeout with a plain abort. It is taken for one after this long. */
const LATE = { minMs: 200, timesUsual: 4 };
/** The weight of the latest success in the usual duration. */
const SMOOTHING = 0.1;

/** Chooses the instances for the calls of one service on one node. */
export class Balancer {
  readonly clock: Clock;
  /** The totals of all services on the node. */
  readonly counts: CallCounts;
  readonly #instances: Pick<Instances, 'listedOpenly'>;
  readonly #loads = new Map<string, Load>();
  /** Retries take their own turns, or they would shift the first tries onto the instance that fails. */
  readonly #turns: { first: number; retry: number };
  #credit = MAX_CREDIT;
  #calls = 0;
  #successes = 0;
  #failuresInARow = 0;
  #usualMs = 0;

  constructor(
    clock: Clock,
    instances: Pick<Instances, 'listedOpenly'>,
    turn: number,
    counts: CallCounts = { calls: 0, retries: 0, failures: 0 },
  ) {
    this.clock = clock;
    this.counts = counts;
    this.#instances = instances;
    this.#turns = { first: turn, retry: turn };
  }

  /** @param among - not empty @param isHarmless - whether the call may be repeated */
  chooseFirst<Value>(among: readonly Target<Value>[], isHarmless: boolean): Target<Value> {
    this.#calls += 1;
    this.#credit = Math.min(MAX_CREDIT, this.#credit + 1);
    const isTrial = (load: Load): boolean =>
      load.isDueForTrial(this.#now(), among.length, isHarmless);
    return this.#choose(among, 'first', isTrial);
  }

  /** @returns null if no instance is left, or the budget is used up */
  chooseRetry<Value>(among: readonly Target<Value>[]): Target<Value> | null {
    if (among.length === 0 || this.#credit < CALLS_PER_RETRY) return null;
    this.#credit -= CALLS_PER_RETRY;
    this.counts.retries += 1;
    return this.#choose(among, 'retry', () => false);
  }

  begin(instance: Instance, attempt: OpenTry): void {
    this.#loadOf(instance).begin(attempt, this.#now());
  }

  end(instance: Instance, attempt: OpenTry, showing: Showing): void {
    const load = this.#loadOf(instance);
    load.end(attempt);
    if (showing === 'failure') {
      this.#failuresInARow += 1;
      load.fail(attempt.startedAt, this.#now());
    } else if (showing === 'success') {
      this.#failuresInARow = 0;
      this.#successes += 1;
      this.#usualMs += SMOOTHING * (this.clock.now() - attempt.startedAt - this.#usualMs);
      load.forgive();
    }
  }

  /**
   * Returns the function that counts a failure after its try has ended, as when the body of an answer breaks off. An open
   * connection keeps that function, so it must not keep the call: an unread response is freed only when it is collected.
   */
  lateFailure(member: string, startedAt: number): () => void {
    return () => {
      this.counts.failures += 1;
      this.#loads.get(member)?.fail(startedAt, this.#now());
    };
  }

  /** Whether a try has run much longer than this service's calls usually do. */
  isLate({ startedAt }: OpenTry): boolean {
    return this.clock.now() - startedAt >= Math.max(LATE.minMs, LATE.timesUsual * this.#usualMs);
  }

  /** Call this when the instances have changed. One that returns to the list, or passes its check again, starts anew. */
  review(): void {
    if (this.#loads.size === 0) return;
    const listed = new Map(this.#instances.listedOpenly.map((it) => [it.member, it]));
    for (const [member, load] of this.#loads) {
      const isFailing = listed.get(member)?.isFailing ?? true;
      if (load.isFailing && !isFailing) load.forgive();
      load.isFailing = isFailing;
      if (listed.has(member)) continue;
      if (load.open.size === 0) this.#loads.delete(member);
      for (const attempt of [...load.open]) attempt.onUnlisted();
    }
  }

  #choose<Value>(
    among: readonly Target<Value>[],
    kind: 'first' | 'retry',
    isTrial: (load: Load) => boolean,
  ): Target<Value> {
    const nowMs = this.clock.now();
    const { limit, isOutage } = this.#standard(among, this.#turns[kind], nowMs);
    // This ends, because the limit is the load of one of the instances.
    for (;;) {
      const target = among[this.#turns[kind]++ % among.length] as Target<Value>;
      const load = this.#loadOf(target.instance);
      const penalty = load.penalty === 0 || isOutage || isTrial(load) ? 0 : load.penalty;
      if (load.openCount(nowMs) + penalty <= limit) return target;
    }
  }

  /** The highest load that gets a call. It comes from the best kind of instance that there is. */
  #standard(
    among: readonly Target<unknown>[],
    turn: number,
    nowMs: number,
  ): { readonly limit: number; readonly isOutage: boolean } {
    const open: Record<Kind, number[]> = {
      sound: [],
      failedOnce: [],
      failingCheck: [],
      broken: [],
    };
    let [least, failsOpen] = [Infinity, false];
    for (let at = 0; at < among.length && open.sound.length < SAMPLE; at += 1) {
      const load = this.#loadOf((among[(turn + at) % among.length] as Target<unknown>).instance);
      const [openCount, sample] = [load.openCount(nowMs), open[load.kind]];
      if (sample.length < SAMPLE) sample.push(openCount);
      least = Math.min(least, openCount + load.penalty);
      failsOpen ||= load.isFailing;
    }
    const { broken, failedOnce, failingCheck, sound } = open;
    if (sound.length > 0) return { limit: median(sound), isOutage: false };
    // One failure may be the request's fault, so it says less than a failing check.
    if (failsOpen && failedOnce.length > 0)
      return { limit: median(failedOnce) + 1, isOutage: false };
    if (failingCheck.length > 0) return { limit: median(failingCheck), isOutage: false };
    const isOutage = this.#failuresInARow >= OUTAGE_FAILURES;
    return { limit: isOutage ? median([...failedOnce, ...broken]) : least, isOutage };
  }

  #loadOf({ isFailing, member }: Instance): Load {
    let load = this.#loads.get(member);
    if (load === undefined) this.#loads.set(member, (load = new Load(isFailing)));
    return load;
  }

  #now(): Moment {
    return { ms: this.clock.now(), calls: this.#calls, successes: this.#successes };
  }
}

/** The lower median of a few values. Counting is cheaper than `sort()`, which allocates a work area at each call. */
function median(values: readonly number[]): number {
  let lowest = Infinity;
  for (const value of values) {
    let atMost = 0;
    for (const other of values) if (other <= value) atMost += 1;
    if (2 * atMost >= values.length) lowest = Math.min(lowest, value);
  }
  return lowest;
}

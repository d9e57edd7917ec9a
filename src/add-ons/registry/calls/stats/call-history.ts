import { Latencies, latencyBucket } from '../../../../runtime/index.ts';
import type { AttemptResult } from '../work.ts';

/*
 * What operators see of calls. It has no timer: a slot is dropped when a later one is added, and readers skip those that
 * are too old.
 *
 * The window gives rates and latencies. An instance that the balancer avoids may get no call for five minutes, so its
 * latest results are kept too. They cannot give a rate, because the balancer stops calling just after a failure.
 */

/** Receives every result, for the metrics. */
export interface Totals {
  add(tookMs: number, result: AttemptResult): void;
  breakOff(): void;
}

/** The calls that have ended in some period. */
export interface Period {
  calls: number;
  failures: number;
  /** Of the successes. */
  readonly latencies: Latencies;
  /** Of failures and 4xx answers, which say nothing about how long the real work takes. */
  readonly errorLatencies: Latencies;
}

interface Slot extends Period {
  readonly endsAt: number;
}

const SLOT_MS = 5_000;
const WINDOW_MS = 60_000;
const LATEST_RESULTS = 16;
/** The latest results last through two of the longest pauses of an ejected instance. */
const LATEST_MS = 600_000;
/** The long-term counts are halved when they reach this many calls. */
const LONG_TERM_CALLS = 1_024;
/** The slowest answer is forgotten after one to two times this many answers, but never just because time passes. */
const SLOWEST_OF = 100;
/** Among the latest results, any other number is the latency bucket of a success. */
const FAILURE = -1;
const CLIENT_ERROR = -2;

/** How the tries of one instance, or the calls of one service, have ended. */
export class CallHistory {
  /** The last several hundred calls, however old. */
  readonly longTerm: { calls: number; failures: number } = { calls: 0, failures: 0 };
  totals: Totals | null = null;
  /** When the latest call ended that did not fail. */
  answeredAt: number = -Infinity;
  /** How many of the long-term failures were part of an outage. */
  #inOutages = 0;
  readonly #slowest = { answers: 0, ms: 0, formerMs: 0 };
  /** Oldest first. */
  readonly #slots: Slot[] = [];
  /** A ring, whose next entry has the index `#resultCount % LATEST_RESULTS`. */
  readonly #latest: number[] = [];
  #resultCount = 0;
  #firstAt = Infinity;
  #endedAt = -Infinity;
  #lastFailure: { readonly at: number; readonly successes: number | null } | null = null;

  /**
   * Notes a try or a call that has ended.
   *
   * @param successes - for a try: how many tries of the service have succeeded so far
   */
  add(nowMs: number, tookMs: number, result: AttemptResult, successes: number | null = null): void {
    this.totals?.add(tookMs, result);
    if (result === 'nothing') return;
    const slot = this.#slotAt(nowMs);
    const bucket = latencyBucket(tookMs);
    slot.calls += 1;
    (result === 'success' ? slot.latencies : slot.errorLatencies).add(bucket);
    const { longTerm } = this;
    if ((longTerm.calls += 1) >= LONG_TERM_CALLS) {
      longTerm.calls /= 2;
      longTerm.failures /= 2;
      this.#inOutages /= 2;
    }
    if (result !== 'failure') {
      this.#addAnswer(nowMs, tookMs);
      return this.#addLatest(result === 'success' ? bucket : CLIENT_ERROR);
    }
    slot.failures += 1;
    longTerm.failures += 1;
    // Failures with one cause make one entry: those that overlap, and those of an outage in which no instance answers.
    const last = this.#lastFailure;
    const isSameOutage = successes !== null && successes === last?.successes;
    if (isSameOutage || (last !== null && tookMs > nowMs - last.at)) return;
    this.#lastFailure = { at: nowMs, successes };
    this.#addLatest(FAILURE);
  }

  /** Notes that the body of a success has broken off. That success becomes a failure, so the call still counts once. */
  breakOff(nowMs: number): void {
    this.totals?.breakOff();
    const current = this.#slotAt(nowMs);
    const slot = this.#slots.findLast(({ calls, failures }) => calls > failures) ?? current;
    slot.failures += 1;
    // The answer may have begun before the window.
    slot.calls = Math.max(slot.calls, slot.failures);
    this.longTerm.failures = Math.min(this.longTerm.calls, this.longTerm.failures + 1);
    if (this.#latest.length > 0 && this.#latest[this.#indexOf(1)] !== FAILURE)
      this.#resultCount -= 1;
    this.#addLatest(FAILURE);
  }

  /** Notes that the failure which has just been added was part of an outage of the whole service. */
  noteOutage(): void {
    this.#inOutages += 1;
  }

  /** How often calls fail normally. An outage is left out, or any error rate would look normal for minutes after it. */
  get normalErrorRate(): number {
    const { calls, failures } = this.longTerm;
    return Math.max(0, failures - this.#inOutages) / Math.max(1, calls - this.#inOutages);
  }

  /** How long the slowest of the recent answers took, or null before the first. */
  get slowestMs(): number | null {
    const { formerMs, ms } = this.#slowest;
    return this.answeredAt === -Infinity ? null : Math.max(ms, formerMs);
  }

  /** When the newest failure among the latest results ended. */
  get failedAt(): number {
    return this.#lastFailure?.at ?? -Infinity;
  }

  /** Whether it has nothing to tell, so that the record of an instance that has left the list can go. */
  isEmpty(nowMs: number): boolean {
    return nowMs - this.#endedAt > WINDOW_MS;
  }

  /** The calls of the last 55 to 60 s. */
  window(nowMs: number): Period {
    const sum = emptyPeriod();
    for (const slot of this.#slots) {
      if (!isInWindow(slot, nowMs)) continue;
      sum.calls += slot.calls;
      sum.failures += slot.failures;
      sum.latencies.merge(slot.latencies);
      sum.errorLatencies.merge(slot.errorLatencies);
    }
    return sum;
  }

  /** How long the window is now. It begins no earlier than the first call. */
  windowMs(nowMs: number): number {
    return Math.max(0, nowMs - Math.max(this.#firstAt, slotEnd(nowMs) - WINDOW_MS));
  }

  /** The latest results, newest first: `f` for a failure, `c` for a 4xx answer, and the latency bucket of a success. */
  latest(nowMs: number): string[] {
    if (nowMs - this.#endedAt > LATEST_MS) return [];
    return this.#latest.map((_, age) => {
      const result = this.#latest[this.#indexOf(age + 1)];
      return result === FAILURE ? 'f' : result === CLIENT_ERROR ? 'c' : String(result);
    });
  }

  /** For an instance that has restarted or recovered. The window still shows what happened. */
  forgetLatest(): void {
    this.#latest.length = 0;
    this.#resultCount = 0;
    this.#lastFailure = null;
  }

  #slotAt(nowMs: number): Slot {
    if (nowMs - this.#endedAt > LATEST_MS) this.forgetLatest();
    this.#endedAt = nowMs;
    const slots = this.#slots;
    const last = slots.at(-1);
    if (last !== undefined && nowMs < last.endsAt) return last;
    this.#firstAt = Math.min(this.#firstAt, nowMs);
    while (slots[0] !== undefined && !isInWindow(slots[0], nowMs)) slots.shift();
    const slot = { endsAt: slotEnd(nowMs), ...emptyPeriod() };
    slots.push(slot);
    return slot;
  }

  #addAnswer(nowMs: number, tookMs: number): void {
    this.answeredAt = nowMs;
    const slowest = this.#slowest;
    slowest.ms = Math.max(slowest.ms, tookMs);
    if ((slowest.answers += 1) % SLOWEST_OF !== 0) return;
    slowest.formerMs = slowest.ms;
    slowest.ms = 0;
  }

  #addLatest(result: number): void {
    this.#latest[this.#indexOf(0)] = result;
    this.#resultCount += 1;
  }

  #indexOf(resultsAgo: number): number {
    return (this.#resultCount - resultsAgo) % LATEST_RESULTS;
  }
}

function emptyPeriod(): Period {
  return { calls: 0, failures: 0, latencies: new Latencies(), errorLatencies: new Latencies() };
}

function slotEnd(nowMs: number): number {
  return (Math.floor(nowMs / SLOT_MS) + 1) * SLOT_MS;
}

function isInWindow({ endsAt }: Slot, nowMs: number): boolean {
  return endsAt > slotEnd(nowMs) - WINDOW_MS;
}

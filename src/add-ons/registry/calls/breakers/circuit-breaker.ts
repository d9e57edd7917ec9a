import { mean, WEIGHT } from '../stats/means.ts';
import type { Moment } from '../stats/service-record.ts';
import { isOutlier } from '../stats/significance.ts';
import type { Choice, Failure, Pause, PauseReason } from './pause.ts';
import { pauseAfter } from './pause.ts';

/*
 * Circuit breaker: an instance that fails more than the others is ejected until a trial call succeeds.
 *
 *   closed ── it fails more than is usual ──▶ open ── its pause is over ──▶ halfOpen
 *      ▲                                       │ ▲                             │
 *      └───────────── a try succeeds ──────────┘ └──── it gets a trial call ───┘
 *
 * Unlike a classic breaker, it excludes nobody. Failures weigh like calls in flight, so an ejected instance is skipped
 * while the others have time, and used again when they are overloaded. Calls with a route ask `RoutedBreaker` too. RPC
 * has a breaker of its own, in `networkdb/messages/services/`.
 */

/** A pause depends on the call that asks, so an open breaker can be half open for some calls. */
export type BreakerState = 'closed' | 'open' | 'halfOpen';

/** Each further failure multiplies the penalty by this, so that a few outweigh the calls in flight of a busy service. */
export const PENALTY_GROWTH = 4;
/** An instance is flaky if its error rate exceeds its service's by this much. A success then does not clear its record. */
const FLAKY_EXCESS = 0.3;

/** The recent failures of one instance. */
export class CircuitBreaker {
  /** The share of its latest ten or so tries that have been held against it. */
  errorRate = 0;
  readonly #pause: Pause;
  /** The latest failure, or null while the breaker is closed. */
  #openedBy: Failure | null = null;
  /** How many failures have raised its penalty. They outlast a success while the instance is flaky. */
  #strikes = 0;
  /** When the penalty last rose. */
  #raisedAt: Moment | null = null;

  constructor(pause: Pause) {
    this.#pause = pause;
  }

  get isClosed(): boolean {
    return this.#openedBy === null;
  }

  /** Whether it is not closed, and more than a few failures speak against it. */
  get hasFailedAgain(): boolean {
    return !this.isClosed && (this.#strikes > 1 || this.errorRate >= FLAKY_EXCESS);
  }

  /** What the failures weigh, in calls in flight. It is 0 while the breaker is closed. */
  get penalty(): number {
    return this.isClosed ? 0 : PENALTY_GROWTH ** (this.#strikes - 1);
  }

  /** @param isPassing - whether the instance passes its check */
  stateFor(choice: Choice, instanceCount: number, isPassing: boolean): BreakerState {
    if (this.#openedBy === null) return 'closed';
    let reason: PauseReason = this.hasFailedAgain ? 'failsAgain' : 'firstFailure';
    if (!isPassing && this.hasFailedAgain) reason = 'checkFailsToo';
    // While the others fail calls too, a trial risks little, and they may be refusing work for want of this instance.
    // Their errors may also be those of a few clients, so each failed trial adds a round.
    const maxRounds = isPassing ? 1 / choice.usualErrorRate + this.#strikes - 1 : Infinity;
    const length = pauseAfter(reason, this.#openedBy, choice, maxRounds);
    return this.#pause.isOver(length, choice, instanceCount) ? 'halfOpen' : 'open';
  }

  /** Records a failure. The breaker opens only if this instance fails more often than the others. */
  fail(failure: Failure, now: Moment): void {
    this.errorRate = mean(this.errorRate, 1, WEIGHT.quick);
    const isUnusual = isOutlier(this.errorRate, now.usualErrorRate);
    if (isUnusual || !this.isClosed) this.#openedBy = failure;
    if (!isUnusual || !this.#isNews(failure, now)) return;
    this.#strikes += 1;
    this.#raisedAt = now;
  }

  /** Among many calls in flight, some success always follows a failure. For a flaky instance it must also have begun later. */
  succeed(startedAt: number, { usualErrorRate }: Moment): void {
    const isFlaky = this.errorRate - usualErrorRate >= FLAKY_EXCESS;
    this.errorRate = mean(this.errorRate, 0, WEIGHT.quick);
    if (!isFlaky) {
      this.#strikes = 0;
      this.#raisedAt = null;
    }
    if (startedAt >= (this.#raisedAt?.ms ?? -Infinity)) this.#openedBy = null;
  }

  /**
   * A failure is news about this instance if the try began after the last one, and another try has succeeded since.
   * Otherwise the first instance to recover from a shared outage would get all calls.
   */
  #isNews({ startedAt }: Failure, now: Moment): boolean {
    const last = this.#raisedAt;
    return last === null || (startedAt >= last.ms && now.successes > last.successes);
  }
}

import { mean, WEIGHT } from '../stats/means.ts';
import { BROKEN_RATE, isOutlier, isUnlikelyRun } from '../stats/significance.ts';
import type { BreakerState } from './circuit-breaker.ts';
import { PENALTY_GROWTH } from './circuit-breaker.ts';
import type { Choice, Failure, Pause } from './pause.ts';
import { LONGEST_PAUSE, pauseAfter } from './pause.ts';

/*
 * The circuit breaker for calls that ask for an instance, by `prefer` or `affinity`. Moving such a call has a price. So it
 * opens only if the instance is broken or full, and only while moving calls helps.
 *
 *   closed ── it is mute, or a later try fails too ──▶ open ── its pause is over ──▶ halfOpen
 *      ▲                                                │ ▲                             │
 *      ├───────────── a later try succeeds ─────────────┤ └──── it gets a trial call ───┘
 *      └────────── the moved calls fail as often ───────┘
 *
 * One instance's errors cannot show whose they are: users whose requests always fail look just like an instance that is
 * half broken. The calls that have been moved are the control group. If they fail elsewhere as often, they come back.
 */

/**
 * How an instance has failed. One that is `mute` accepts no connection, or leaves calls unanswered. That needs no
 * later try to confirm it, which would take a whole timeout, while the successes wear the pause down.
 */
export type Symptom = 'fault' | 'full' | 'mute';

/** How often the tries of an instance fail. */
export interface ErrorRates {
  readonly recent: number;
  readonly longTerm: number;
  /** How many have failed since it last served one. */
  readonly inARow: number;
}

/** Whether an instance has failed more calls in a row than its past explains. */
export function isUnusualRun({ inARow, longTerm }: ErrorRates): boolean {
  return isUnlikelyRun(Math.min(longTerm, BROKEN_RATE), inARow);
}

/** Whether calls fail so much less often elsewhere that they should leave an instance which is full. */
export function isClearlyLower(rateElsewhere: number, ownRate: number): boolean {
  return 2 * rateElsewhere <= ownRate;
}

/** Whether the routed calls of one instance should go elsewhere. */
export class RoutedBreaker {
  readonly #pause: Pause;
  /** Null while the breaker is closed. */
  #openedBy: (Failure & { readonly symptom: Symptom }) | null = null;
  /** The pause. Failures multiply it and successes wear it down, so an instance that is full keeps what it can serve. */
  #rounds = 0;
  #raisedAt = -Infinity;
  /** The share of its calls that fail elsewhere too, and how many recent calls show that. */
  readonly #elsewhere = { errorRate: 0, count: 0 };

  constructor(pause: Pause) {
    this.#pause = pause;
  }

  /** Whether it is not closed because the instance refuses work. */
  get isFull(): boolean {
    return this.#openedBy?.symptom === 'full';
  }

  /** @param isPassing - whether the instance passes its check */
  stateFor(choice: Choice, instanceCount: number, isPassing: boolean): BreakerState {
    if (this.#openedBy === null) return 'closed';
    const length = isPassing
      ? pauseAfter('failsAgain', this.#openedBy, choice, this.#rounds)
      : pauseAfter('checkFailsToo', this.#openedBy, choice, Infinity);
    return this.#pause.isOver(length, choice, instanceCount) ? 'halfOpen' : 'open';
  }

  fail(failure: Failure, symptom: Symptom, rates: ErrorRates): void {
    this.#age(rates);
    if (!this.#doesMovingHelp(symptom, rates)) return;
    // Tries that were in flight together may be one client's burst. So it takes a later try to confirm the first.
    if (failure.startedAt >= this.#raisedAt) {
      const longerPause = Math.max(1, this.#rounds * PENALTY_GROWTH);
      this.#rounds = Math.min(LONGEST_PAUSE.rounds, longerPause);
      this.#raisedAt = failure.startedAt + failure.tookMs;
    }
    if (this.#rounds > 1 || symptom === 'mute') this.#openedBy = { ...failure, symptom };
  }

  succeed(startedAt: number, rates: ErrorRates): void {
    this.#age(rates);
    this.#elsewhere.count *= 1 - WEIGHT.slow;
    if (this.#rounds === 0) return;
    this.#rounds *= 1 - WEIGHT.slow;
    if (startedAt >= this.#raisedAt) this.#openedBy = null;
  }

  /** Notes how a call that asked for this instance has fared on another. */
  endElsewhere(hasFailed: boolean, isRetry: boolean, rates: ErrorRates): void {
    const elsewhere = this.#elsewhere;
    // A retry stands only for the calls that have failed here.
    const share = hasFailed ? (isRetry ? rates.recent : 1) : 0;
    elsewhere.errorRate = mean(elsewhere.errorRate, share, WEIGHT.slow, (elsewhere.count += 1));
    if (!hasFailed) return;
    // Unless the instance is clearly worse, the failure that has moved this call was probably not its fault either.
    const symptom = this.#openedBy?.symptom ?? 'fault';
    if (this.#doesMovingHelp(symptom === 'full' ? 'fault' : symptom, rates)) return;
    this.#rounds /= PENALTY_GROWTH;
    this.#openedBy = null;
  }

  #doesMovingHelp(symptom: Symptom, { inARow, longTerm, recent }: ErrorRates): boolean {
    const { count, errorRate } = this.#elsewhere;
    if (symptom === 'full' && isClearlyLower(errorRate, longTerm)) return true;
    if (recent < BROKEN_RATE) return false;
    // Unlike the measured rate, this is neither 0 nor 1 after a few calls.
    const laplaceEstimate = (errorRate * count + 1) / (count + 2);
    // No error rate is an outlier beside a very high one, but a long run still is.
    const isOwnRun = isUnlikelyRun(laplaceEstimate, inARow);
    return symptom === 'mute' || isOutlier(recent, errorRate) || isOwnRun;
  }

  /** Lets the error rate of moved calls decay toward this instance's own, which is its upper bound. */
  #age({ longTerm, recent }: ErrorRates): void {
    const elsewhere = this.#elsewhere;
    const most = Math.min(elsewhere.errorRate, Math.max(longTerm, recent));
    elsewhere.errorRate = mean(elsewhere.errorRate, most, WEIGHT.slow);
  }
}

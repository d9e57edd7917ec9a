import type { Moment } from '../stats/service-record.ts';

/*
 * An instance that is avoided can show its recovery only through a trial call. Its pause before that is counted in rounds,
 * so that trials take the same small share of the calls at any rate. A round is one call for each instance.
 */

/** What a trial depends on, apart from the instance. */
export interface Choice extends Moment {
  /** Only a call's first try is ever a trial. */
  readonly isFirst: boolean;
  readonly isRetryable: boolean;
}

/** A pause ends after its rounds, but lasts from `minMs` to `maxMs`. */
export interface PauseLength {
  readonly rounds: number;
  readonly minMs: number;
  readonly maxMs: number;
}

/** For a trial that fails no call. However few calls there are, a recovery then takes under a minute. */
export const LONGEST_PAUSE = { rounds: 64, maxMs: 50_000 } as const;
/** For a trial that may fail a call. */
const MAX_RISKY_MS = 300_000;

/** Why an instance pauses. */
export type PauseReason = 'firstFailure' | 'failsAgain' | 'checkFailsToo';

const PAUSES: Record<PauseReason, Record<'rounds' | 'harmlessMs' | 'riskyMs', number>> = {
  firstFailure: { rounds: 16, harmlessMs: LONGEST_PAUSE.maxMs, riskyMs: MAX_RISKY_MS },
  failsAgain: {
    rounds: LONGEST_PAUSE.rounds,
    harmlessMs: LONGEST_PAUSE.maxMs,
    riskyMs: MAX_RISKY_MS,
  },
  // The check reports a recovery, so this pause needs no limit in time.
  checkFailsToo: { rounds: 256, harmlessMs: Infinity, riskyMs: Infinity },
};
/** A failure that takes long costs its caller more. The pause lasts at least this many times as long, up to a limit. */
const SLOW_FAILURE = { factor: 10, maxMs: 10_000 };
/** A call that may be repeated comes first as a trial, because its failure harms nobody. */
const RETRYABLE_SHARE = 0.75;

/** The latest failure of an instance. */
export interface Failure {
  readonly startedAt: number;
  readonly tookMs: number;
  /** Whether a retry can hide it from the caller. */
  readonly mayRepeat: boolean;
}

/**
 * The pause of an instance that has failed, as one call sees it.
 *
 * @param maxRounds - shortens it
 */
export function pauseAfter(
  reason: PauseReason,
  failure: Failure,
  choice: Choice,
  maxRounds: number,
): PauseLength {
  const { harmlessMs, riskyMs, rounds } = PAUSES[reason];
  const isHarmless = choice.isRetryable && failure.mayRepeat;
  const share = choice.isRetryable ? RETRYABLE_SHARE : 1;
  return {
    rounds: share * Math.min(rounds, maxRounds),
    minMs: share * Math.min(SLOW_FAILURE.maxMs, SLOW_FAILURE.factor * failure.tookMs),
    maxMs: share * (isHarmless ? harmlessMs : riskyMs),
  };
}

/** How long an instance has gone without a call. */
export class Pause {
  #sinceMs = 0;
  #sinceCalls = 0;
  #turnsMissed = 0;

  restart(now: Moment): void {
    this.#sinceMs = now.ms;
    this.#sinceCalls = now.calls;
    this.#turnsMissed = 0;
  }

  /** Notes that a call has passed the instance over. */
  skip(): void {
    this.#turnsMissed += 1;
  }

  /** Whether this call may be the trial. */
  isOver({ maxMs, minMs, rounds }: PauseLength, choice: Choice, instanceCount: number): boolean {
    const ms = choice.ms - this.#sinceMs;
    if (!choice.isFirst || ms < minMs) return false;
    // A round counts only if the instance has missed a turn in it, because routing may send it few of the calls.
    const passed = Math.min(
      this.#turnsMissed + 1,
      (choice.calls - this.#sinceCalls) / instanceCount,
    );
    return ms >= maxMs || passed >= rounds;
  }
}

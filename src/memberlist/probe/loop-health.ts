import type { Clock } from '../../runtime/index.ts';

/**
 * Measures the time this process has lost to event loop stalls.
 *
 * A blocked loop looks like a silent network: when it resumes, timeouts fire although no input was read.
 * Stalls are detected from existing timers, mostly the gossip ticker, so no sampler is needed. A timer
 * that runs {@link STALL_MS} late indicates a stall. Suspicion deadlines are extended by the lost time,
 * and probes that overlap a stall are void.
 *
 * Invariant: no time is counted twice. Several timers can report the same stall, so only time after the
 * last known stall is added.
 *
 * @remarks Lifeguard section III: slow processing of messages is what raises false alarms. memberlist
 * has no such measure; it relies on goroutines.
 */
export class LoopHealth {
  readonly #onStall: (stallMs: number, now: number) => void;
  #lostMs = 0;
  #stallCount = 0;
  #longestMs = 0;
  #countedUntil = 0;
  /** Whether timers must keep running for stalls to be detected. Set by {@link observedClock}. */
  needsTimers = false;

  /** @param onStall - called with each stall's length in milliseconds and the clock time of its end */
  constructor(onStall: (stallMs: number, now: number) => void) {
    this.#onStall = onStall;
  }

  /** Milliseconds lost in stalls since the start; only grows. */
  get lostMs(): number {
    return this.#lostMs;
  }

  /** The number of stalls, and the longest in milliseconds. */
  get stalls(): { readonly count: number; readonly longestMs: number } {
    return { count: this.#stallCount, longestMs: this.#longestMs };
  }

  /** Clock time at which the last stall ended; 0 if there was none. */
  get lastStallAt(): number {
    return this.#countedUntil;
  }

  /** Records when a timer was due and when it ran. */
  observe(dueAt: number, ranAt: number): void {
    const stallMs = ranAt - Math.max(dueAt, this.#countedUntil);
    if (stallMs < STALL_MS) return;
    this.#countedUntil = ranAt;
    this.#lostMs += stallMs;
    this.#stallCount += 1;
    this.#longestMs = Math.max(this.#longestMs, stallMs);
    this.#onStall(stallMs, ranAt);
  }
}

/** Wraps a clock so that its timers report lateness. A clock that reports stalls itself is not wrapped. */
export function observedClock(clock: Clock, health: LoopHealth): Clock {
  if (clock.onStall !== undefined) {
    // The clock reports a stall before any overdue timer runs, so lateness would add nothing.
    clock.onStall((beganAt, endedAt) => {
      health.observe(beganAt, endedAt);
    });
    return clock;
  }
  health.needsTimers = true;
  return {
    now: () => clock.now(),
    schedule: (delayMs, run) => {
      const dueAt = clock.now() + delayMs;
      return clock.schedule(delayMs, () => {
        health.observe(dueAt, clock.now());
        run();
      });
    },
    afterPendingInput: (run) => clock.afterPendingInput(run),
    ...(clock.wallTime === undefined ? {} : { wallTime: () => clock.wallTime?.() ?? NaN }),
  };
}

/** Minimum lateness that counts as a stall. Anything less is normal jitter in a busy process. */
export const STALL_MS = 100;

import type { Clock } from '../../runtime/index.ts';

/**
 * Measures the time this process has lost to event loop stalls.
 *
 * A freeze of an idle process shows only if it delays a timer, which can take a second.
 *
 * The clock reports stalls if it can. Otherwise a timer that runs {@link STALL_MS} late indicates one, and the
 * gossip ticker keeps running for that purpose. These figures are for operators. Timeouts use `listening-clock.ts`.
 *
 * Invariant: no time is counted twice. Several timers can report the same stall, so only time after the
 * last known stall is added.
 *
 * @remarks Lifeguard section III: slow processing of messages is what raises false alarms. memberlist
 * has no such measure; it relies on goroutines.
 */
export class LoopHealth {
  /** Milliseconds lost in stalls since the start; only grows. */
  stalledMs = 0;
  readonly stalls = { count: 0, longestMs: 0 };
  /** Clock time at which the last stall ended; 0 if there was none. */
  lastStallAt = 0;
  /** Whether timers must keep running for stalls to be detected. Set by {@link observedClock}. */
  needsTimers = false;
  /** The latest stall of half a second or more. */
  lastLong: { readonly endedAt: number; readonly stallMs: number } | null = null;
  /** The stalls that ended within the last minute. */
  #recent: { readonly endedAt: number; readonly stallMs: number }[] = [];
  readonly #onStall: (stallMs: number, now: number) => void;

  /** @param onStall - called with each stall's length in milliseconds and the clock time of its end */
  constructor(onStall: (stallMs: number, now: number) => void) {
    this.#onStall = onStall;
  }

  observe(dueAt: number, ranAt: number): void {
    const stallMs = ranAt - Math.max(dueAt, this.lastStallAt);
    if (stallMs < STALL_MS) return;
    this.lastStallAt = ranAt;
    this.stalledMs += stallMs;
    this.stalls.count += 1;
    this.stalls.longestMs = Math.max(this.stalls.longestMs, stallMs);
    this.#recent = this.#recent.filter(({ endedAt }) => ranAt - endedAt < MINUTE_MS);
    if (stallMs >= LONG_STALL_MS) this.lastLong = { endedAt: ranAt, stallMs };
    this.#recent.push({ endedAt: ranAt, stallMs });
    this.#onStall(stallMs, ranAt);
  }

  /** The share of the last minute that was lost, from 0 to 1, and the longest stall in it. */
  lastMinute(now: number): { readonly share: number; readonly longestMs: number } {
    let [lostMs, longestMs] = [0, 0];
    for (const { endedAt, stallMs } of this.#recent) {
      const withinMs = Math.min(stallMs, endedAt - (now - MINUTE_MS));
      if (withinMs <= 0) continue;
      lostMs += withinMs;
      longestMs = Math.max(longestMs, stallMs);
    }
    return { share: lostMs / MINUTE_MS, longestMs };
  }
}

/** Wraps a clock so that its timers report lateness. A clock that reports stalls itself is not wrapped. */
export function observedClock(clock: Clock, health: LoopHealth): Clock {
  if (clock.onStall !== undefined) {
    // The clock reports a stall before any overdue timer runs, so lateness would add nothing.
    clock.onStall((beganAt, endedAt) => health.observe(beganAt, endedAt));
    return clock;
  }
  health.needsTimers = true;
  return {
    now: clock.now.bind(clock),
    schedule: (delayMs, run) => {
      const dueAt = clock.now() + delayMs;
      return clock.schedule(delayMs, () => {
        health.observe(dueAt, clock.now());
        run();
      });
    },
    afterPendingInput: clock.afterPendingInput.bind(clock),
    hasSpareTime: () => clock.hasSpareTime?.() ?? false,
    ...(clock.wallTime === undefined ? {} : { wallTime: clock.wallTime.bind(clock) }),
  };
}

/** Minimum lateness that counts as a stall. Anything less is normal jitter in a busy process. */
const STALL_MS = 100;
const LONG_STALL_MS = 500;
const MINUTE_MS = 60_000;

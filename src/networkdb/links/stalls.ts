import type { Clock } from '../../runtime/index.ts';

/** How long a node remembers a stall of its own event loop, or one that a member has reported. */
export const SLOW_MS = 5_000;

/**
 * Shorter stalls are ignored, because answers still come within the usual time. Not every clock reports them anyway.
 */
const MIN_STALL_MS = 100;

/**
 * Stalls from this length count towards overload, because they outlast the time in which peers expect answers to
 * writes.
 */
const LONG_STALL_MS = 300;

/**
 * The thresholds of overload. The node keeps a score that rises by the time spent in long stalls, and falls by the time
 * between them. It counts as overloaded once the score reaches `from`. One stall adds at most `perStall`, so that a
 * single freeze is no overload. The score never exceeds `most`, so that an overload ends within seconds of the last
 * stall.
 */
const OVERLOAD_MS = { perStall: 1_000, from: 1_500, most: 5_000 };

/**
 * Tracks the latest stalls, which are times in which this node's event loop was blocked. If the clock does not report
 * stalls, the node never counts as slow.
 */
export class Stalls {
  readonly #clock: Clock;
  #endedAt = -Infinity;
  #longest = { stallMs: 0, endedAt: -Infinity };
  #overload = { ms: 0, at: -Infinity };

  constructor(clock: Clock) {
    this.#clock = clock;
    clock.onStall?.((beganAt, endedAt) => {
      const stallMs = endedAt - beganAt;
      if (stallMs < MIN_STALL_MS) return;
      const isOutdated = endedAt - this.#longest.endedAt >= SLOW_MS;
      if (isOutdated || stallMs >= this.#longest.stallMs) this.#longest = { stallMs, endedAt };
      this.#endedAt = endedAt;
      if (stallMs >= LONG_STALL_MS) this.#noteLong(beganAt, endedAt);
    });
  }

  /** Whether the loop has stalled lately. Its timers are then likely to be late again. */
  get isSlow(): boolean {
    return this.#clock.now() - this.#endedAt < SLOW_MS;
  }

  /** Whether long stalls have taken most of the last seconds. */
  get isOverloaded(): boolean {
    const { from } = OVERLOAD_MS;
    return this.#overload.ms >= from && this.#overloadMsAt(this.#clock.now()) >= from;
  }

  /** The longest of the recent stalls, or 0. */
  get longestMs(): number {
    return this.isSlow ? this.#longest.stallMs : 0;
  }

  /**
   * How long a stall may have held up something that was queued at this time. Only the longest stall counts, so that a
   * node whose turns are all long still notices a broken path soon.
   */
  msSince(queuedAt: number): number {
    return Math.max(0, Math.min(this.#longest.stallMs, this.#endedAt - queuedAt));
  }

  #noteLong(beganAt: number, endedAt: number): void {
    // Each late timer reports the same stall, so reports overlap. Count only the part that is new.
    const newFrom = Math.max(beganAt, this.#overload.at);
    const ms = this.#overloadMsAt(newFrom) + Math.min(endedAt - newFrom, OVERLOAD_MS.perStall);
    this.#overload = { ms: Math.min(ms, OVERLOAD_MS.most), at: endedAt };
  }

  #overloadMsAt(time: number): number {
    return Math.max(0, this.#overload.ms - (time - this.#overload.at));
  }
}

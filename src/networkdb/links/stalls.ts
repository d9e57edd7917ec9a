import type { Clock } from '../../runtime/index.ts';

/** A stall is remembered for this long. So is one that a member has reported. */
export const SLOW_MS = 5_000;

/** After a shorter stall, an answer still comes within the usual time. Only some clocks report those. */
const MIN_STALL_MS = 100;

/** The latest stalls of this node's event loop. On a clock that reports none, the node never counts as slow. */
export class Stalls {
  readonly #clock: Clock;
  #endedAt = -Infinity;
  #longest = { stallMs: 0, endedAt: -Infinity };

  constructor(clock: Clock) {
    this.#clock = clock;
    clock.onStall?.((beganAt, endedAt) => {
      const stallMs = endedAt - beganAt;
      if (stallMs < MIN_STALL_MS) return;
      const isOutdated = endedAt - this.#longest.endedAt >= SLOW_MS;
      if (isOutdated || stallMs >= this.#longest.stallMs) this.#longest = { stallMs, endedAt };
      this.#endedAt = endedAt;
    });
  }

  /** Whether the loop has stalled lately. Its timers are then likely to be late again. */
  get isSlow(): boolean {
    return this.#clock.now() - this.#endedAt < SLOW_MS;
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
}

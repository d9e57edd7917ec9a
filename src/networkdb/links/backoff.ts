import type { Random } from '../../runtime/index.ts';
import { randomBelow } from '../../runtime/index.ts';

/**
 * Exponential backoff for the dials to one member. The delay doubles until a connection makes progress, so a connection
 * that opens and breaks at once counts as a failure too.
 */
export class Backoff {
  /** The number of dials since a connection last made progress. */
  dialCount = 0;
  #dialledAt = -Infinity;

  dialled(now: number): void {
    if (now - this.#dialledAt > FORGET_MS) this.reset();
    this.dialCount += 1;
    this.#dialledAt = now;
  }

  reset(): void {
    this.dialCount = 0;
  }

  /** The time until the next dial. It has jitter, so that members that failed together do not retry together. */
  waitMs(now: number, random: Random): number {
    const distanceMs = Math.min(MIN_DISTANCE_MS * 2 ** this.dialCount, MAX_DISTANCE_MS);
    const leftMs = this.#dialledAt + distanceMs - now;
    return leftMs > 0 && this.dialCount > 0 ? leftMs - randomBelow(random, distanceMs / 2) : leftMs;
  }
}

const MIN_DISTANCE_MS = 125;
const MAX_DISTANCE_MS = 5_000;
/** After this long without a dial, the backoff starts over, because the earlier failures are too old to matter. */
const FORGET_MS = 30_000;

import type { Random } from '../../runtime/index.ts';
import { randomBelow } from '../../runtime/index.ts';

/**
 * Keeps the dials to one member apart. The distance doubles until a connection has done some work, so one that
 * opens and breaks at once counts as a failure too.
 */
export class Backoff {
  /** The dials since a connection last worked. */
  dialCount = 0;
  #dialledAt = -Infinity;

  dialled(now: number): void {
    this.dialCount += 1;
    this.#dialledAt = now;
  }

  reset(): void {
    this.dialCount = 0;
  }

  /** The time until the next dial. It varies, so that members that failed together do not meet again. */
  waitMs(now: number, random: Random): number {
    const distanceMs = Math.min(MIN_DISTANCE_MS * 2 ** this.dialCount, MAX_DISTANCE_MS);
    const leftMs = this.#dialledAt + distanceMs - now;
    return leftMs > 0 && this.dialCount > 0 ? leftMs - randomBelow(random, distanceMs / 2) : leftMs;
  }
}

const MIN_DISTANCE_MS = 125;
const MAX_DISTANCE_MS = 5_000;

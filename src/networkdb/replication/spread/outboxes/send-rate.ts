import type { Clock } from '../../../../runtime/index.ts';
import { TokenBucket } from '../../../../runtime/index.ts';

/**
 * Writes that are queued within this time count as one send. They are most likely one write for several recipients, or
 * come from one loop, so the link encrypts and sends them together anyway.
 */
export const SAME_MOMENT_MS = 0.25;

/**
 * Up to this rate, each write is sent at once. A batch would hold only about two writes, which saves too little to be
 * worth the wait.
 */
const AT_ONCE = { perSecond: 150, burst: 16 };

/**
 * Once the token bucket is empty, the rate counts as high for this long. Otherwise each new token would send one write
 * by itself.
 */
const HIGH_MS = 100;

/** Tells whether this node sends writes so often that collecting them pays. */
export class SendRate {
  readonly #allowance: TokenBucket;
  #countedAt = -Infinity;
  #highUntil = -Infinity;

  constructor(clock: Clock) {
    this.#allowance = new TokenBucket(clock, AT_ONCE);
  }

  /** Counts a write that has just been queued. */
  count(now: number): 'low' | 'high' {
    if (now - this.#countedAt >= SAME_MOMENT_MS) {
      this.#countedAt = now;
      if (!this.#allowance.tryTake(now)) this.#highUntil = now + HIGH_MS;
    }
    return now < this.#highUntil ? 'high' : 'low';
  }
}

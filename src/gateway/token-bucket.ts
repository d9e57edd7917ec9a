/** A rate limit that allows bursts. The bucket starts full. */
export class TokenBucket {
  readonly #perSecond: number;
  readonly #burst: number;
  #tokens: number;
  #updatedAt = -Infinity;

  constructor(perSecond: number, burst: number) {
    this.#perSecond = perSecond;
    this.#burst = burst;
    this.#tokens = burst;
  }

  /** Reserves a token. Returns the milliseconds until it is available, 0 if it already is. */
  reserve(now: number): number {
    const earned = ((now - this.#updatedAt) * this.#perSecond) / 1_000;
    this.#tokens = Math.min(this.#burst, this.#tokens + earned) - 1;
    this.#updatedAt = now;
    return Math.max(0, (-this.#tokens * 1_000) / this.#perSecond);
  }
}

/**
 * The local health score.
 *
 * A node that misses acks or nacks, or has to refute claims, is probably slow itself. It therefore
 * gives its peers more time before suspecting them.
 *
 * @remarks Lifeguard section IV-A, Local Health Aware Probe. The score lies in `0 … maxMult - 1`;
 * 0 is healthy. Only the probe interval is scaled by it.
 */
export class Awareness {
  score = 0;
  readonly #maxScore: number;

  /** @param maxMult - the largest factor the probe interval may be stretched by, 1 or more */
  constructor(maxMult: number) {
    this.#maxScore = maxMult - 1;
  }

  /** Adds to the score, within its bounds. */
  apply(delta: number): void {
    this.score = Math.min(this.#maxScore, Math.max(0, this.score + delta));
  }

  /** Scales a duration by the current score. */
  scale(durationMs: number): number {
    return durationMs * (this.score + 1);
  }
}

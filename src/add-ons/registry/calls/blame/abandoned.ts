import { mean, WEIGHT } from '../stats/means.ts';
import { BROKEN_RATE, isOutlier } from '../stats/significance.ts';

/** A browser that reloads a page gives up its requests within this time of each other. */
const TOGETHER_MS = 5;

/**
 * How often one instance's clients give up a try that is late. Those of long polls do so anywhere.
 * But if far more do here than elsewhere, the instance hangs on a part of its calls, although it answers the rest.
 */
export class Abandoned {
  #recentRate = 0;
  #usualRate = 0;
  #count = 0;
  /** When the latest try was given up, unless it has answered since. */
  #at = -Infinity;

  /** Notes such a try. Of those that are given up together, only the first is blamed. @returns whether it is one too many */
  add(nowMs: number, all: Iterable<{ readonly abandoned: Abandoned }>): boolean {
    const isTogether = nowMs - this.#at < TOGETHER_MS;
    this.#at = nowMs;
    this.#note(1);
    if (isTogether || this.#recentRate < BROKEN_RATE) return false;
    let [elsewhere, others] = [0, 0];
    for (const { abandoned } of all)
      if (abandoned !== this && abandoned.#count > 0)
        elsewhere = mean(elsewhere, abandoned.#usualRate, 0, (others += 1));
    return isOutlier(this.#recentRate, elsewhere);
  }

  answer(): void {
    this.#at = -Infinity;
    this.#note(0);
  }

  #note(value: number): void {
    this.#recentRate = mean(this.#recentRate, value, WEIGHT.quick);
    this.#usualRate = mean(this.#usualRate, value, WEIGHT.slow, (this.#count += 1));
  }
}

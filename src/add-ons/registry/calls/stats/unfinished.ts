import type { OpenTry } from './in-flight.ts';
import { WEIGHT } from './means.ts';
import { CHANCE } from './routed-breaker.ts';
import { RUN } from './silence.ts';

/**
 * The calls that one instance has not finished, for a reason that is usually the client's: an upload has stalled, or an
 * event stream has timed out. That is no excuse for an instance that finishes nothing while the others do.
 */
export class Unfinished {
  /** These two count its recent calls. */
  #calls = 0;
  #unfinished = 0;
  #inARow = 0;
  /** When it last finished a call, or the run grew. */
  #changedAt = -Infinity;
  #lastKey: string | undefined = undefined;

  /** Notes such a call. Calls that overlap or share a key may be one client's, and count once. @returns whether it is one too many */
  add(
    { key, startedAt }: Pick<OpenTry, 'key' | 'startedAt'>,
    nowMs: number,
    all: Iterable<{ readonly unfinished: Unfinished }>,
  ): boolean {
    this.#note(1);
    if (startedAt >= this.#changedAt && (key === undefined || key !== this.#lastKey)) {
      this.#inARow += 1;
      this.#changedAt = nowMs;
      this.#lastKey = key;
    }
    if (this.#inARow < RUN) return false;
    // Starting at 1 makes the share 1 until another instance has finished a call.
    let [calls, unfinished] = [1, 1];
    for (const { unfinished: other } of all) {
      if (other === this) continue;
      calls += other.#calls;
      unfinished += other.#unfinished;
    }
    return (unfinished / calls) ** this.#inARow < CHANCE;
  }

  /** Notes an answer that has come whole. */
  finish(nowMs: number): void {
    this.#note(0);
    this.#inARow = 0;
    this.#changedAt = nowMs;
  }

  #note(value: number): void {
    this.#calls = this.#calls * (1 - WEIGHT.slow) + 1;
    this.#unfinished = this.#unfinished * (1 - WEIGHT.slow) + value;
  }
}

import type { Clock } from '../runtime/index.ts';
import { Counts } from './counts.ts';

/*
 * Windows follow each other without gaps, on a time that all members share. It starts as the date, runs with the
 * monotonic clock, and jumps forward to any later time that a member reports. So members with wrong or corrected
 * clocks still count in the same window.
 */

/** A jump of more than this is a wrong clock, not the delay of a message. */
export const SKEW_MS = 1_000;

/** The current window and its counts. */
export class Windows {
  readonly #clock: Clock;
  readonly #windowMs: number;
  readonly #maxKeys: number;
  #offsetMs: number;
  #number: number;
  #counts: Counts;

  constructor(clock: Clock, windowMs: number, maxKeys: number) {
    this.#clock = clock;
    this.#windowMs = windowMs;
    this.#maxKeys = maxKeys;
    this.#offsetMs = Math.max(0, clock.wallTime?.() ?? 0) - clock.now();
    this.#number = this.#numberAt(this.time);
    this.#counts = new Counts(maxKeys);
  }

  /** The shared time, in whole milliseconds. */
  get time(): number {
    return Math.floor(this.#clock.now() + this.#offsetMs);
  }

  /** Milliseconds until the window ends. */
  get remainingMs(): number {
    return this.#windowMs - (this.time % this.#windowMs);
  }

  /** The counts of the window that `time` is in, or of a later one that has begun. */
  countsAt(time: number = this.time): Counts {
    if (this.#numberAt(time) > this.#number) {
      this.#number = this.#numberAt(time);
      this.#counts = new Counts(this.#maxKeys);
    }
    return this.#counts;
  }

  /** Whether a time lies in the current window. */
  isCurrent(time: number): boolean {
    this.countsAt();
    return this.#numberAt(time) === this.#number;
  }

  /**
   * Moves on to a member's time, if that is later.
   *
   * @returns whether the clocks were far apart. The counts then move along, since the window has not really ended
   */
  adopt(time: number): boolean {
    const aheadMs = time - this.time;
    if (aheadMs <= 0) return false;
    this.countsAt();
    this.#offsetMs += aheadMs;
    if (aheadMs > SKEW_MS) this.#number = this.#numberAt(time);
    return aheadMs > SKEW_MS;
  }

  #numberAt(time: number): number {
    return Math.floor(time / this.#windowMs);
  }
}

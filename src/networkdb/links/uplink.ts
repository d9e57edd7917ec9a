import type { Clock } from '../../runtime/index.ts';

/*
 * A congestion window that all links of a node share. The links use the same uplink as the node's probes. Without a
 * bound they would fill a router's deep queue, and the probes would time out behind their bytes.
 *
 * The window is about what the members have acknowledged within the last probe timeout. So it doubles with each round
 * trip on a fast path, and holds the queue of a slow one to about that time.
 *
 * Bytes count as in flight until they, or any that were written after them on any link, are acknowledged: a queue
 * keeps its order. And each link may always have {@link OWN_BYTES} in flight. So members that have stopped reading
 * cannot hold up the others, and every receiver keeps getting bytes that prove this node alive.
 */

/** The window of a node's links. Positions count the bytes that all links have written. */
export class Uplink {
  readonly #clock: Clock;
  readonly #spanMs: () => number;
  #writtenTo = 0;
  #passedTo = 0;
  /**
   * The sum of the acknowledged bytes as of `#carriedAt`. It decays exponentially, with the time constant `#spanMs`.
   */
  #carriedBytes = 0;
  #carriedAt = 0;

  /** @param spanMs - for how long the window may fill the uplink. It must exceed a round trip */
  constructor(clock: Clock, spanMs: () => number) {
    this.#clock = clock;
    this.#spanMs = spanMs;
  }

  /** Whether so much is in flight that acknowledgements should not wait for their usual delay. */
  get isHalfFull(): boolean {
    return 2 * (this.#writtenTo - this.#passedTo) >= this.#windowBytes();
  }

  /** How much more a link may write. @param ownBytes - what it has in flight */
  roomFor(ownBytes: number): number {
    const freeBytes = this.#windowBytes() - (this.#writtenTo - this.#passedTo);
    return Math.max(Math.floor(freeBytes), OWN_BYTES - ownBytes);
  }

  /** Counts bytes that a link has written. @returns the position of their end */
  wrote(sizeBytes: number): number {
    return (this.#writtenTo += sizeBytes);
  }

  acknowledged(sizeBytes: number, position: number): void {
    const now = this.#clock.now();
    this.#carriedBytes = this.#carriedBy(now) + sizeBytes;
    this.#carriedAt = now;
    this.#passedTo = Math.max(this.#passedTo, position);
  }

  #windowBytes(): number {
    if (this.#carriedBytes <= MIN_WINDOW_BYTES) return MIN_WINDOW_BYTES;
    return Math.max(MIN_WINDOW_BYTES, this.#carriedBy(this.#clock.now()));
  }

  #carriedBy(now: number): number {
    return this.#carriedBytes * Math.exp((this.#carriedAt - now) / this.#spanMs());
  }
}

/** What a link may have in flight even when the window is full. */
export const OWN_BYTES = 4_096;
/** The window after a pause. An uplink of 1 Mbit/s needs a second for it. */
const MIN_WINDOW_BYTES = 131_072;

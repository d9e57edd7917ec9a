import type { Clock } from '../../runtime/index.ts';
import type { Frame } from './lane.ts';

/*
 * A congestion window that all links of a node share. The links use the same uplink as the node's probes. Without a
 * bound they would fill a router's deep queue, and the probes would time out behind their bytes.
 *
 * The window is about what the uplink carries in one probe timeout, so a slow uplink's queue stays about that long. Two
 * measurements give a lower bound for it, and the higher one counts:
 *
 * - The bytes that members have acknowledged within the last probe timeout.
 * - The rate at which they have acknowledged the current burst. After a pause, this opens the window of a fast path
 *   within a round trip or two.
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
  /** A burst begins with a large frame, and is measured for `#spanMs`. */
  #burst = { position: 0, beganAt: -Infinity, acknowledgedBytes: 0 };

  /** @param spanMs - for how long the window may fill the uplink. It must exceed a round trip */
  constructor(clock: Clock, spanMs: () => number) {
    this.#clock = clock;
    this.#spanMs = spanMs;
  }

  /** Whether so much is in flight that acknowledgements should not wait for their usual delay. */
  get isHalfFull(): boolean {
    return 2 * (this.#writtenTo - this.#passedTo) >= this.#windowBytes();
  }

  /** Whether the window has room for more than a link may write anyway. */
  get hasRoom(): boolean {
    return this.#windowBytes() - (this.#writtenTo - this.#passedTo) >= OWN_BYTES;
  }

  /** How much more a link may write. @param ownBytes - what it has in flight */
  roomFor(ownBytes: number): number {
    const freeBytes = this.#windowBytes() - (this.#writtenTo - this.#passedTo);
    return Math.max(Math.floor(freeBytes), OWN_BYTES - ownBytes);
  }

  /** Counts bytes that a link has written. @returns the position of their end */
  wrote(sizeBytes: number): number {
    if (sizeBytes >= OWN_BYTES && this.#clock.now() - this.#burst.beganAt > this.#spanMs()) {
      this.#burst = { position: this.#writtenTo, beganAt: this.#clock.now(), acknowledgedBytes: 0 };
    }
    return (this.#writtenTo += sizeBytes);
  }

  /** Takes acknowledged frames out of the window. @returns their size */
  acknowledged(frames: readonly Pick<Frame, 'position' | 'sizeBytes'>[]): number {
    const [now, burst] = [this.#clock.now(), this.#burst];
    let totalBytes = 0;
    for (const { position, sizeBytes } of frames) {
      totalBytes += sizeBytes;
      if (position > burst.position) burst.acknowledgedBytes += sizeBytes;
      this.#passedTo = Math.max(this.#passedTo, position);
    }
    this.#carriedBytes = Math.max(this.#carriedBy(now) + totalBytes, this.#burstWindowBytes(now));
    this.#carriedAt = now;
    return totalBytes;
  }

  /** What the uplink would carry in `#spanMs` at the rate of the current burst, or 0 if there is none. */
  #burstWindowBytes(now: number): number {
    const growth = this.#spanMs() / (now - this.#burst.beganAt);
    return growth < 1 ? 0 : Math.min(growth, MAX_GROWTH) * this.#burst.acknowledgedBytes;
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
/**
 * The window is at most this multiple of what a burst has delivered. A traffic shaper lets its first bytes through at
 * full speed, so a short sample can overstate the rate.
 */
const MAX_GROWTH = 4;

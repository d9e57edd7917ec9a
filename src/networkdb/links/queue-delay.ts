import type { Clock } from '../../runtime/index.ts';
import { Fifo } from '../../runtime/index.ts';

/*
 * Measures how long bytes wait in the queue of this node's uplink. Whatever the node sends waits there, so without this
 * figure a member's late answer would be blamed on the path to that member.
 *
 * Only frames that members acknowledge at once can be timed. If a later frame is acknowledged first, the earlier one
 * gives no measurement: the uplink's queue keeps its order, so that frame was delayed by its own path or receiver.
 */

interface Timed {
  /** `Uplink` counts the bytes that all links have written. This is that count just after the frame was written. */
  readonly position: number;
  readonly writtenAt: number;
}

/** The delay of the uplink's queue. */
export class QueueDelay {
  readonly #clock: Clock;
  /** The timed frames that have not passed the uplink yet, oldest first. */
  readonly #timed = new Fifo<Timed>();
  #measuredMs = 0;
  #measuredAt = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts to time a frame that has just been written. */
  time(position: number): void {
    if (this.#timed.length < MAX_TIMED)
      this.#timed.push({ position, writtenAt: this.#clock.now() });
  }

  /** Notes that the frame which ends at this position has been acknowledged. */
  acknowledged(position: number): void {
    while ((this.#timed.peek()?.position ?? Infinity) <= position) {
      const timed = this.#timed.take() as Timed;
      if (timed.position < position) continue;
      this.#measuredAt = this.#clock.now();
      this.#measuredMs = this.#measuredAt - timed.writtenAt;
    }
  }

  /**
   * Returns the delay that may have held up something that was sent at `sentAt`, including a round trip. That is the
   * latest measurement, or the age of the oldest timed frame while its acknowledgement can still be expected.
   */
  msSince(sentAt: number): number {
    const now = this.#clock.now();
    const writtenAt = this.#timed.peek()?.writtenAt ?? now;
    const isExpected = now < Math.min(sentAt, writtenAt) + ACKNOWLEDGED_WITHIN_MS;
    const isCurrent = now < this.#measuredAt + ACKNOWLEDGED_WITHIN_MS;
    return Math.max(isExpected ? now - writtenAt : 0, isCurrent ? this.#measuredMs : 0);
  }
}

/**
 * How long a measurement stays valid, and how long the acknowledgement of a timed frame is still expected. While a busy
 * uplink of 1 Mbit/s or more works, some member acknowledges a frame at least this often. A longer pause means that the
 * uplink is idle, or that the paths of the frames in flight are broken.
 */
const ACKNOWLEDGED_WITHIN_MS = 1_250;
/** The most frames that are timed at once. It bounds the memory while no member acknowledges anything. */
const MAX_TIMED = 4_096;

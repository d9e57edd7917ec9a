import type { Clock, Timer } from '../../runtime/index.ts';
import type { BatchSize } from './watch-options.ts';

/*
 * Collects changes into arrays. A batch is delivered when it is full, its timer expires or the watch
 * ends. It is never empty.
 */

/** The state of a watch's feed. */
export interface ReadStatus {
  /** Whether no further changes will be queued. */
  readonly isEnded: boolean;
  /** Whether reading is paused until a later event loop turn. */
  readonly isPaused: boolean;
  /** A time at or before the arrival of the oldest queued change. */
  readonly readableSince: number;
}

/** Yields arrays of changes. */
export class Batcher<C> {
  readonly #clock: Clock;
  readonly #size: BatchSize;
  readonly #onTimeUp: () => void;
  #held: C[] = [];
  #dueAt = 0;
  #timer: Timer | null = null;

  /** @param onTimeUp - called when a partial batch is due; should call `gather` */
  constructor(clock: Clock, size: BatchSize, onTimeUp: () => void) {
    this.#clock = clock;
    this.#size = size;
    this.#onTimeUp = onTimeUp;
  }

  /**
   * @param take - returns the next change, or null if none is available
   * @returns the next batch, or null if it is not ready
   */
  gather(take: () => C | null, status: () => ReadStatus): readonly C[] | null {
    while (this.#held.length < this.#size.max) {
      const { readableSince } = status();
      const change = take();
      if (change === null) break;
      if (this.#held.length === 0) this.#dueAt = readableSince + this.#size.ms;
      this.#held.push(change);
    }
    if (this.#held.length === 0) return null;
    const { isEnded, isPaused } = status();
    if (this.#held.length < this.#size.max && !isEnded) {
      if (isPaused) return null;
      const leftMs = this.#dueAt - this.#clock.now();
      if (leftMs > 0) {
        this.#arm(leftMs);
        return null;
      }
    }
    const batch = Object.freeze(this.#held);
    this.cancel();
    return batch;
  }

  /** Discards pending changes and timers. */
  cancel(): void {
    this.#held = [];
    this.#timer?.cancel();
    this.#timer = null;
  }

  #arm(leftMs: number): void {
    this.#timer ??= this.#clock.schedule(leftMs, () => {
      this.#timer = null;
      this.#onTimeUp();
    });
  }
}

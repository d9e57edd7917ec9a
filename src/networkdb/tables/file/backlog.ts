import type { Clock, Timer } from '../../../runtime/index.ts';

/*
 * Saving shares the event loop with the application, and waits for the disk. If the event loop or the disk is too busy,
 * nothing fails, but a crash would lose more than the last second of changes. So the node warns. The age of the oldest
 * unsaved change is counted in ticks of a timer and not by the clock, so that a process that was frozen gets time to
 * save before it warns.
 */

const TICK_MS = 1_000;
const LATE_TICKS = 3;

/** Notices changes that wait too long to be saved. */
export class Backlog {
  readonly #clock: Clock;
  readonly #onLate: () => void;
  #ticks = 0;
  /**
   * The tick of the oldest change that the running write is saving. `#waitingSince` is the tick of the oldest change
   * that still waits for a write.
   */
  #writingSince: number | null = null;
  #waitingSince: number | null = null;
  #timer: Timer | null = null;
  #isStopped = false;

  /** @param onLate - called every second while the file is behind */
  constructor(clock: Clock, onLate: () => void) {
    this.#clock = clock;
    this.#onLate = onLate;
  }

  changed(): void {
    this.#waitingSince ??= this.#ticks;
    if (!this.#isStopped) this.#timer ??= this.#clock.schedule(TICK_MS, () => this.#tick());
  }

  /**
   * Runs a write that saves all changes so far. If the write fails, its changes no longer count as late, because the
   * caller reports the failure instead.
   */
  async saving(write: () => Promise<void>): Promise<void> {
    this.#writingSince = this.#waitingSince;
    this.#waitingSince = null;
    try {
      await write();
    } finally {
      this.#writingSince = null;
    }
  }

  /** Stops tracking the changes so far. Call this when another process has the lock, and so saves them. */
  forget(): void {
    this.#waitingSince = null;
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #tick(): void {
    const since = this.#writingSince ?? this.#waitingSince;
    this.#ticks += 1;
    this.#timer = since === null ? null : this.#clock.schedule(TICK_MS, () => this.#tick());
    if (since !== null && this.#ticks - since >= LATE_TICKS) this.#onLate();
  }
}

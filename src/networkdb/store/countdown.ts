/*
 * Retention of entries, attachments and nodes is measured in reaper ticks, not wall-clock time. Otherwise
 * a process suspended for an hour would drop all tombstones at once, and deleted entries would come back.
 */

/** Reaper time: the total duration of all ticks, in milliseconds. */
export class Countdown {
  #now = 0;

  /** Advances by one reaper tick. */
  advance(tickMs: number): void {
    this.#now += tickMs;
  }

  /** Returns the time `spanMs` from now, for use as `expiresAt`. */
  after(spanMs: number): number {
    return this.#now + spanMs;
  }

  /** Milliseconds until `expiresAt`; zero or less means past. */
  leftMs(expiresAt: number): number {
    return expiresAt - this.#now;
  }
}

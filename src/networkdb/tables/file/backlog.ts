import type { Clock, Timer } from '../../../runtime/index.ts';

/*
 * Knows which changes are on disk, and tells the flushes that wait for them. Changes have rising numbers. A write saves
 * all that were made before it began, so the flushes that arrive during one write share the next (group commit).
 *
 * Saving shares the event loop with the application, and waits for the disk. If the event loop or the disk is too busy,
 * nothing fails, but a crash would lose more than the last second of the changes that no flush has confirmed. So the node
 * warns. The age of the oldest unsaved change is counted in ticks of a timer and not by the clock, so that a process
 * that was frozen gets time to save before it warns.
 */

const TICK_MS = 1_000;
const LATE_TICKS = 3;

/** What the backlog needs from the file. */
export interface BacklogOwner {
  /** Called every second while changes wait. @param isLate - whether they have for seconds */
  onWaiting(isLate: boolean): void;
  /** Whether a write that begins now saves all changes so far. */
  isComplete(): boolean;
  /** Rejects if a write that has just ended may not count, because the file has passed to another process. */
  confirm(): Promise<void> | undefined;
}

interface Waiting {
  readonly upTo: number;
  readonly done: () => void;
}

/** The changes that are not on disk yet. */
export class Backlog {
  readonly #clock: Clock;
  readonly #owner: BacklogOwner;
  /** The number of each network's latest change, while that is unsaved. */
  readonly #unsaved = new Map<string, number>();
  readonly #waiting = new Set<Waiting>();
  #latest = 0;
  /** It is -1 while the file may lack even what it once had. */
  #savedUpTo = 0;
  #ticks = 0;
  /**
   * The tick of the oldest change that the running write is saving. `#waitingSince` is the tick of the oldest change
   * that still waits for a write.
   */
  #writingSince: number | null = null;
  #waitingSince: number | null = null;
  #timer: Timer | null = null;
  #isStopped = false;

  constructor(clock: Clock, owner: BacklogOwner) {
    this.#clock = clock;
    this.#owner = owner;
  }

  /** Whether a flush waits. */
  get isAwaited(): boolean {
    return this.#waiting.size > 0;
  }

  /** The networks with unsaved changes. */
  get networks(): string[] {
    return [...this.#unsaved.keys()];
  }

  changed(network: string, number: number): void {
    this.#unsaved.set(network, (this.#latest = number));
  }

  /** Notes that a change waits for a write of this process. */
  queued(): void {
    this.#waitingSince ??= this.#ticks;
    if (!this.#isStopped) this.#timer ??= this.#clock.schedule(TICK_MS, () => this.#tick());
  }

  /** Notes that somebody else has had the file, so that nothing counts as saved before the next write. */
  distrust(): void {
    this.#savedUpTo = -1;
  }

  /** Whether the file has a network's changes up to a number. */
  has(network: string, upTo: number): boolean {
    return this.#savedUpTo >= Math.min(upTo, this.#unsaved.get(network) ?? 0);
  }

  /** Calls back when the changes up to a number are saved, or at `release()`. @returns the function that cancels this */
  wait(upTo: number, done: () => void): () => void {
    const waiting = { upTo: Math.min(upTo, this.#latest), done };
    this.#waiting.add(waiting);
    return () => void this.#waiting.delete(waiting);
  }

  /** Ends the waits for the changes up to a number. */
  release(upTo: number = Infinity): void {
    for (const waiting of [...this.#waiting])
      if (waiting.upTo <= upTo && this.#waiting.delete(waiting)) waiting.done();
  }

  /**
   * Runs a write that saves all noted changes. If the write fails, they no longer count as late, because the caller
   * reports the failure instead.
   */
  async saving(write: () => Promise<void>): Promise<void> {
    const upTo = this.#owner.isComplete() ? this.#latest : null;
    this.#writingSince = this.#waitingSince;
    this.#waitingSince = null;
    try {
      await write();
      await this.#owner.confirm();
    } finally {
      this.#writingSince = null;
    }
    if (upTo === null) return;
    this.#savedUpTo = upTo;
    for (const [network, number] of this.#unsaved)
      if (number <= upTo) this.#unsaved.delete(network);
    this.release(upTo);
  }

  /** Stops timing the changes so far. Call this when another process has the lock, and so saves them. */
  forget(): void {
    this.#waitingSince = null;
  }

  /** Call this when the node has dropped a network's entries, which then need no saving. */
  forgetNetwork(network: string): void {
    this.#unsaved.delete(network);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #tick(): void {
    const since = this.#writingSince ?? this.#waitingSince;
    this.#ticks += 1;
    this.#timer = since === null ? null : this.#clock.schedule(TICK_MS, () => this.#tick());
    if (since !== null) this.#owner.onWaiting(this.#ticks - since >= LATE_TICKS);
  }
}

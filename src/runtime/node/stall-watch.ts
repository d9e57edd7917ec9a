import type { Timer } from '../time/clock.ts';

/*
 * Notices that the event loop was blocked, without waking a process that sleeps.
 *
 * A quiet loop is measured at the end of each turn, by an immediate that does not keep it awake. The time since the
 * turn before, less the time that the loop waited for input, is how long the turn took.
 *
 * A busy loop has too many turns for that, and is awake anyway. There a timer ticks, and its lateness is the stall.
 * The same holds after a stall. Otherwise a service whose turns are all long would count all of its time as lost, and
 * the timeouts that stalls extend would never end.
 *
 * A process that is frozen while it waits for input shows only by the lateness of its next timer.
 */

/** Called with the start and the end of a stall. */
export type StallListener = (beganAt: number, endedAt: number) => void;

/** What the watch needs of an event loop. */
export interface WatchedLoop {
  now(): number;
  /** How long the loop has waited for input in all. */
  idleMs(): number;
  /** Runs a function at the end of the next turn, without causing one. */
  afterTurn(run: () => void): Timer;
  /** Like `setTimeout`, but it does not keep the process from exiting. */
  after(delayMs: number, run: () => void): Timer;
}

/** Watches the event loop of one thread, for as long as it has listeners. */
export class StallWatch {
  readonly #loop: WatchedLoop;
  readonly #listeners = new Set<StallListener>();
  /** The immediate on a quiet loop, or the timer on a busy one. */
  #next: Timer | null = null;
  #isQuiet = true;
  /** When the loop was last measured, and how long it had waited for input by then. */
  #measuredAt = 0;
  #idleMs = 0;
  #turns = 0;
  #turnsBeganAt = 0;

  constructor(loop: WatchedLoop) {
    this.#loop = loop;
  }

  add(listener: StallListener): void {
    this.#listeners.add(listener);
    if (this.#next !== null) return;
    this.#measure(this.#loop.now());
    this.#watchTurns();
  }

  delete(listener: StallListener): void {
    if (!this.#listeners.delete(listener) || this.#listeners.size > 0) return;
    this.#next?.cancel();
    this.#next = null;
  }

  /** Reports a stall that has just ended, so that the timer which is about to run knows of it. */
  beforeTimer(dueAt: number, now: number): void {
    if (this.#next === null) return;
    const mayHaveStalled = this.#isQuiet && now - this.#measuredAt >= STALL_MS;
    const stallMs = Math.max(now - dueAt, mayHaveStalled ? this.#measure(now) : 0);
    if (stallMs >= STALL_MS) this.#report(stallMs, now);
  }

  /** @returns how long the loop has worked since it was last measured */
  #measure(now: number): number {
    const idleMs = this.#loop.idleMs();
    const busyMs = now - this.#measuredAt - (idleMs - this.#idleMs);
    this.#measuredAt = now;
    this.#idleMs = idleMs;
    return busyMs;
  }

  #report(stallMs: number, now: number): void {
    if (this.#isQuiet) this.#tickLater(now);
    for (const listener of this.#listeners) listener(now - stallMs, now);
  }

  #watchTurns(): void {
    this.#isQuiet = true;
    this.#turns = 0;
    this.#turnsBeganAt = this.#measuredAt;
    this.#next = this.#loop.afterTurn(this.#turnEnded);
  }

  readonly #turnEnded = (): void => {
    const now = this.#loop.now();
    const busyMs = this.#measure(now);
    this.#turns += 1;
    if (busyMs >= STALL_MS) this.#report(busyMs, now);
    else if (this.#turns < MAX_TURNS) this.#next = this.#loop.afterTurn(this.#turnEnded);
    else if (now - this.#turnsBeganAt < TICK_MS) this.#tickLater(now);
    else this.#watchTurns();
  };

  #tickLater(now: number): void {
    this.#isQuiet = false;
    this.#next?.cancel();
    this.#next = this.#loop.after(TICK_MS, () => this.#tick(now + TICK_MS));
  }

  #tick(dueAt: number): void {
    const now = this.#loop.now();
    if (this.#measure(now) < BUSY_SHARE * TICK_MS) this.#watchTurns();
    else this.#tickLater(now);
    if (now - dueAt >= STALL_MS) this.#report(now - dueAt, now);
  }
}

/** Anything shorter is normal jitter in a busy process. */
export const STALL_MS = 100;
const TICK_MS = 200;
/** A loop is busy once it has this many turns within a tick, and for as long as it works for this share of the time. */
const MAX_TURNS = 64;
const BUSY_SHARE = 0.1;

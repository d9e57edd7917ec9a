import type { Clock } from '../../runtime/index.ts';
import { Counts } from './counts.ts';
import { Dates, SKEW_MS } from './dates.ts';

/*
 * Windows follow each other without gaps, on the date that the members agree on (`dates.ts`).
 *
 * When this machine's date jumps forward, as after a sleep, that time has passed and its windows have ended. Every
 * other jump is the correction of a clock: the counts move along to the window that is current then.
 */

/** A window and its counts. */
export interface Window {
  number: number;
  readonly counts: Counts;
}

/** A key's round in a window. A reset on any member starts a new one. */
export function roundOf({ counts }: Window, name: string): number {
  return counts.rowsOf(name, () => true)[0]?.[1] ?? 0;
}

/** What has made the time jump: this machine's date, or the dates of the others. */
export type Jump = 'own' | 'agreed';

/** The current window, and the one before it. */
export class Windows {
  /** Whether a limiter weighs the previous window. Otherwise its counts are freed. */
  keepsPrevious = false;
  onJump: ((jump: Jump) => void) | null = null;
  readonly #clock: Clock;
  readonly #windowMs: number;
  readonly #maxKeys: number;
  readonly #dates = new Dates();
  #date: number;
  /** The date minus the monotonic time. */
  #originMs: number;
  #current: Window;
  #previous: Window | null = null;

  constructor(clock: Clock, windowMs: number, maxKeys: number) {
    this.#clock = clock;
    this.#windowMs = windowMs;
    this.#maxKeys = maxKeys;
    this.#date = this.#readDate();
    this.#originMs = this.#date - clock.now();
    this.#current = this.#newWindow(this.#numberAt(this.#date));
  }

  /** This machine's date, as of the last {@link Windows.current}. */
  get date(): number {
    return this.#date;
  }

  /** Milliseconds until the window ends, likewise. */
  get remainingMs(): number {
    return (this.#current.number + 1) * this.#windowMs - this.#time;
  }

  /** How much of the previous window lies within the last `windowMs`, likewise. */
  get previousWeight(): number {
    return Math.min(1, this.remainingMs / this.#windowMs);
  }

  /** The window before the current one if it is kept, likewise. */
  get previous(): Window | null {
    return this.#previous;
  }

  /** Reads the date, and returns the window that it is in. */
  current(): Window {
    this.#date = this.#readDate();
    const originMs = this.#date - this.#clock.now();
    const hasJumped = Math.abs(originMs - this.#originMs) > SKEW_MS;
    this.#originMs = originMs;
    if (hasJumped) {
      this.#dates.clear();
      if (this.#numberAt(this.#time) < this.#current.number) this.#moveAlong();
    }
    this.#advance(this.#numberAt(this.#time));
    if (hasJumped) this.onJump?.('own');
    return this.#current;
  }

  /** The agreed time, or the nearest one within a window. It tells a receiver which window rows belong to. */
  timeIn({ number }: Window): number {
    const start = number * this.#windowMs;
    return Math.max(0, start, Math.min(this.#time, start + this.#windowMs - 1));
  }

  /** The window of a member's rows: `ended` if it is no longer kept, `foreign` if the two disagree on the date. */
  at(time: number): Window | 'ended' | 'foreign' {
    const number = this.#numberAt(time);
    if (time <= this.#time + SKEW_MS) this.#advance(number);
    const age = this.#current.number - number;
    if (age === 0) return this.#current;
    if (age === 1 && this.keepsPrevious) return (this.#previous ??= this.#newWindow(number));
    return age === 1 || Math.abs(time - this.#time) <= SKEW_MS ? 'ended' : 'foreign';
  }

  /** Notes the date of another process. */
  hear(process: string, date: number): void {
    this.#reconsider(() => this.#dates.note(process, date - this.#date, this.#clock.now()));
  }

  forget(process: string): void {
    this.#reconsider(() => this.#dates.forget(process));
  }

  get #time(): number {
    return Math.max(0, this.#date + this.#dates.leadMs);
  }

  #reconsider(change: () => void): void {
    this.current();
    const before = this.#dates.leadMs;
    change();
    if (Math.abs(this.#dates.leadMs - before) <= SKEW_MS) return;
    this.#moveAlong();
    this.onJump?.('agreed');
  }

  #moveAlong(): void {
    this.#current.number = this.#numberAt(this.#time);
    if (this.#previous !== null) this.#previous.number = this.#current.number - 1;
  }

  #advance(number: number): void {
    if (number <= this.#current.number) return;
    const isNext = number === this.#current.number + 1;
    this.#previous = isNext && this.keepsPrevious ? this.#current : null;
    this.#current = this.#newWindow(number);
  }

  #newWindow(number: number): Window {
    return { number, counts: new Counts(this.#maxKeys) };
  }

  #readDate(): number {
    return Math.max(0, Math.floor(this.#clock.wallTime?.() ?? this.#clock.now()));
  }

  #numberAt(time: number): number {
    return Math.floor(time / this.#windowMs);
  }
}

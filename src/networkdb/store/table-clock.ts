import type { Clock } from '../../runtime/index.ts';
import { LamportClock, MAX_LAMPORT_JUMP, startOfClocks } from './clocks.ts';

/*
 * The Lamport clock of the writes to tables. It never falls behind the date, so of two writes that know nothing of each
 * other, the later one wins. That needs a unit so small that no writer can outrun it: microseconds.
 *
 * Members of 2.0 count milliseconds, and so does this clock at its start. It changes to microseconds, for good, when
 * `replication/v2/time-unit.ts` tells it to, or when it hears a time in microseconds. A time's size shows its unit:
 *
 *   0 ── milliseconds since 2020 ── 2^44 ── microseconds since 2020 ── 2^53
 *
 * So times are compared as plain numbers, and every time in microseconds beats every time in milliseconds.
 */

/** In milliseconds this is a date in 2577, and in microseconds one in July 2020. */
const FIRST_IN_MICROSECONDS = 2 ** 44;

/** Whether a table time counts microseconds. */
export function isInMicroseconds(time: number): boolean {
  return time >= FIRST_IN_MICROSECONDS;
}

/** The date of a table time, in the milliseconds of `startOfClocks()`. */
export function dateOfTime(time: number): number {
  return isInMicroseconds(time) ? Math.floor(time / 1_000) : time;
}

/** Orders the writes to tables. */
export class TableClock extends LamportClock {
  /** Called once, when the clock has changed to microseconds. */
  onMicroseconds: (() => void) | null = null;
  readonly #clock: Pick<Clock, 'wallTime'>;

  constructor(clock: Pick<Clock, 'wallTime'>) {
    super(startOfClocks(clock), 1_000 * MAX_LAMPORT_JUMP);
    this.#clock = clock;
  }

  get countsMicroseconds(): boolean {
    return isInMicroseconds(this.time);
  }

  /** Changes to microseconds, unless the date is too wrong for that. */
  countMicroseconds(): void {
    const now = 1_000 * startOfClocks(this.#clock);
    if (!this.countsMicroseconds && isInMicroseconds(now)) this.witness(now - 1);
  }

  /** A date of `startOfClocks()` in this clock's unit. */
  timeOf(date: number): number {
    return this.countsMicroseconds ? 1_000 * date : date;
  }

  override increment(): number {
    return super.increment(this.timeOf(startOfClocks(this.#clock)));
  }

  override witness(time: number): void {
    const wasInMilliseconds = !this.countsMicroseconds;
    super.witness(time);
    if (wasInMilliseconds && isInMicroseconds(this.time)) this.onMicroseconds?.();
  }
}

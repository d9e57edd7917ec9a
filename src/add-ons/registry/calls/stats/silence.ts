import type { OpenTry } from './in-flight.ts';
import type { Moment } from './service-record.ts';
import { lateMs } from './service-record.ts';
import { RUN } from './significance.ts';

/** What one instance has left unanswered. Any answer ends its silence, so a long poll among quick calls does not count. */
export class Silence {
  /** When it got the first try since its last answer. Null while it has no try. */
  #since: number | null = null;
  #tries = 0;

  /** How long it has owed an answer. */
  ms(nowMs: number): number {
    return nowMs - (this.#since ?? nowMs);
  }

  /** Whether it has answered nothing since before a try began. */
  precedes({ startedAt }: OpenTry): boolean {
    return (this.#since ?? Infinity) < startedAt;
  }

  /** Whether a try is one of several in a row that it has not answered, and an answer is long overdue. */
  covers({ startedAt }: OpenTry, now: Moment): boolean {
    const isInRun = this.#tries >= RUN && (this.#since ?? Infinity) <= startedAt;
    return isInRun && this.ms(now.ms) >= lateMs(now.usualMs);
  }

  begin(nowMs: number): void {
    this.#since ??= nowMs;
    this.#tries += 1;
  }

  answer(): void {
    this.#since = null;
    this.#tries = 0;
  }

  /** Tries that are given up together, as in a page reload, count once. So the next blame takes another try. */
  blame(): void {
    this.#tries = Math.min(RUN - 1, this.#tries);
  }

  /** Notes that its last open try has ended. */
  idle(): void {
    this.#since = null;
  }
}

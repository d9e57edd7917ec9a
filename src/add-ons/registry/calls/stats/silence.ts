import { lateMs } from '../latency.ts';
import type { OpenTry } from './in-flight.ts';
import type { Moment } from './service-record.ts';

/** Fewer tries in a row may be unanswered or fail by chance, as long polls or one user's requests do. */
export const RUN = 3;
/** An instance that has served nobody for this long may be broken, whatever its clients do. */
export const WORKS_MS = 2_000;

/** What one instance has left unanswered. Any answer ends its silence, so a long poll among quick calls does not count. */
export class Silence {
  /** When it last gave an answer that was no failure. */
  servedAt: number = -Infinity;
  /** Its faults since then. */
  faults = 0;
  /** Since when it keeps failing, or Infinity. */
  failingSince: number = Infinity;
  /** When it got the first try since its last answer. Null while it has no try. */
  #since: number | null = null;
  #tries = 0;

  /** Whether several faults have come in a row. */
  get keepsFailing(): boolean {
    return this.faults >= RUN;
  }

  /** How long it has owed an answer. */
  ms(nowMs: number): number {
    return nowMs - (this.#since ?? nowMs);
  }

  hasJustServed(nowMs: number): boolean {
    return nowMs - this.servedAt < WORKS_MS;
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

  /** Notes an answer that was no failure. */
  serve(nowMs: number): void {
    this.servedAt = nowMs;
    this.forgetFaults();
  }

  forgetFaults(): void {
    this.faults = 0;
    this.failingSince = Infinity;
  }

  /** Tries that are given up together, as in a page reload, count once. So the next blame takes another try. */
  fail(nowMs: number): void {
    this.#tries = Math.min(RUN - 1, this.#tries);
    if ((this.faults += 1) === RUN) this.failingSince = nowMs;
  }

  /** Notes that its last open try has ended. */
  idle(): void {
    this.#since = null;
  }
}

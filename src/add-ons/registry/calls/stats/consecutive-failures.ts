import { RUN } from './significance.ts';

/** An instance that has served nobody for this long may be broken, whatever its clients do. */
export const WORKS_MS = 2_000;

/** The failures that have counted against one instance since it last served a call. */
export class ConsecutiveFailures {
  count = 0;
  /** When it last gave an answer that was no failure. */
  servedAt: number = -Infinity;
  /** Since when it keeps failing, or Infinity. */
  failingSince: number = Infinity;

  /** Whether several failures have come in a row. */
  get keepsFailing(): boolean {
    return this.count >= RUN;
  }

  hasJustServed(nowMs: number): boolean {
    return nowMs - this.servedAt < WORKS_MS;
  }

  add(nowMs: number): void {
    if ((this.count += 1) === RUN) this.failingSince = nowMs;
  }

  /** @param servedAt - when it gave the answer that ends the run, if one does */
  reset(servedAt: number = this.servedAt): void {
    this.servedAt = servedAt;
    this.count = 0;
    this.failingSince = Infinity;
  }
}

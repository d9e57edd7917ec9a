import type { Moment } from './service-record.ts';

/**
 * The 4xx answers of one instance that would still be in flight if they had taken as long as a good answer. An instance
 * that answers 401 at once, as after a bad deploy, would otherwise look idle and attract calls.
 */
export class SkippedWork {
  #count = 0;
  #at = 0;

  count({ ms, usualMs }: Moment): number {
    if (this.#count === 0 || usualMs === 0) return 0;
    return this.#count * Math.exp((this.#at - ms) / usualMs);
  }

  add(now: Moment): void {
    this.#count = this.count(now) + 1;
    this.#at = now.ms;
  }
}

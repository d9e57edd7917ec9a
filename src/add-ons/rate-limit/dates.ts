/*
 * Members must agree on the date, or they would count in different windows. Each takes the median of the dates of
 * all running limiters, so one wrong clock moves nobody else, and none has an effect once it is corrected or gone.
 */

/** Dates further apart than this differ by a wrong clock, not by the delay of a message. */
export const SKEW_MS = 1_000;
/** Clocks drift, so an estimate of this age may be lowered, by at most this share of its age. */
const ESTIMATE_MS = 60_000;
const MAX_DRIFT = 0.001;

interface Estimate {
  /** How far the member's date is ahead of ours. Delays only lower a sample, so the highest is the best. */
  readonly leadMs: number;
  readonly at: number;
}

/** The dates of the other members, relative to this one's. */
export class Dates {
  /** How far the agreed date is ahead of ours. */
  leadMs = 0;
  readonly #estimates = new Map<string, Estimate>();

  /** @param now - monotonic time */
  note(process: string, sampleMs: number, now: number): void {
    const known = this.#estimates.get(process);
    if (known !== undefined && sampleMs <= known.leadMs && now - known.at < ESTIMATE_MS) return;
    const leastMs = known ? known.leadMs - Math.ceil(MAX_DRIFT * (now - known.at)) : -Infinity;
    const leadMs = Math.max(sampleMs, leastMs);
    this.#estimates.set(process, { leadMs, at: now });
    this.#agree();
  }

  forget(process: string): void {
    if (this.#estimates.delete(process)) this.#agree();
  }

  clear(): void {
    this.#estimates.clear();
    this.leadMs = 0;
  }

  /** Of the dates near the median, the latest holds, so that all members end a window at the same moment. */
  #agree(): void {
    const votes = [0, ...Array.from(this.#estimates.values(), ({ leadMs }) => leadMs)];
    const median = votes.sort((a, b) => a - b)[votes.length >> 1] as number;
    this.leadMs = votes.findLast((leadMs) => leadMs <= median + SKEW_MS) as number;
  }
}

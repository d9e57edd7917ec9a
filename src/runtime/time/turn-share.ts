/*
 * Long work yields to the event loop after a fixed step. On a busy host that alone would starve it, because every
 * step waits for whole turns of the application. So waiting earns time: work that has waited 40 ms may go on for 20.
 *
 * All work on one event loop draws on one account. With an account each, the parts would earn time by waiting for
 * each other, and the turns would grow.
 */

/** Limits long work to a third of the event loop's time, beyond its fixed steps. Times are in milliseconds. */
export class TurnShare {
  #earnedMs = 0;
  #askedAt = -Infinity;
  #endsAt = -Infinity;

  /** Notes that work goes on which yielded at `yieldedAt`. */
  resumed(yieldedAt: number, now: number): void {
    const waitedMs = now - Math.max(yieldedAt, this.#askedAt);
    this.#earnedMs = Math.max(this.#earnedMs, Math.min(waitedMs / 2, MAX_SPARE_MS));
  }

  /** Whether work may take another step. What was earned starts to run out at the first question. */
  hasSpareTime(now: number): boolean {
    this.#endsAt = Math.max(this.#endsAt, now + this.#earnedMs);
    this.#earnedMs = 0;
    this.#askedAt = now;
    return now < this.#endsAt;
  }
}

/** Far below what counts as a stall, and what a probe may take. */
const MAX_SPARE_MS = 20;

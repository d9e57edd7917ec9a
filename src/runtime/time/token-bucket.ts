import type { Clock } from './clock.ts';

/** The rate and size of a {@link TokenBucket}. */
export interface TokenRate {
  /** Tokens added per second, above 0. */
  readonly perSecond: number;
  /**
   * Maximum balance, so that idle time is not saved up.
   *
   * @defaultValue a tenth of `perSecond`
   */
  readonly burst?: number;
}

/**
 * A rate limit that allows bursts. The bucket starts full.
 *
 * To limit actions, call `tryTake` or `reserve`. To limit bytes, check `hasCredit` and then `spend`. That may
 * overdraw the balance, so an item larger than the burst still passes and is paid for afterwards.
 */
export class TokenBucket {
  readonly #clock: Clock;
  readonly #perMs: number;
  readonly #burst: number;
  #balance: number;
  #refilledAt: number;

  constructor(clock: Clock, { perSecond, burst = perSecond / 10 }: TokenRate) {
    this.#clock = clock;
    this.#perMs = perSecond / 1000;
    this.#burst = burst;
    this.#balance = burst;
    this.#refilledAt = clock.now();
  }

  /** Takes tokens. Returns false if too few are left. @param now - the clock's time, if the caller has just read it */
  tryTake(now?: number, tokens = 1): boolean {
    if (this.#refill(now) < tokens) return false;
    this.#balance -= tokens;
    return true;
  }

  /** Reserves a token. Returns the milliseconds until it is available, 0 if it already is. */
  reserve(): number {
    this.#balance = this.#refill() - 1;
    return Math.max(0, -this.#balance / this.#perMs);
  }

  /** Whether the balance is above a share of the burst, 0 to 1. */
  hasCredit(share = 0): boolean {
    return this.#refill() > share * this.#burst;
  }

  /** Milliseconds until the balance is positive; 0 if it already is. */
  msUntilCredit(): number {
    return this.hasCredit() ? 0 : Math.ceil(-this.#balance / this.#perMs) + 1;
  }

  /** Deducts tokens from the balance, which may go negative. */
  spend(tokens: number): void {
    this.#balance -= tokens;
  }

  #refill(now: number = this.#clock.now()): number {
    this.#balance = Math.min(this.#burst, this.#balance + (now - this.#refilledAt) * this.#perMs);
    this.#refilledAt = now;
    return this.#balance;
  }
}

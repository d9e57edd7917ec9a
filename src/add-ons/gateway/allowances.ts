import type { Clock } from '../../runtime/index.ts';
import { TokenBucket } from '../../runtime/index.ts';

/** What one agent may still ask. */
export interface Allowance {
  readonly rate: TokenBucket;
  /** Requests without an answer. */
  pending: number;
}

/** Request limits by agent id. They outlive connections and sessions, so reconnecting gains nothing. */
export class Allowances {
  readonly #clock: Clock;
  readonly #perSecond: number;
  readonly #byId = new Map<string, Allowance>();

  constructor(clock: Clock, perSecond: number) {
    this.#clock = clock;
    this.#perSecond = perSecond;
  }

  /** Returns the agent's allowance. Keep it only while `pending` is above 0. */
  of(id: string): Allowance {
    let allowance = this.#byId.get(id);
    if (allowance === undefined) {
      const perSecond = this.#perSecond;
      const rate = new TokenBucket(this.#clock, { perSecond, burst: perSecond });
      this.#byId.set(id, (allowance = { rate, pending: 0 }));
    }
    return allowance;
  }

  /** Whether the agent waits for an answer. */
  isWaiting(id: string): boolean {
    return (this.#byId.get(id)?.pending ?? 0) > 0;
  }

  /** Forgets the allowances that are as good as new. */
  sweep(): void {
    for (const [id, { rate, pending }] of this.#byId) {
      if (pending === 0 && rate.hasCredit(FULL)) this.#byId.delete(id);
    }
  }
}

const FULL = 0.999_999;

import type { EntropySource } from '../../codec/index.ts';
import { dateNonce, isNonceTime } from '../../codec/index.ts';
import type { Address, Clock } from '../../runtime/index.ts';

/** Called when a peer's time is at least half a minute ahead of ours. */
export type AheadObserver = (from: Address, aheadMs: number) => void;

/**
 * The shared time used to timestamp sealed messages, in milliseconds since 1970.
 *
 * It starts at this machine's wall clock and then follows the latest timestamp from any member. Clocks need
 * not agree, and a wrong clock locks no one out. Replayed traffic cannot move it, since its timestamps are old.
 */
export class RingTime {
  readonly #clock: Clock;
  readonly #onAhead: AheadObserver;
  /** Offset from the monotonic clock; null if there is no wall clock. */
  #offsetMs: number | null;

  constructor(clock: Clock, onAhead: AheadObserver) {
    this.#clock = clock;
    this.#onAhead = onAhead;
    const date = clock.wallTime?.() ?? NaN;
    this.#offsetMs = isNonceTime(date) ? date - clock.now() : null;
  }

  /** Returns null if the wall clock is missing or out of range. Nonces then carry no timestamp. */
  now(): number | null {
    return this.#offsetMs === null ? null : this.#clock.now() + this.#offsetMs;
  }

  /** Advances to a peer's timestamp if it is later. @returns whether our time was behind */
  follow(time: number, from: Address): boolean {
    const now = this.now();
    if (now === null || time <= now) return false;
    const aheadMs = time - now;
    this.#offsetMs = (this.#offsetMs ?? 0) + aheadMs;
    if (aheadMs >= TOLD_FROM_MS) this.#onAhead(from, aheadMs);
    return true;
  }

  /** Wraps an entropy source so that its nonces carry a timestamp. */
  dated(entropy: EntropySource): EntropySource {
    return {
      fill: (nonce) => {
        entropy.fill(nonce);
        const now = this.now();
        if (now !== null) dateNonce(nonce, Math.floor(now));
      },
    };
  }
}

/** The smallest clock skew that raises a warning. */
const TOLD_FROM_MS = 30_000;

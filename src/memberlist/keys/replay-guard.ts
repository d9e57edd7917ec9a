import { dateOfNonce, nonceId } from '../../codec/index.ts';
import type { Address, Clock } from '../../runtime/index.ts';
import { NonceSet } from './nonce-set.ts';
import type { RingTime } from './ring-time.ts';

/**
 * Rejects replays of sealed packets and sealed stream requests.
 *
 * Nonces from the last minute or two are kept in two sets, and the older set is dropped periodically.
 * Invariant: any forgotten nonce has a timestamp at or before `#forgottenAt`, and those are rejected.
 *
 * A replayed nonce without a timestamp is detected only while it is still remembered.
 */
export class ReplayGuard {
  readonly #clock: Clock;
  readonly #time: RingTime;
  #recent = new NonceSet();
  #older = new NonceSet();
  /** When `#recent` was created, in clock time and in ring time. */
  #begunAt: number;
  #begunTime: number;
  #forgottenAt: number;

  constructor(clock: Clock, time: RingTime) {
    this.#clock = clock;
    this.#time = time;
    this.#begunAt = clock.now();
    this.#begunTime = time.now() ?? 0;
    this.#forgottenAt = this.#begunTime - REMEMBERED_MS;
  }

  /** Checks the nonce of a decrypted message. @returns whether to accept the message */
  admits(nonce: Uint8Array, from: Address): boolean {
    if (this.#recent.size >= MAX_REMEMBERED || this.#ageMs() >= REMEMBERED_MS) this.#forget();
    const sealedAt = dateOfNonce(nonce);
    if (sealedAt !== null) {
      if (sealedAt <= this.#forgottenAt) return false;
      this.#time.follow(sealedAt, from);
    }
    const id = nonceId(nonce);
    return !this.#older.has(id) && this.#recent.add(id);
  }

  /** Advances ring time from the reply to our request. @returns whether our time was behind */
  followAnswer(nonce: Uint8Array, from: Address): boolean {
    const sealedAt = dateOfNonce(nonce);
    return sealedAt !== null && this.#time.follow(sealedAt, from);
  }

  #ageMs(): number {
    return this.#clock.now() - this.#begunAt;
  }

  /** Drops the older set. The cutoff is when that set ended, so a later jump in ring time locks no peer out. */
  #forget(): void {
    const now = this.#time.now() ?? 0;
    const wasIdle = this.#ageMs() >= 2 * REMEMBERED_MS;
    this.#forgottenAt = wasIdle ? now - REMEMBERED_MS : this.#begunTime;
    this.#older = this.#recent;
    this.#recent = new NonceSet();
    this.#begunAt = this.#clock.now();
    this.#begunTime = now;
  }
}

/** How long a nonce is remembered, at minimum. Longer than a request may take to arrive. */
const REMEMBERED_MS = 60_000;
/** Maximum nonces per set. Above this many packets a minute, nonces are forgotten sooner. */
const MAX_REMEMBERED = 65_536;

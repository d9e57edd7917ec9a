import type { RingKey } from '../../codec/index.ts';

/** The settings and callback of {@link KeyWear}. */
export interface KeyWearInit {
  /** Members that seal with the same key, this one included. */
  readonly memberCount: () => number;
  /** Called once per key as it nears its usage limit, with the estimated usage. */
  readonly onWorn: (key: RingKey, wear: KeyWearEstimate) => void;
}

/** The estimated usage of a key. */
export interface KeyWearEstimate {
  /** Messages that this member has sealed with the key since it was added. */
  readonly sealedMessages: number;
  readonly members: number;
}

/**
 * Detects when an AES-GCM key has encrypted so many messages that it should be replaced.
 *
 * Nonces are 12 random bytes, and a repeated nonce breaks the key's security. NIST SP 800-38D section 8.3
 * therefore allows 2^32 messages per key. All members share the key and send at similar rates, so the total
 * is estimated as our count times the number of members. The warning comes at half the limit: after about
 * 25 days at 1,000 packets a second across the cluster. The count resets on restart, so scheduled
 * rotation is safer than waiting for the warning.
 *
 * Secretbox uses 24-byte nonces and has no such limit.
 */
export class KeyWear {
  readonly #o: KeyWearInit;
  /** Keys already reported. */
  readonly #reported = new WeakSet<RingKey>();

  constructor(o: KeyWearInit) {
    this.#o = o;
  }

  /** Called for each sealed message, with the key's running total. */
  sealed(key: RingKey, sealedMessages: number): void {
    const members = this.#o.memberCount();
    if (sealedMessages * Math.max(1, members) < WORN_AT_MESSAGES || this.#reported.has(key)) return;
    this.#reported.add(key);
    this.#o.onWorn(key, { sealedMessages, members });
  }
}

/** The cluster-wide message count at which a key should be replaced: half of 2^32. */
const WORN_AT_MESSAGES = 2 ** 31;

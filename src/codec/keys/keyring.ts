import nacl from 'tweetnacl';

import { isBytes } from '../../runtime/bytes.ts';
import { CryptoError, withheld } from '../../runtime/errors.ts';
import { concatBytes, copyBytes, equalBytes, toHex } from '../bytes/bytes.ts';
import { readKey } from './key-input.ts';

/** A keyring entry. It keeps its identity as long as the key is in the keyring. */
export interface RingKey {
  /** The secret key. Never modify, log or expose it. */
  readonly bytes: Uint8Array;
  /** Eight hexadecimal digits that identify the key without revealing it. */
  readonly fingerprint: string;
}

/** Information about a key that is safe to display. */
export interface KeyInfo {
  /** Eight hex digits that identify the key, the same on every member. */
  readonly fingerprint: string;
  /** Whether this key encrypts outgoing traffic. */
  readonly isPrimary: boolean;
  /**
   * Packets and streams that this member has encrypted with the key since it was added. On the memberlist
   * wire, the cluster-wide total should stay below 2^32 per key. `WARN_KEY_WORN` is raised at half of that.
   */
  readonly sealedMessages: number;
}

/** Key sizes in bytes that the memberlist wire's cipher accepts. */
export const AES_KEY_LENGTHS: readonly number[] = Object.freeze([16, 24, 32]);

const FINGERPRINT_DOMAIN = new TextEncoder().encode('networkdb key fingerprint v1\0');
const FINGERPRINT_BYTES = 4;

/**
 * Returns a key's display name: the start of a hash over a domain string and the key.
 *
 * @param key - bytes, or text in a form that {@link Keyring} accepts
 * @throws CryptoError `ERR_KEY_INVALID` if the text is not a valid key on either wire
 */
export function keyFingerprint(key: Uint8Array | string): string {
  const bytes = typeof key === 'string' ? requireKey(key, AES_KEY_LENGTHS) : key;
  const digest = nacl.hash(concatBytes([FINGERPRINT_DOMAIN, bytes]));
  return toHex(digest.subarray(0, FINGERPRINT_BYTES));
}

/** Creates a keyring entry from a copy of the bytes. */
export function ringKeyOf(bytes: Uint8Array): RingKey {
  return Object.freeze({ bytes: copyBytes(bytes), fingerprint: keyFingerprint(bytes) });
}

/** Called when a key encrypts messages, with the total since the key was added. */
export type SealedObserver = (key: RingKey, sealedMessages: number) => void;

/**
 * Ordered keys. The first (primary) key encrypts, and all keys decrypt. An empty keyring disables encryption.
 *
 * Keys are rotated by adding the next key everywhere, then using it everywhere, then removing the old
 * one. A change takes effect with the next packet or stream.
 *
 * A key is bytes or text: `hex:…`, `base64:…`, or without the prefix if the encoding is unambiguous.
 */
export class Keyring {
  /** Called when the first key is added. A keyring never becomes empty again. @internal */
  onEnabled: (() => void) | null = null;
  readonly #allowedLengths: readonly number[];
  readonly #onSealed: SealedObserver | null;
  /** Messages sealed with each key since it was added. */
  readonly #sealed = new WeakMap<RingKey, number>();
  #entries: readonly RingKey[] = Object.freeze([]);
  #extra: readonly RingKey[] = [];
  #openers: { readonly of: readonly RingKey[]; readonly keys: readonly RingKey[] } | null = null;

  /**
   * @param keys - the primary key first; duplicates are ignored
   * @param allowedLengths - key sizes in bytes that the cipher accepts: 32 for secretbox
   * @param onSealed - called whenever messages are encrypted
   * @throws CryptoError `ERR_KEY_INVALID` for a key of the wrong type or size
   */
  constructor(
    keys: readonly (Uint8Array | string)[],
    allowedLengths: readonly number[],
    onSealed: SealedObserver | null = null,
  ) {
    this.#allowedLengths = [...allowedLengths];
    this.#onSealed = onSealed;
    this.install(Array.from(keys, (key) => this.#read(key)));
  }

  /** Number of keys. */
  get size(): number {
    return this.#entries.length;
  }

  /** Whether the keyring has any keys, which enables encryption. */
  get isEnabled(): boolean {
    return this.#entries.length > 0;
  }

  /**
   * The key used for encryption.
   *
   * @throws CryptoError `ERR_KEY_UNKNOWN` when the ring is empty
   */
  get primary(): RingKey {
    const first = this.#entries[0];
    if (first === undefined) throw new CryptoError('ERR_KEY_UNKNOWN', 'the keyring is empty');
    return first;
  }

  /** Returns all keys, the primary first. For the codec: the bytes are not copied. */
  entries(): readonly RingKey[] {
    return this.#entries;
  }

  /** Returns all keys that decrypt. The list stays the same object until they change. @internal */
  openers(): readonly RingKey[] {
    if (this.#openers?.of !== this.#entries) {
      const extra = this.#extra.filter(({ bytes }) => this.#find(bytes) === undefined);
      this.#openers = { of: this.#entries, keys: [...this.#entries, ...extra] };
    }
    return this.#openers.keys;
  }

  /** Sets the keys that decrypt although they are not in the ring. @internal */
  alsoOpen(keys: readonly RingKey[]): void {
    const isSame =
      keys.length === this.#extra.length && keys.every((key) => this.#extra.includes(key));
    if (isSame) return;
    this.#extra = keys;
    this.#openers = null;
  }

  /** For the codec: records that a key has encrypted messages. */
  countSealed(key: RingKey, messages = 1): void {
    const total = (this.#sealed.get(key) ?? 0) + messages;
    this.#sealed.set(key, total);
    this.#onSealed?.(key, total);
  }

  /** Lists the keys without their secrets, the primary first. */
  list(): KeyInfo[] {
    return this.#entries.map((entry, at) => ({
      fingerprint: entry.fingerprint,
      isPrimary: at === 0,
      sealedMessages: this.#sealed.get(entry) ?? 0,
    }));
  }

  /** Whether the key is in the ring. */
  has(key: Uint8Array | string): boolean {
    return this.#find(typeof key === 'string' ? this.#read(key) : key) !== undefined;
  }

  /**
   * Appends a key, unless it is already present. The first key added becomes primary.
   *
   * @throws CryptoError `ERR_KEY_INVALID` for a key of the wrong type or size
   */
  add(key: Uint8Array | string): void {
    const bytes = this.#read(key);
    if (this.has(bytes)) return;
    this.#entries = Object.freeze([...this.#entries, ringKeyOf(bytes)]);
    if (this.#entries.length === 1) this.onEnabled?.();
  }

  /**
   * Makes an installed key primary. The others keep their order.
   *
   * @throws CryptoError `ERR_KEY_UNKNOWN` if it is not installed, `ERR_KEY_INVALID` if it is invalid
   */
  use(key: Uint8Array | string): void {
    const bytes = this.#read(key);
    const entry = this.#find(bytes);
    if (entry === undefined) {
      throw new CryptoError('ERR_KEY_UNKNOWN', 'the key is not in the keyring: add it first', {
        fingerprint: keyFingerprint(bytes),
      });
    }
    this.#entries = Object.freeze([entry, ...this.#entries.filter((other) => other !== entry)]);
  }

  /**
   * Removes a key, if it is present.
   *
   * @throws CryptoError `ERR_KEY_PRIMARY` for the primary key, `ERR_KEY_INVALID` for an invalid key
   */
  remove(key: Uint8Array | string): void {
    const entry = this.#find(this.#read(key));
    if (entry === undefined) return;
    if (entry === this.#entries[0]) {
      throw new CryptoError('ERR_KEY_PRIMARY', 'cannot remove the primary key: use another first', {
        fingerprint: entry.fingerprint,
      });
    }
    this.#entries = Object.freeze(this.#entries.filter((other) => other !== entry));
  }

  /**
   * Replaces all keys: adds the new ones, switches the primary, then removes the rest. If it throws,
   * the keyring is unchanged.
   *
   * @param keys - one or more, in any order; copied
   * @param primary - one of them
   * @throws CryptoError `ERR_KEY_INVALID` for a key of the wrong type or size, `ERR_KEY_UNKNOWN` when the
   * primary key is not among them
   */
  replace(keys: readonly (Uint8Array | string)[], primary: Uint8Array | string): void {
    const given: unknown = keys;
    if (!Array.isArray(given)) throw new CryptoError('ERR_KEY_INVALID', 'keys must be an array');
    const wanted = keys.map((key) => this.#read(key));
    const first = this.#read(primary);
    if (!wanted.some((key) => equalBytes(key, first))) {
      throw new CryptoError('ERR_KEY_UNKNOWN', 'the primary key is not among the new keys', {
        fingerprint: keyFingerprint(first),
      });
    }
    const ids = new Set(wanted.map((key) => toHex(key)));
    const kept = this.#entries.map(({ bytes }) => bytes).filter((key) => ids.has(toHex(key)));
    this.install([first, ...kept, ...wanted]);
  }

  /** Makes these valid keys the ring, in this order and each once. A key that stays keeps its entry. @internal */
  install(keys: readonly Uint8Array[]): void {
    const installed = new Map(this.#entries.map((entry) => [toHex(entry.bytes), entry]));
    const distinct = new Map(keys.map((key) => [toHex(key), key]));
    this.#entries = Object.freeze(
      Array.from(distinct, ([id, key]) => installed.get(id) ?? ringKeyOf(key)),
    );
    if (installed.size === 0 && this.isEnabled) this.onEnabled?.();
  }

  #find(key: Uint8Array): RingKey | undefined {
    return this.#entries.find((entry) => equalBytes(entry.bytes, key));
  }

  #read(key: Uint8Array | string): Uint8Array {
    return requireKey(key, this.#allowedLengths);
  }
}

export function requireKey(
  key: Uint8Array | string,
  allowedLengths: readonly number[],
  read: typeof readKey = readKey,
): Uint8Array {
  const { bytes, rule } = read(key, allowedLengths);
  if (bytes !== null) return bytes;
  const text = `the key must be ${rule} (got ${String(withheld(key))})`;
  const sizeBytes = isBytes(key) ? key.length : null;
  throw new CryptoError('ERR_KEY_INVALID', text, { sizeBytes, allowedLengths });
}

import { createCipheriv } from 'node:crypto';

import nacl from 'tweetnacl';

import { plainBytes } from '../bytes/bytes.ts';
import { cutCopy } from '../bytes/slab.ts';

/*
 * One long AES-256-CTR key stream, which both sides compute natively and far ahead, so that nothing is set up for a small record.
 * A record takes the next bytes of it: first the 32 of a key for Poly1305, which makes the tag of what is sealed, then as many as
 * the record has, to be combined with them. NaCl makes its boxes in the same way, with another key stream.
 *
 * No byte of the stream is used twice, so the order of records is part of the seal.
 */

/** Bytes of a key that a record has for itself. */
export const RECORD_KEY_BYTES = 32;
/** Bytes of a tag. */
export const TAG_BYTES = 16;
/** The largest record that one can seal. */
export const MAX_SMALL_RECORD_BYTES = 1_024;

const BLOCK_BYTES = 16;
/** Combined with the key stream they give the stream itself, so much of it at a time. */
const ZEROS = new Uint8Array(4_096);

/** Poly1305, which the types of the package leave out. */
interface Authenticator {
  crypto_onetimeauth(
    ...args: [out: Uint8Array, at: number, m: Uint8Array, from: number, d: number, k: Uint8Array]
  ): number;
  crypto_verify_16(x: Uint8Array, xAt: number, y: Uint8Array, yAt: number): number;
}

const authenticator = (nacl as unknown as { readonly lowlevel: Authenticator }).lowlevel;
const expected = new Uint8Array(TAG_BYTES);

/** One end of the key stream of one direction. */
export class KeyStream {
  readonly #cipher: ReturnType<typeof createCipheriv>;
  #ready: Uint8Array = ZEROS;
  #at = ZEROS.length;

  /** @param key - of 32 bytes, for this stream alone */
  constructor(key: Uint8Array) {
    this.#cipher = createCipheriv('aes-256-ctr', key, new Uint8Array(BLOCK_BYTES));
  }

  /** Seals the record of `length` bytes that stands in `bytes` from `at` on, and puts the tag behind it. */
  seal(bytes: Uint8Array, at: number, length: number): void {
    const key = this.take(RECORD_KEY_BYTES + length);
    combine(bytes, at, length, key);
    authenticator.crypto_onetimeauth(bytes, at + length, bytes, at, length, key);
  }

  /** Decrypts the next record into a copy. @returns null if it was changed or is out of order */
  open(bytes: Uint8Array, at: number, length: number): Uint8Array | null {
    const key = this.take(RECORD_KEY_BYTES + length);
    authenticator.crypto_onetimeauth(expected, 0, bytes, at, length, key);
    if (authenticator.crypto_verify_16(expected, 0, bytes, at + length) !== 0) return null;
    const record = cutCopy(bytes, at, at + length);
    combine(record, 0, length, key);
    return record;
  }

  /** The next bytes, at most 4 KiB, as a view; what is left of a part is passed over when it is too short. */
  take(length: number): Uint8Array {
    if (this.#at + length > ZEROS.length) {
      this.#ready = plainBytes(this.#cipher.update(ZEROS));
      this.#at = 0;
    }
    this.#at += length;
    return this.#ready.subarray(this.#at - length, this.#at);
  }
}

function combine(bytes: Uint8Array, at: number, length: number, key: Uint8Array): void {
  for (let i = 0; i < length; i += 1) {
    bytes[at + i] = (bytes[at + i] as number) ^ (key[RECORD_KEY_BYTES + i] as number);
  }
}

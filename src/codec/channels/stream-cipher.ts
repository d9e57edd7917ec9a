import { createCipheriv } from 'node:crypto';

import { plainBytes, slabCopy } from '../bytes/bytes.ts';
import { lowlevel } from '../protobuf-wire/secretbox.ts';

/*
 * Both sides precompute one long AES-256-CTR key stream, so a small record needs no cipher setup. Each
 * record consumes 32 bytes as a Poly1305 key, which authenticates the ciphertext, and is XORed with the
 * bytes that follow. NaCl's secretbox uses the same construction with a different key stream.
 *
 * No key stream byte is used twice, so reordered records fail authentication.
 */

/** Size of a record's one-time key. */
export const RECORD_KEY_BYTES = 32;
/** Bytes of a tag. */
export const TAG_BYTES = 16;
/** The largest record that is encrypted directly with the key stream. */
export const MAX_SMALL_RECORD_BYTES = 1_024;

const BLOCK_BYTES = 16;
/** Encrypting zeros yields the next chunk of the key stream. */
const ZEROS = new Uint8Array(4_096);

const expected = new Uint8Array(TAG_BYTES);

/** One end of the key stream of one direction. */
export class KeyStream {
  readonly #cipher: ReturnType<typeof createCipheriv>;
  #chunk: Uint8Array = ZEROS;
  #at = ZEROS.length;

  /** @param key - 32 bytes, used only for this stream */
  constructor(key: Uint8Array) {
    this.#cipher = createCipheriv('aes-256-ctr', key, new Uint8Array(BLOCK_BYTES));
  }

  /** Encrypts a range in place and writes the tag after it. */
  seal(bytes: Uint8Array, at: number, length: number): void {
    const key = this.take(RECORD_KEY_BYTES + length);
    xor(bytes, at, length, key);
    lowlevel.crypto_onetimeauth(bytes, at + length, bytes, at, length, key);
  }

  /** Decrypts the next record into a copy. @returns null if it was changed or is out of order */
  open(bytes: Uint8Array, at: number, length: number): Uint8Array | null {
    const key = this.take(RECORD_KEY_BYTES + length);
    lowlevel.crypto_onetimeauth(expected, 0, bytes, at, length, key);
    if (lowlevel.crypto_verify_16(expected, 0, bytes, at + length) !== 0) return null;
    const record = slabCopy(bytes, at, at + length);
    xor(record, 0, length, key);
    return record;
  }

  /** Returns a view of the next bytes, at most 4 KiB. Skips the rest of a chunk that is too short. */
  take(length: number): Uint8Array {
    if (this.#at + length > ZEROS.length) {
      this.#chunk = plainBytes(this.#cipher.update(ZEROS));
      this.#at = 0;
    }
    this.#at += length;
    return this.#chunk.subarray(this.#at - length, this.#at);
  }
}

function xor(bytes: Uint8Array, at: number, length: number, key: Uint8Array): void {
  for (let i = 0; i < length; i += 1) {
    bytes[at + i] = (bytes[at + i] as number) ^ (key[RECORD_KEY_BYTES + i] as number);
  }
}

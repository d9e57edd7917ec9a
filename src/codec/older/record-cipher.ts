import { createCipheriv } from 'node:crypto';

import { concatBytes, NO_BYTES, plainBytes } from '../bytes/bytes.ts';
import { slabCopy } from '../bytes/slab.ts';
import { decryptFrom, encryptInto, TAG_BYTES } from '../ciphers/aes-gcm.ts';
import { lowlevel } from '../ciphers/secretbox.ts';

/*
 * The record cipher of release 0.2, used only with its members and tools.
 *
 * Each record takes 32 bytes of an AES-256-CTR key stream as its key. Above 1 KiB, that is a key for
 * AES-256-GCM. A small record is XORed with the bytes after the key, and Poly1305 authenticates the result.
 * The end of a chunk of the key stream is skipped, so a record that is left out there can go unnoticed.
 */

const KEY_BYTES = 32;
const MAX_SMALL_BYTES = 1_024;
/** Encrypting zeros yields the next chunk of the key stream. */
const ZEROS = new Uint8Array(4_096);
const expectedTag = new Uint8Array(TAG_BYTES);
/** A fixed nonce is safe because each key encrypts only one record. */
const NONCE = new Uint8Array(12);

/** Encrypts or decrypts the records of one direction, in order. */
export class OlderRecordCipher {
  readonly #stream: KeyStream;

  constructor(key: Uint8Array) {
    this.#stream = new KeyStream(key);
  }

  seal(out: Uint8Array, at: number, parts: readonly Uint8Array[]): void {
    const length = out.length - at - TAG_BYTES;
    const key = this.#stream.next(length);
    if (length > MAX_SMALL_BYTES) {
      return encryptInto(out, at, parts, { key, nonce: NONCE, bound: NO_BYTES });
    }
    out.set(parts.length === 1 ? (parts[0] as Uint8Array) : concatBytes(parts), at);
    xor(out, at, length, key);
    lowlevel.crypto_onetimeauth(out, at + length, out, at, length, key);
  }

  open(sealed: Uint8Array): Uint8Array | null {
    const length = sealed.length - TAG_BYTES;
    const key = this.#stream.next(length);
    if (length > MAX_SMALL_BYTES) {
      return decryptFrom(sealed, 0, { key, nonce: NONCE, bound: NO_BYTES });
    }
    lowlevel.crypto_onetimeauth(expectedTag, 0, sealed, 0, length, key);
    if (lowlevel.crypto_verify_16(expectedTag, 0, sealed, length) !== 0) return null;
    const record = slabCopy(sealed, 0, length);
    xor(record, 0, length, key);
    return record;
  }
}

class KeyStream {
  readonly #cipher: ReturnType<typeof createCipheriv>;
  #chunk: Uint8Array = ZEROS;
  #at = ZEROS.length;

  constructor(key: Uint8Array) {
    this.#cipher = createCipheriv('aes-256-ctr', key, new Uint8Array(16));
  }

  /** Returns a view of the bytes for the next record. Skips the rest of a chunk that is too short. */
  next(recordBytes: number): Uint8Array {
    const length = KEY_BYTES + (recordBytes > MAX_SMALL_BYTES ? 0 : recordBytes);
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
    bytes[at + i] = (bytes[at + i] as number) ^ (key[KEY_BYTES + i] as number);
  }
}

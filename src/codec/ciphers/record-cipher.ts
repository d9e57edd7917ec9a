import { createCipheriv, createHash } from 'node:crypto';

import { CryptoError } from '../../runtime/errors.ts';
import { ByteQueue } from '../bytes/byte-queue.ts';
import {
  concatBytes,
  NO_BYTES,
  plainBytes,
  readUint32,
  totalBytes,
  writeUint32,
} from '../bytes/bytes.ts';
import { slabAlloc, slabCopy } from '../bytes/slab.ts';
import { encodeText } from '../bytes/text.ts';
import { requireWithin } from '../errors.ts';
import { decryptFrom, encryptInto, TAG_BYTES } from './aes-gcm.ts';
import { lowlevel } from './secretbox.ts';

/*
 * After its handshake, a persistent stream carries records in each direction:
 *
 *   length (4 bytes, big-endian) | sealed record | tag (16)
 *
 * Each side sends a secret in the handshake, which the cluster key encrypts. Each direction has its own
 * AES-256-CTR key stream, with the key
 *
 *   SHA-256(domain | 00 | secret of the dialler | secret of the acceptor)
 *
 * The acceptor's secret is always fresh, so a recorded stream cannot be replayed. No byte of the key
 * stream is used twice, so reordered records fail authentication.
 *
 * Each record takes 32 bytes of the key stream as its key. Above 1 KiB, that is a key for AES-256-GCM,
 * which costs ten times as much to set up. A small record is XORed with
 * the bytes after the key, and Poly1305 authenticates the result, as in NaCl's secretbox.
 */

/** Size of each side's random secret. */
export const STANDING_SECRET_BYTES = 32;
/** Maximum record size: 64 KiB plus a header. */
export const MAX_RECORD_BYTES = 69_632;

const LENGTH_BYTES = 4;
const KEY_BYTES = 32;
const MAX_SMALL_BYTES = 1_024;
/** Encrypting zeros yields the next chunk of the key stream. */
const ZEROS = new Uint8Array(4_096);
const expectedTag = new Uint8Array(TAG_BYTES);
/** A fixed nonce is safe because each key encrypts only one record. */
const NONCE = new Uint8Array(12);

/** The keys of both directions. */
export interface StandingKeys {
  readonly ofDialler: Uint8Array;
  readonly ofAcceptor: Uint8Array;
}

/** Derives the keys from the secrets of both sides. */
export function standingKeys(dialler: Uint8Array, acceptor: Uint8Array): StandingKeys {
  const derive = (domain: string): Uint8Array => {
    const hash = createHash('sha256').update(encodeText(domain)).update(Uint8Array.of(0));
    return plainBytes(hash.update(dialler).update(acceptor).digest());
  };
  return {
    ofDialler: derive('networkdb standing stream, dialler v1'),
    ofAcceptor: derive('networkdb standing stream, acceptor v1'),
  };
}

/** Seals the records of one direction, in order. */
export class RecordSealer {
  readonly #stream: KeyStream;

  constructor(key: Uint8Array) {
    this.#stream = new KeyStream(key);
  }

  /**
   * @param parts - the parts of one record, in order; the caller may reuse them immediately
   * @throws CodecError `ERR_CODEC_LIMIT`
   */
  seal(parts: readonly Uint8Array[]): Uint8Array {
    const length = totalBytes(parts);
    requireWithin('stream record', length, MAX_RECORD_BYTES);
    const out = slabAlloc(LENGTH_BYTES + length + TAG_BYTES);
    writeUint32(out, 0, length);
    const key = this.#stream.next(length);
    if (length > MAX_SMALL_BYTES) {
      encryptInto(out, LENGTH_BYTES, parts, { key, nonce: NONCE, bound: NO_BYTES });
      return out;
    }
    out.set(parts.length === 1 ? (parts[0] as Uint8Array) : concatBytes(parts), LENGTH_BYTES);
    xor(out, LENGTH_BYTES, length, key);
    lowlevel.crypto_onetimeauth(out, LENGTH_BYTES + length, out, LENGTH_BYTES, length, key);
    return out;
  }
}

/** Opens the records of one direction, in order. It holds one unfinished record at most. */
export class RecordOpener {
  readonly #stream: KeyStream;
  readonly #queue = new ByteQueue();

  constructor(key: Uint8Array) {
    this.#stream = new KeyStream(key);
  }

  /**
   * Takes the next bytes of the stream.
   *
   * @returns the completed records; small ones share a 4 KiB buffer
   * @throws CodecError `ERR_CODEC_LIMIT`, CryptoError `ERR_KEY_MISMATCH`; the stream is unusable afterwards
   */
  push(bytes: Uint8Array): Uint8Array[] {
    const queue = this.#queue;
    const records: Uint8Array[] = [];
    if (queue.length > 0) {
      queue.push(bytes);
      queue.take(this.#openComplete(queue.peek(), records));
    } else {
      const end = this.#openComplete(bytes, records);
      if (end < bytes.length) queue.push(bytes.subarray(end));
    }
    return records;
  }

  /** Appends the complete records in `bytes` to `records`. @returns the offset after the last one */
  #openComplete(bytes: Uint8Array, records: Uint8Array[]): number {
    let at = 0;
    while (at + LENGTH_BYTES <= bytes.length) {
      const length = readUint32(bytes, at);
      requireWithin('stream record', length, MAX_RECORD_BYTES);
      const start = at + LENGTH_BYTES;
      const end = start + length + TAG_BYTES;
      if (end > bytes.length) break;
      const record = this.#open(bytes, start, length);
      if (record === null)
        throw new CryptoError('ERR_KEY_MISMATCH', 'cannot decrypt a stream record');
      records.push(record);
      at = end;
    }
    return at;
  }

  #open(bytes: Uint8Array, at: number, length: number): Uint8Array | null {
    const key = this.#stream.next(length);
    if (length > MAX_SMALL_BYTES) {
      const sealed = bytes.subarray(at, at + length + TAG_BYTES);
      return decryptFrom(sealed, 0, { key, nonce: NONCE, bound: NO_BYTES });
    }
    lowlevel.crypto_onetimeauth(expectedTag, 0, bytes, at, length, key);
    if (lowlevel.crypto_verify_16(expectedTag, 0, bytes, at + length) !== 0) return null;
    const record = slabCopy(bytes, at, at + length);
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

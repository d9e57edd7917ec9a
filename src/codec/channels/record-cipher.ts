import { createCipheriv, createDecipheriv, createHash } from 'node:crypto';

import { CryptoError } from '../../runtime/errors.ts';
import { ByteQueue } from '../bytes/byte-queue.ts';
import { plainBytes, readUint32, slabAlloc, writeUint32 } from '../bytes/bytes.ts';
import { encodeText } from '../bytes/text.ts';
import { requireWithin } from '../errors.ts';
import { KeyStream, MAX_SMALL_RECORD_BYTES, RECORD_KEY_BYTES, TAG_BYTES } from './stream-cipher.ts';

/*
 * After its handshake, a persistent stream carries records in each direction:
 *
 *   length (4 bytes, big-endian) | sealed record | tag (16)
 *
 * Each side sends a secret in the handshake, which the cluster key encrypts. Each direction has its own
 * key stream (`stream-cipher.ts`), with the key
 *
 *   SHA-256(domain | 00 | secret of the dialler | secret of the acceptor)
 *
 * The acceptor's secret is always fresh, so a recorded stream cannot be replayed. Records up to 1 KiB are
 * encrypted with the key stream itself. Each larger one takes a key from it for AES-256-GCM, which costs
 * ten times as much to set up.
 */

/** Size of each side's random secret. */
export const STANDING_SECRET_BYTES = 32;
/** Maximum record size: 64 KiB plus a header. */
export const MAX_RECORD_BYTES = 69_632;

const LENGTH_BYTES = 4;
const CIPHER = 'aes-256-gcm';
const OPTIONS = { authTagLength: TAG_BYTES };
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
    let length = 0;
    for (const part of parts) length += part.length;
    requireWithin('stream record', length, MAX_RECORD_BYTES);
    const out = slabAlloc(LENGTH_BYTES + length + TAG_BYTES);
    writeUint32(out, 0, length);
    const key = length > MAX_SMALL_RECORD_BYTES ? this.#stream.take(RECORD_KEY_BYTES) : null;
    const cipher = key === null ? null : createCipheriv(CIPHER, key, NONCE, OPTIONS);
    let at = LENGTH_BYTES;
    for (const part of parts) {
      out.set(cipher?.update(part) ?? part, at);
      at += part.length;
    }
    if (cipher === null) this.#stream.seal(out, LENGTH_BYTES, length);
    else {
      cipher.final();
      out.set(cipher.getAuthTag(), at);
    }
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
      const record =
        length <= MAX_SMALL_RECORD_BYTES
          ? this.#stream.open(bytes, start, length)
          : this.#openLarge(bytes.subarray(start, end), length);
      if (record === null) throw decryptionError();
      records.push(record);
      at = end;
    }
    return at;
  }

  #openLarge(sealed: Uint8Array, length: number): Uint8Array {
    const decipher = createDecipheriv(CIPHER, this.#stream.take(RECORD_KEY_BYTES), NONCE, OPTIONS);
    decipher.setAuthTag(sealed.subarray(length));
    const record = plainBytes(decipher.update(sealed.subarray(0, length)));
    try {
      decipher.final();
    } catch (cause) {
      throw decryptionError(cause);
    }
    return record;
  }
}

function decryptionError(cause?: unknown): CryptoError {
  return new CryptoError('ERR_KEY_MISMATCH', 'cannot decrypt a stream record', { cause });
}

import { CryptoError } from '../../runtime/errors.ts';
import type { Parser } from '../bytes/byte-queue.ts';
import { ByteQueue } from '../bytes/byte-queue.ts';
import { concatBytes, totalBytes } from '../bytes/bytes.ts';
import { slabAlloc } from '../bytes/slab.ts';
import { TAG_BYTES } from '../ciphers/aes-gcm.ts';
import { malformedError, requireWithin } from '../errors.ts';
import type { CipherState } from './cipher-state.ts';
import { MAX_RECORDS_PER_KEY } from './cipher-state.ts';

/*
 * After its handshake, a stream carries records in each direction. A record is one Noise transport message:
 *
 *   length of the rest (2 bytes, big-endian) | ciphertext | tag (16)
 *
 * Noise allows 65,535 bytes in a message. A message of that size is continued by the next one, which may be empty.
 */

/** Maximum record size: 64 KiB plus a header. */
export const MAX_RECORD_BYTES = 69_632;
/** The length in front of each Noise message. */
export const LENGTH_BYTES = 2;
/** The plaintext in a message of the largest size. */
const FULL_BYTES = 65_535 - TAG_BYTES;

/** May offer the array for a sealed record. */
export interface RecordMemory {
  bufferFor?(sizeBytes: number): Uint8Array | null;
}

/** Both directions of a stream that stays open. */
export interface Records {
  readonly sealer: Pick<RecordSealer, 'isSpent' | 'seal'>;
  readonly opener: Pick<RecordOpener, 'isMidRecord' | 'push'>;
}

/** Seals the records of one direction, in order. */
export class RecordSealer {
  readonly #cipher: CipherState;

  constructor(cipher: CipherState) {
    this.#cipher = cipher;
  }

  /** Whether the key may not seal another record of two messages. */
  get isSpent(): boolean {
    return this.#cipher.count + 2 > MAX_RECORDS_PER_KEY;
  }

  /**
   * @param parts - the parts of one record, in order; the caller may reuse them immediately
   * @throws CodecError `ERR_CODEC_LIMIT`
   */
  seal(parts: readonly Uint8Array[], memory?: RecordMemory): Uint8Array {
    const length = totalBytes(parts);
    requireWithin('stream record', length, MAX_RECORD_BYTES);
    const sizeBytes = length + (length < FULL_BYTES ? 1 : 2) * (LENGTH_BYTES + TAG_BYTES);
    const out = memory?.bufferFor?.(sizeBytes) ?? slabAlloc(sizeBytes);
    if (length < FULL_BYTES) this.#sealMessage(out, 0, parts, length);
    else {
      const whole = parts.length === 1 ? (parts[0] as Uint8Array) : concatBytes(parts);
      const end = this.#sealMessage(out, 0, [whole.subarray(0, FULL_BYTES)], FULL_BYTES);
      this.#sealMessage(out, end, [whole.subarray(FULL_BYTES)], length - FULL_BYTES);
    }
    return out;
  }

  /** @returns the offset after the message */
  #sealMessage(out: Uint8Array, at: number, parts: readonly Uint8Array[], length: number): number {
    writeLength(out, at, length + TAG_BYTES);
    this.#cipher.seal(out, at + LENGTH_BYTES, parts);
    return at + LENGTH_BYTES + length + TAG_BYTES;
  }
}

/**
 * Opens the records of one direction, in order. It holds one unfinished record at most. Both ways to read throw
 * CodecError or CryptoError `ERR_KEY_MISMATCH`, after which the stream is unusable.
 */
export class RecordOpener {
  readonly #cipher: CipherState;
  readonly #queue = new ByteQueue();
  /** The first message of a record that is continued. */
  #begun: Uint8Array | null = null;

  constructor(cipher: CipherState) {
    this.#cipher = cipher;
  }

  /** Whether a part of the next record has arrived. */
  get isMidRecord(): boolean {
    return this.#queue.length > 0 || this.#begun !== null;
  }

  /** Reads one record from a parser's input. */
  *read(queue: ByteQueue): Parser<Uint8Array> {
    for (;;) {
      const length = readLength(yield* queue.read(LENGTH_BYTES), 0);
      const record = this.#open(yield* queue.read(length));
      if (record !== null) return record;
    }
  }

  /** Takes the next bytes of the stream. @returns the completed records */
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

  /** Appends the complete records in `bytes` to `records`. @returns the offset after the last whole message */
  #openComplete(bytes: Uint8Array, records: Uint8Array[]): number {
    let at = 0;
    while (at + LENGTH_BYTES <= bytes.length) {
      const end = at + LENGTH_BYTES + readLength(bytes, at);
      if (end > bytes.length) break;
      const record = this.#open(bytes.subarray(at + LENGTH_BYTES, end));
      if (record !== null) records.push(record);
      at = end;
    }
    return at;
  }

  /** @returns the record, or null if the next message continues it */
  #open(message: Uint8Array): Uint8Array | null {
    if (message.length < TAG_BYTES) throw malformedError('a stream record is too short');
    const plaintext = this.#cipher.open(message);
    if (plaintext === null)
      throw new CryptoError('ERR_KEY_MISMATCH', 'a stream record is corrupt or out of order');
    const begun = this.#begun;
    if (begun === null) {
      if (plaintext.length < FULL_BYTES) return plaintext;
      this.#begun = plaintext;
      return null;
    }
    requireWithin('stream record', begun.length + plaintext.length, MAX_RECORD_BYTES);
    this.#begun = null;
    return concatBytes([begun, plaintext]);
  }
}

export function readLength(bytes: Uint8Array, at: number): number {
  return ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
}

export function writeLength(out: Uint8Array, at: number, length: number): void {
  out[at] = length >>> 8;
  out[at + 1] = length;
}

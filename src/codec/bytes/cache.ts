import type { MemberFields } from '../field-checks.ts';
import { copyBytes, readInt32 } from './bytes.ts';
import { decodeText } from './text.ts';

/*
 * Names and member records recur in nearly every message. Caching them saves decoding, and
 * lets thousands of stored messages share one copy. Every push/pull carries all member records, and each
 * claim arrives a dozen times. Equal bytes decode to the same object and equal fields are shared, so
 * upper layers can compare stored and received state by reference.
 *
 * Invariant: cached values are never modified. Key size and entry count are bounded whatever peers send.
 */

/** Longer byte keys are not cached. */
export const MAX_CACHED_BYTES = 256;
const MAX_ENTRIES = 16_384;

/** The key that was hashed last: its length, then its bytes in words, which compare four times as fast. */
const words = new Int32Array(2 + MAX_CACHED_BYTES / 4);

interface Entry<T> {
  readonly key: Int32Array;
  readonly value: T;
}

/** Recently decoded values, keyed by their bytes. */
export class DecodeCache<T> {
  readonly #generationSize: number;
  // Two generations approximate LRU order, which would cost a write per lookup.
  #young = new Map<number, Entry<T>>();
  #old = new Map<number, Entry<T>>();

  constructor(maxEntries: number = MAX_ENTRIES) {
    this.#generationSize = maxEntries / 2;
  }

  get size(): number {
    return this.#young.size + this.#old.size;
  }

  /** Returns the value of a range, which must be in bounds. Calls `decode` on a miss; its errors propagate. */
  read(
    bytes: Uint8Array,
    decode: (bytes: Uint8Array) => T,
    start = 0,
    end: number = bytes.length,
  ): T {
    if (end - start > MAX_CACHED_BYTES) return decode(bytes.subarray(start, end));
    const hash = hashOf(bytes, start, end);
    const young = this.#young.get(hash);
    if (young !== undefined && isLastHashed(young.key)) return young.value;
    return this.#load(hash, bytes.subarray(start, end), decode);
  }

  #load(hash: number, bytes: Uint8Array, decode: (bytes: Uint8Array) => T): T {
    const old = this.#old.get(hash);
    const isCached = old !== undefined && isLastHashed(old.key);
    // Copy the key first, because `decode` may use another cache.
    const key = isCached ? old.key : words.slice(0, 2 + (bytes.length >> 2));
    const entry = isCached ? old : { key, value: decode(bytes) };
    if (isCached) this.#old.delete(hash);
    this.#young.set(hash, entry);
    if (this.#young.size >= this.#generationSize) {
      this.#old = this.#young;
      this.#young = new Map();
    }
    return entry.value;
  }
}

const names = new DecodeCache<string>();
const fields = new DecodeCache<Uint8Array>();

/** Decodes a range as an interned string. @throws CodecError for invalid UTF-8 */
export function decodeName(bytes: Uint8Array, start: number, end: number): string {
  return names.read(bytes, decodeText, start, end);
}

/** Returns an interned copy of the bytes. Neither array may be modified. */
export function sharedBytes(bytes: Uint8Array): Uint8Array {
  return fields.read(bytes, copyBytes);
}

/** Wraps a decoder of member records with a cache. The records are frozen. */
export function cachedDecoder<M extends MemberFields | null>(
  decode: (bytes: Uint8Array) => M,
): (bytes: Uint8Array) => M {
  const records = new DecodeCache<M>();
  const decodeShared = (bytes: Uint8Array): M => {
    const record = decode(bytes);
    if (record === null) return record;
    // No spread: V8 would give each object its own shape, which slows down every reader.
    Object.assign(record, {
      address: sharedBytes(record.address),
      metadata: sharedBytes(record.metadata),
      versions: sharedBytes(record.versions),
      startId: sharedBytes(record.startId),
    });
    return Object.freeze(record);
  };
  return (bytes) => records.read(bytes, decodeShared);
}

/**
 * Wraps an encoder of member records, so that it remembers the last record at each address.
 *
 * @param isSame - compares the fields beyond {@link MemberFields}
 */
export function cachedEncoder<M extends MemberFields>(
  encode: (record: M) => Uint8Array,
  isSame: (a: M, b: M) => boolean,
): (record: M) => Uint8Array {
  const written = new WeakMap<Uint8Array, { readonly of: M; readonly bytes: Uint8Array }>();
  return (record) => {
    const last = written.get(record.address);
    if (last && isSame(last.of, record) && isSameMember(last.of, record)) return last.bytes;
    const fresh = encode(record);
    if (fresh.length > MAX_CACHED_BYTES) return fresh;
    // Copy, because the entry lives as long as the member and must not keep a slab alive.
    const bytes = copyBytes(fresh);
    written.set(record.address, { of: record, bytes });
    return bytes;
  };
}

/** Whether two records describe the same member state, comparing arrays by reference. */
function isSameMember(a: MemberFields, b: MemberFields): boolean {
  return (
    a.incarnation === b.incarnation &&
    a.metadata === b.metadata &&
    a.startId === b.startId &&
    a.versions === b.versions &&
    a.port === b.port
  );
}

/** A multiplicative hash, cut to 30 bits to fit a V8 small integer. It leaves the key in {@link words}. */
export function hashOf(bytes: Uint8Array, start = 0, end: number = bytes.length): number {
  let hash = Math.imul(end - start, 0x85ebca6b);
  let at = start;
  let count = 1;
  words[0] = end - start;
  for (; at + 4 <= end; at += 4, count += 1) {
    const word = readInt32(bytes, at);
    words[count] = word;
    hash = Math.imul(hash ^ word, 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  let rest = 0;
  for (; at < end; at += 1) rest = (rest << 8) | (bytes[at] as number);
  words[count] = rest;
  hash = Math.imul(hash ^ rest, 0x9e3779b1);
  return (hash ^ (hash >>> 16)) & 0x3fffffff;
}

function isLastHashed(key: Int32Array): boolean {
  for (let i = 0; i < key.length; i += 1) if (key[i] !== words[i]) return false;
  return true;
}

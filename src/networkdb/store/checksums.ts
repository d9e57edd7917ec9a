import type { KeptBytes, Keyspace } from '../../codec/index.ts';
import { MAX_TEXT_BYTES, textAt, writeUint32 } from '../../codec/index.ts';
import { utf8 } from '../../runtime/index.ts';

/*
 * A set's checksum is the sum of its entries' hashes, in two halves modulo 2^32. Members with equal checksums
 * hold the same entries. Unequal checksums do not show which is right. Addition is used because duplicates would
 * cancel under XOR. The hash is unkeyed: forged collisions evade comparisons, but gossip still spreads them.
 */

/** A checksum or an entry's hash, as two halves that are each an int32. */
export interface Checksum {
  hashA: number;
  hashB: number;
}

/** Adds one checksum to another, or subtracts it. */
export function addChecksum(
  to: Checksum,
  { hashA, hashB }: Readonly<Checksum>,
  sign: 1 | -1 = 1,
): void {
  to.hashA = (to.hashA + sign * hashA) | 0;
  to.hashB = (to.hashB + sign * hashB) | 0;
}

/** The checksum of the empty set. */
export function emptyChecksum(): Checksum {
  return { hashA: 0, hashB: 0 };
}

/** Encodes a checksum in 8 bytes. */
export function encodeChecksum({ hashA, hashB }: Readonly<Checksum>): Uint8Array {
  const bytes = new Uint8Array(8);
  writeUint32(bytes, 0, hashA);
  writeUint32(bytes, 4, hashB);
  return bytes;
}

export function isSameChecksum(one: Readonly<Checksum>, other: Readonly<Checksum>): boolean {
  return one.hashA === other.hashA && one.hashB === other.hashB;
}

/** The fields that are hashed along with the value. */
export interface Hashed {
  /**
   * The keyspace is hashed because a probe's ack carries one total for all networks. Otherwise the same entry would add
   * the same amount in any of them.
   */
  readonly keyspace: Keyspace;
  readonly owner: string;
  readonly table: string;
  readonly key: string;
  readonly time: number;
  readonly isDeleted: boolean;
}

/** Hash state, shared because only one hash is computed at a time. */
let left = 0;
let right = 0;

/**
 * Returns the hash state after the keyspace and the owner. All of an owner's entries in a keyspace start from this
 * state, so it is computed only once.
 */
export function hashStartOf({ keyspace, owner }: Pick<Hashed, 'keyspace' | 'owner'>): Checksum {
  mixText(keyspace, 0x2545_f491, 0x2722_0a95);
  mixText(owner, left, right);
  return { hashA: left, hashB: right };
}

/** Hashes an entry. A tombstone's value is ignored. */
export function hashOf(
  entry: Hashed,
  value: KeptBytes,
  start: Checksum = hashStartOf(entry),
): Checksum {
  mixText(entry.table, start.hashA, start.hashB);
  const a = left;
  const b = right;
  // The key is hashed as UTF-8. Most are ASCII, and need no encoding.
  if (!mixText(entry.key, a, b)) mixText(String.fromCharCode(...utf8(entry.key)), a, b);
  mix(entry.time | 0);
  mix((entry.time / 0x1_0000_0000) | 0);
  mix(entry.isDeleted ? 1 : 2);
  if (!entry.isDeleted) mixValue(value);
  const hashA = Math.imul(left ^ (right >>> 16), 0x7feb_352d);
  return { hashA, hashB: Math.imul(right ^ (hashA >>> 15), 0x846c_a68b) };
}

const LEFT_FACTOR = 0x9e37_79b1;
const RIGHT_FACTOR = 0x85eb_ca77;

function mix(value: number, fromLeft = left, fromRight = right): void {
  const a = Math.imul(fromLeft ^ value, LEFT_FACTOR);
  const b = Math.imul(fromRight ^ value, RIGHT_FACTOR);
  left = a ^ (a >>> 15);
  right = b ^ (b >>> 13);
}

// The loops below repeat the steps of `mix` on local variables instead of calling it. On a node that writes rarely, V8
// has not optimised them, and one call per byte would make up a fifth of all calls in a write.
/** @returns whether the text is ASCII */
function mixText(text: string, fromLeft: number, fromRight: number): boolean {
  let allBits = 0;
  let a = fromLeft | 0;
  let b = fromRight | 0;
  for (let i = 0; i < text.length; i += 1) {
    const unit = text.charCodeAt(i);
    allBits |= unit;
    a = Math.imul(a ^ unit, LEFT_FACTOR);
    b = Math.imul(b ^ unit, RIGHT_FACTOR);
    a ^= a >>> 15;
    b ^= b >>> 13;
  }
  mix(-1 - text.length, a, b);
  return allBits < 0x80;
}

function mixValue(bytes: KeptBytes): void {
  if (typeof bytes === 'string') return void mixText(bytes, left, right);
  const end = bytes.length;
  if (end <= MAX_TEXT_BYTES) return mixValue(textAt(bytes, 0, end));
  // A long value is never stored as text, so it can be hashed four bytes at a time.
  const view = new DataView(bytes.buffer, bytes.byteOffset, end);
  let at = 0;
  let a = left | 0;
  let b = right | 0;
  for (; at + 4 <= end; at += 4) {
    const word = view.getInt32(at, true);
    a = Math.imul(a ^ word, LEFT_FACTOR);
    b = Math.imul(b ^ word, RIGHT_FACTOR);
    a ^= a >>> 15;
    b ^= b >>> 13;
  }
  mixText(textAt(bytes, at, end), a, b);
}

import type { PushPullNode } from '../../codec/index.ts';
import { MAX_RECORD_BUCKETS, RECORD_SUM_BYTES } from '../../codec/index.ts';
import { isMember } from '../members/member.ts';

/*
 * Checksums of member records. A record's name selects its bucket, and a bucket's checksum adds up the 64-bit hashes
 * of its records. The hash is part of the protocol: see docs/internals/protocol.md.
 *
 * Dead and left records count as absent. Nodes reap them at different times, and merging one changes
 * nothing unless the receiver still lists the member, in which case the checksums differ anyway.
 *
 * The hash is not cryptographic. A peer that could forge a collision could also forge the records.
 */

/** The checksums of a set of records, by bucket. */
export class RecordChecksums {
  /** Two 32-bit halves per bucket, which wrap independently. */
  readonly #halves: Int32Array;

  /** @param bucketCount - a power of two */
  constructor(bucketCount: number) {
    this.#halves = new Int32Array(2 * bucketCount);
  }

  /** Adds a record, or with a sign of -1 removes it. */
  add(node: PushPullNode, sign: 1 | -1 = 1): void {
    if (!isMember(node)) return;
    const halves = this.#halves;
    // This also starts the hash with the name.
    const at = 2 * bucketOf(node.name, halves.length / 2);
    mix(node.incarnation);
    mix(node.state === 'alive' ? 0 : 1);
    mix(node.port);
    mixBytes(node.address);
    mixBytes(node.metadata);
    mixBytes(node.versions);
    mixBytes(node.startId);
    halves[at] = (halves[at] as number) + sign * (hash[0] as number);
    halves[at + 1] = (halves[at + 1] as number) + sign * (hash[1] as number);
  }

  /** Encodes the checksums. @param bucketCount - a power of two, at most the constructor's */
  encode(bucketCount: number): Uint8Array {
    const bytes = new Uint8Array(bucketCount * RECORD_SUM_BYTES);
    const view = new DataView(bytes.buffer);
    this.#halves.forEach((half, index) => {
      const at = (4 * index) % bytes.length;
      view.setInt32(at, view.getInt32(at) + half);
    });
    return bytes;
  }
}

/** Returns the number of buckets that suits a table of this size. */
export function bucketCountFor(recordCount: number): number {
  let count = 1;
  while (count * BUCKET_RECORDS < recordCount && count < MAX_RECORD_BUCKETS) count *= 2;
  return count;
}

/** Returns the bucket of a name. @param bucketCount - a power of two */
export function bucketOf(name: string, bucketCount: number): number {
  hash[0] = 1;
  hash[1] = 2;
  for (let at = 0; at < name.length; at += 1) mix(name.charCodeAt(at));
  mix(name.length);
  return hash[0] & (bucketCount - 1);
}

/** Returns the buckets in which two encoded checksums of the same length differ. */
export function differingBuckets(ours: Uint8Array, theirs: Uint8Array): Set<number> {
  const buckets = new Set<number>();
  ours.forEach((byte, at) => {
    if (byte !== theirs[at]) buckets.add(Math.floor(at / RECORD_SUM_BYTES));
  });
  return buckets;
}

function mixBytes(bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length; at += 1) mix(bytes[at] as number);
  mix(bytes.length);
}

function mix(value: number): void {
  const a = Math.imul((hash[0] as number) ^ value, 0x9e3779b1);
  const b = Math.imul((hash[1] as number) ^ value, 0x85ebca6b);
  hash[0] = a ^ (a >>> 15);
  hash[1] = b ^ (b >>> 13);
}

/** The hash in progress. Sharing it is safe because all use is synchronous. */
const hash = new Int32Array(2);
/** Records per bucket to aim for. Checksums then cost at most one byte per record. */
const BUCKET_RECORDS = 16;

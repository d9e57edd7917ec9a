import type { PushPullNode } from '../../codec/index.ts';
import { MAX_RECORD_BUCKETS, RECORD_SUM_BYTES } from '../../codec/index.ts';
import { isMember } from '../members/member.ts';
import { hashOfName, hashOfRecord } from '../members/record-hash.ts';

/*
 * Checksums of member records. A record's name selects its bucket, and a bucket's checksum adds up the 64-bit hashes
 * of its records.
 *
 * Dead and left records count as absent. Nodes reap them at different times, and merging one changes
 * nothing unless the receiver still lists the member, in which case the checksums differ anyway.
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
    const at = 2 * bucketOf(node.name, halves.length / 2);
    const { hashA, hashB } = hashOfRecord(node);
    halves[at] = (halves[at] as number) + sign * hashA;
    halves[at + 1] = (halves[at + 1] as number) + sign * hashB;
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
  return hashOfName(name).hashA & (bucketCount - 1);
}

/** Returns the buckets in which two encoded checksums of the same length differ. */
export function differingBuckets(ours: Uint8Array, theirs: Uint8Array): Set<number> {
  const buckets = new Set<number>();
  ours.forEach((byte, at) => {
    if (byte !== theirs[at]) buckets.add(Math.floor(at / RECORD_SUM_BYTES));
  });
  return buckets;
}

/** Records per bucket to aim for. Checksums then cost at most one byte per record. */
const BUCKET_RECORDS = 16;

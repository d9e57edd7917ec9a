import type { PushPullNode } from '../../codec/index.ts';
import { MAX_RECORD_BUCKETS, RECORD_SUM_BYTES } from '../../codec/index.ts';
import type { VersionedNode } from '../config/compatibility.ts';
import { isMember, toNode } from '../members/member.ts';
import type { MemberTable } from '../members/member-table.ts';
import { bucketOf, differingBuckets, RecordChecksums } from './record-checksums.ts';

/**
 * A table with more records than this is indexed, because scanning it takes too long for one turn of the event loop.
 */
export const MAX_SCANNED_RECORDS = 4_096;

/** The member table as a push/pull needs it. Small tables are scanned, and large ones are indexed. */
export class LocalRecords {
  readonly #table: MemberTable;
  #index: RecordIndex | null = null;

  constructor(table: MemberTable, maxScanned: number = MAX_SCANNED_RECORDS) {
    this.#table = table;
    table.watch(() => {
      if (table.size > maxScanned) this.#index ??= new RecordIndex(table);
    });
  }

  /** Returns a snapshot of all records. */
  all(): readonly PushPullNode[] {
    return this.#index?.nodes(() => true) ?? this.#table.all().map(toNode);
  }

  /** Returns the encoded checksums. @param bucketCount - a power of two */
  sums(bucketCount: number): Uint8Array {
    if (this.#index !== null) return this.#index.sums.encode(bucketCount);
    const sums = new RecordChecksums(bucketCount);
    for (const record of this.#table.all()) sums.add(toNode(record));
    return sums.encode(bucketCount);
  }

  /** Compares a peer's checksums with ours. @returns our checksums, and all our records in the buckets that differ */
  compare(theirs: Uint8Array): { sums: Uint8Array; nodes: readonly PushPullNode[] } {
    const count = theirs.length / RECORD_SUM_BYTES;
    const sums = this.sums(count);
    const buckets = differingBuckets(sums, theirs);
    if (buckets.size === 0) return { sums, nodes: [] };
    const nodes =
      this.#index?.nodes((bucket) => buckets.has(bucket % count)) ??
      this.all().filter(({ name }) => buckets.has(bucketOf(name, count)));
    return { sums, nodes };
  }

  /** Returns nodes that together cover every combination of supported protocol versions that is in use. */
  versions(): readonly VersionedNode[] {
    return this.#index === null ? this.#table.all() : [...this.#index.versions.values()];
  }
}

/** A table's records, checksums and protocol versions, updated at each change. */
class RecordIndex {
  readonly sums = new RecordChecksums(MAX_RECORD_BUCKETS);
  readonly #buckets = Array.from({ length: MAX_RECORD_BUCKETS }, (): Bucket => new Map());
  /**
   * For each combination of protocol versions, a nameless stand-in node with the number of members that announce it.
   * The key is the version bytes packed into a number.
   */
  readonly versions = new Map<number, VersionedNode & { count: number }>();

  constructor(table: MemberTable) {
    for (const record of table.all()) this.#set(record.name, toNode(record));
    table.watch((record, what) => {
      this.#set(record.name, what === 'forgotten' ? undefined : toNode(record));
    });
  }

  nodes(isWanted: (bucket: number) => boolean): readonly PushPullNode[] {
    const lists = this.#buckets.map((bucket, at) => (isWanted(at) ? [...bucket.values()] : []));
    return ([] as PushPullNode[]).concat(...lists);
  }

  #set(name: string, node: PushPullNode | undefined): void {
    const bucket = this.#buckets[bucketOf(name, MAX_RECORD_BUCKETS)] as Bucket;
    this.#count(bucket.get(name), -1);
    this.#count(node, 1);
    if (node === undefined) bucket.delete(name);
    else bucket.set(name, node);
  }

  #count(node: PushPullNode | undefined, change: 1 | -1): void {
    if (node === undefined || !isMember(node)) return;
    this.sums.add(node, change);
    const { versions } = node;
    const key = versions.reduce((number, byte) => 256 * number + byte, 0);
    const known = this.versions.get(key) ?? { name: '', state: 'alive', versions, count: 0 };
    known.count += change;
    if (known.count === 0) this.versions.delete(key);
    else this.versions.set(key, known);
  }
}

type Bucket = Map<string, PushPullNode>;

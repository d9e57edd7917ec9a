import type { ComparedRange, Keyspace } from '../../../codec/index.ts';
import { decodeComparison, encodeComparison } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { FrozenPage, Position } from '../../store/entry-pages.ts';
import type { OwnerGroup, StoredEntry } from '../../store/entry.ts';
import { networkOf } from '../../store/keyspaces.ts';
import type { Checksum } from '../../store/checksums.ts';
import { addChecksum, emptyChecksum } from '../../store/checksums.ts';
import { boundsOf, checksumRange, hasChecksum, rangeTo } from '../compare/ranges.ts';

/*
 * Narrows a reconciliation (`reconcile.ts`) down to the entries that a member may lack. A range is a run of one owner's
 * entries in the order of their times. If the member has the same checksum for a range, it holds all those entries. A
 * range that differs is split, until it is small enough to list. The store keeps a checksum for each page (a block of
 * consecutive entries), so only the pages that differ are read.
 *
 * A flush takes matching checksums as proof that the member holds the entries. So two things differ from the periodic
 * comparison of tables (`repair/`):
 *
 *   - The ranges come from a snapshot. In the store, an overwrite could move a key out of a range that is still to be
 *     checked, and into one that has passed.
 *   - The checksums include the hidden entries of failed owners, and tombstones that are about to expire. A member that
 *     lacks such a tombstone may still serve the deleted entry, which lies in another range.
 *
 * A delta sync (`sync/delta-sync/`) narrows ranges too, but it reads every entry to do so. With that code, a stop that
 * hands over 200,000 entries takes over three times as long, so the two stay separate.
 */

/** Consecutive entries of one owner, at least one. */
export interface SnapshotRange {
  readonly group: OwnerGroup;
  /** The range begins after this position, and ends with its last entry. */
  readonly after: Position;
  readonly pages: readonly FrozenPage<StoredEntry>[];
}

/** A range of several pages is split into at most this many smaller ranges. */
const PARTS = 32;

/** A page is split into ranges of this many entries, which are listed if they differ. */
const LISTED_ENTRIES = 8;

/** What reading one page counts against the byte budget of a slice (the work between two yields to the event loop). */
const PAGE_BYTES = 512;

/** Sorts before every write, and can be encoded. */
const START: Position = { time: 0, hash: 0 };

/** Takes a snapshot of an owner's entries, and returns the first ranges to ask about. */
export function rangesOf(group: OwnerGroup): SnapshotRange[] {
  return split({ group, after: START, pages: group.entries.snapshot() });
}

/**
 * Takes the ranges whose checksums differ. It splits each large one into smaller ranges to ask about, and collects the
 * entries of each small one for a have list.
 *
 * @param includes - whether the reconciliation covers an entry
 */
export function* narrow(
  differing: readonly SnapshotRange[],
  includes: (entry: StoredEntry) => boolean,
  into: { readonly ranges: SnapshotRange[]; readonly entries: StoredEntry[] },
): Generator<number, void> {
  for (const range of differing) {
    const [page] = range.pages;
    if (page === undefined || range.pages.length > 1) into.ranges.push(...split(range));
    else {
      const covered = page.entries.filter(includes);
      if (covered.length <= LISTED_ENTRIES) into.entries.push(...covered);
      else into.ranges.push(...split({ ...range, pages: smallPagesOf(page) }));
    }
    yield PAGE_BYTES;
  }
}

/**
 * Encodes ranges and their checksums in the message format of `repair/`. In that format, each range starts where the
 * previous one ends. So a gap before a range is encoded as an extra range, which the member skips.
 */
export function encodeRanges(node: string, asked: readonly SnapshotRange[]): Uint8Array {
  const keyspaces: { name: Keyspace; ranges: ComparedRange[] }[] = [];
  let ranges: ComparedRange[] = [];
  let end: Position | null = null;
  for (const { group, after, pages } of asked) {
    const { keyspace, owner } = group;
    if (keyspaces.at(-1)?.name !== keyspace)
      keyspaces.push({ name: keyspace, ranges: (ranges = []) });
    if (after !== end) ranges.push(rangeTo({ owner, time: after.time, hash: after.hash }, 'same'));
    ranges.push(checksumRange(lastOf(pages), checksumOf(pages)));
    end = lastOf(pages);
  }
  return encodeComparison({ node, isAnswer: false, number: 0, settled: 0, keyspaces });
}

/**
 * Checks the ranges that a member has sent.
 *
 * @param differing - receives the index of each checksum that differs from ours
 * @throws CodecError if the body is malformed
 */
export function* checkRanges(
  { attachments, store }: Uses<'attachments' | 'store'>,
  body: Uint8Array,
  differing: number[],
): Generator<number, void> {
  let position = 0;
  for (const { name, ranges } of decodeComparison(body).keyspaces) {
    for (const { range, within } of boundsOf(ranges)) {
      if (range.kind !== 'checksum') continue;
      const group = attachments.held(networkOf(name)) && store.findGroup(name, range.owner);
      if (group === undefined || !hasChecksum(range, group.entries.fullChecksum(within)))
        differing.push(position);
      position += 1;
      yield PAGE_BYTES;
    }
  }
}

function split({ group, after, pages }: SnapshotRange): SnapshotRange[] {
  return chunksOf(pages, Math.ceil(pages.length / PARTS)).map((part, at, parts) => {
    const previous = parts[at - 1];
    return { group, after: previous === undefined ? after : lastOf(previous), pages: part };
  });
}

function smallPagesOf(page: FrozenPage<StoredEntry>): FrozenPage<StoredEntry>[] {
  return chunksOf(page.entries, LISTED_ENTRIES).map((entries) => ({
    entries,
    checksum: totalOf(entries),
  }));
}

function chunksOf<T>(items: readonly T[], size: number): T[][] {
  const chunks: T[][] = [];
  for (let at = 0; at < items.length; at += size) chunks.push(items.slice(at, at + size));
  return chunks;
}

function totalOf(checksums: readonly Readonly<Checksum>[]): Checksum {
  const total = emptyChecksum();
  for (const checksum of checksums) addChecksum(total, checksum);
  return total;
}

export function checksumOf(pages: SnapshotRange['pages']): Checksum {
  return totalOf(pages.map(({ checksum }) => checksum));
}

export function lastOf(pages: SnapshotRange['pages']): StoredEntry {
  return pages.at(-1)?.entries.at(-1) as StoredEntry;
}

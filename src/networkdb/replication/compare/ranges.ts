import type { ComparedRange, ComparedKeyspace, Keyspace } from '../../../codec/index.ts';
import { MAX_COMPARED_IDS } from '../../../codec/index.ts';
import type { Position, Span } from '../../store/entry-pages.ts';
import {
  comparePositions,
  countLeading,
  FIRST_POSITION,
  LAST_POSITION,
} from '../../store/entry-pages.ts';
import type { OwnerGroup, StoredEntry } from '../../store/entry.ts';
import { isReplicated } from '../../store/entry.ts';
import type { EntryStore } from '../../store/store.ts';
import type { Checksum } from '../../store/checksums.ts';
import { addChecksum, emptyChecksum } from '../../store/checksums.ts';
import { compareText } from '../../store/text-order.ts';

/*
 * Orders a keyspace's entries by owner, then time, then hash. A range is a stretch of that order. To compare tables,
 * members describe a range by its checksum or, if it is small, by a list of its entries' hashes. The hidden entries of
 * failed owners are normally left out.
 */

/** An entry's position in its keyspace. */
export interface KeyspacePosition extends Position {
  readonly owner: string;
}

/** The range from `after` (exclusive) to `upTo` (inclusive). */
export interface Range {
  readonly after: KeyspacePosition;
  readonly upTo: KeyspacePosition;
  /**
   * Set if the range covers a single owner. Unlike other ranges, it then includes hidden entries,
   * because we compare a returning owner's entries with its own before we show them again.
   */
  readonly onlyOwner?: string;
}

/** The empty owner name sorts last and marks the end. */
const KEYSPACE_END: KeyspacePosition = Object.freeze({ owner: '', ...LAST_POSITION });

/** Sorts before every entry. No owner's name is a zero byte. */
const KEYSPACE_START: KeyspacePosition = Object.freeze({ owner: '\0', ...FIRST_POSITION });

/** The range of all entries. */
export const WHOLE_KEYSPACE: Range = Object.freeze({ after: KEYSPACE_START, upTo: KEYSPACE_END });

/** Maximum number of parts that a range is split into. */
export const PARTS = 16;

/**
 * Minimum entries per part of a split. For smaller parts, listing the entries takes fewer bytes.
 */
const MIN_PART_ENTRIES = MAX_COMPARED_IDS / 2;

/** The cost of examining one range, in the bytes by which the scheduler (`slices.ts`) limits the work per turn. */
export const RANGE_BYTES = 2_048;

export function compareKeyspacePositions(a: KeyspacePosition, b: KeyspacePosition): number {
  return compareOwners(a.owner, b.owner) || comparePositions(a, b);
}

/**
 * Returns the number of entries in a range, and their checksum. The checksum excludes tombstones that are about to
 * expire.
 */
export function measure(
  store: EntryStore,
  keyspace: Keyspace,
  range: Range,
): { size: number; checksum: Checksum } {
  const checksum = emptyChecksum();
  let size = 0;
  for (const { group, span } of partsOf(store, keyspace, range)) {
    const part = isAll(span) ? group.entries : group.entries.within(span);
    addChecksum(checksum, part.checksum);
    size += part.size;
  }
  return { size, checksum };
}

/** The checksum of all entries in some keyspaces. */
export function checksumOfKeyspaces(store: EntryStore, keyspaces: readonly Keyspace[]): Checksum {
  const checksum = emptyChecksum();
  for (const keyspace of keyspaces) addChecksum(checksum, store.checksumOf(keyspace));
  return checksum;
}

/** The total of the Lamport times in a keyspace, as a uint32. */
export function timeTotalOf(store: EntryStore, keyspace: Keyspace): number {
  let total = 0;
  for (const { entries } of store.presentGroups(keyspace))
    total = (total + entries.timeTotal) >>> 0;
  return total;
}

/** Describes a whole keyspace by one checksum. */
export function summarizeKeyspace(store: EntryStore, name: Keyspace): ComparedKeyspace {
  return { name, ranges: [checksumRange(KEYSPACE_END, store.checksumOf(name))] };
}

/** Describes the writes of some owners up to a Lamport time by one checksum each, and skips the rest. */
export function summarizeOwners(
  store: EntryStore,
  name: Keyspace,
  owners: readonly string[],
  time?: number,
): ComparedKeyspace {
  const ranges = [...owners].sort(compareOwners).flatMap((owner) => {
    const range = rangeOfOwner(owner, time);
    return [
      rangeTo(range.after, 'same'),
      checksumRange(range.upTo, measure(store, name, range).checksum),
    ];
  });
  return { name, ranges };
}

/** The range of an owner's writes up to a Lamport time. */
export function rangeOfOwner(owner: string, time: number = LAST_POSITION.time): Range {
  const [after, upTo] = [
    { owner, time: 0, hash: 0 },
    { owner, time, hash: LAST_POSITION.hash },
  ];
  return { after, upTo, onlyOwner: owner };
}

/** The entries in a range. */
export function* entriesIn(
  store: EntryStore,
  keyspace: Keyspace,
  range: Range,
): Generator<StoredEntry, void> {
  for (const { group, span } of partsOf(store, keyspace, range))
    yield* group.entries.entriesOf(span);
}

/** Whether a peer's range carries this checksum. */
export function hasChecksum({ hashes }: ComparedRange, { hashA, hashB }: Checksum): boolean {
  return hashes[0] === hashA && hashes[1] === hashB;
}

/**
 * Splits a range into at most {@link PARTS} parts of similar size, plus one for any remainder, and returns their
 * checksums.
 */
export function split(store: EntryStore, keyspace: Keyspace, range: Range): ComparedRange[] {
  const partSize = Math.max(
    MIN_PART_ENTRIES,
    Math.ceil(measure(store, keyspace, range).size / PARTS),
  );
  const parts: ComparedRange[] = [];
  let [count, checksum] = [0, emptyChecksum()];
  const closePart = (end: KeyspacePosition): void => {
    parts.push(checksumRange(end, checksum));
    [count, checksum] = [0, emptyChecksum()];
  };
  for (const { group, span } of partsOf(store, keyspace, range)) {
    const { entries } = group;
    const whole = { upTo: LAST_POSITION, size: entries.size, checksum: entries.checksum };
    const isSmall = isAll(span) && entries.size <= partSize;
    for (const end of isSmall ? [whole] : entries.ends(span, partSize)) {
      count += end.size;
      addChecksum(checksum, end.checksum);
      if (count >= partSize)
        closePart({ owner: group.owner, time: end.upTo.time, hash: end.upTo.hash });
    }
  }
  // Extend to the end of the range, where the peer may have entries that we lack.
  const last = parts.at(-1) as KeyspacePosition | undefined;
  if (last === undefined || compareKeyspacePositions(last, range.upTo) < 0) closePart(range.upTo);
  return parts;
}

/**
 * Appends a range up to `end` that the peer need not examine. If the previous range is skipped too, the two are merged.
 */
export function skipTo(ranges: ComparedRange[], end: KeyspacePosition): void {
  if (ranges.at(-1)?.kind === 'same') ranges.pop();
  ranges.push(rangeTo(end, 'same'));
}

/**
 * Yields each range of a message with both its bounds. A message gives only the ends, because each range begins where
 * the one before it ends.
 */
export function* boundsOf(
  ranges: readonly ComparedRange[],
): Generator<{ range: ComparedRange; within: Range }, void> {
  let after = KEYSPACE_START;
  for (const range of ranges) {
    const upTo = { owner: range.owner, time: Number(range.time), hash: range.hash };
    yield { range, within: { after, upTo } };
    after = upTo;
  }
}

/** Whether each range ends after the one before it, and at a time that an entry can have. */
export function isInOrder(ranges: readonly ComparedRange[]): boolean {
  for (const { within } of boundsOf(ranges)) {
    if (compareKeyspacePositions(within.after, within.upTo) >= 0) return false;
    if (within.upTo.time > LAST_POSITION.time) return false;
  }
  return true;
}

/** Makes a range of a message that ends at a position and carries no hashes. */
export function rangeTo(
  { owner, time, hash }: KeyspacePosition,
  kind: ComparedRange['kind'],
): ComparedRange {
  return { owner, time, hash, kind, hashes: [], late: [] };
}

export function checksumRange(end: KeyspacePosition, { hashA, hashB }: Checksum): ComparedRange {
  return { ...rangeTo(end, 'checksum'), hashes: [hashA, hashB] };
}

/** Describes a range by the hashes of its entries. */
export function listOf(store: EntryStore, keyspace: Keyspace, range: Range): ComparedRange {
  const lists = { hashes: [] as number[], late: [] as number[] };
  for (const entry of entriesIn(store, keyspace, range)) {
    lists[entry.isCounted ? 'hashes' : 'late'].push(entry.hashA, entry.hashB);
  }
  return { ...rangeTo(range.upTo, 'ids'), ...lists };
}

function isAll({ after, upTo }: Span): boolean {
  return after === FIRST_POSITION && upTo === LAST_POSITION;
}

/**
 * Caches the owners' groups of entries in sorted order. The store never modifies a set of groups, so the set is the
 * key.
 */
const ordered = new WeakMap<ReadonlySet<OwnerGroup>, readonly OwnerGroup[]>();

/** Splits a range into one span per owner. */
function* partsOf(
  store: EntryStore,
  keyspace: Keyspace,
  { after, upTo, onlyOwner }: Range,
): Generator<{ readonly group: OwnerGroup; readonly span: Span }, void> {
  if (onlyOwner !== undefined) {
    const group = store.findGroup(keyspace, onlyOwner);
    if (group !== undefined) yield { group, span: { after, upTo } };
    return;
  }
  if (after.owner === upTo.owner) {
    // Every member answers such a range in a poll, and need not sort all owners for it.
    const group = store.findGroup(keyspace, after.owner);
    if (group !== undefined && isReplicated(group)) yield { group, span: { after, upTo } };
    return;
  }
  const present = store.presentGroups(keyspace);
  const groups =
    ordered.get(present) ?? [...present].sort((a, b) => compareOwners(a.owner, b.owner));
  ordered.set(present, groups);
  const start = countLeading(groups, ({ owner }) => compareOwners(owner, after.owner) < 0);
  const end = countLeading(groups, ({ owner }) => compareOwners(owner, upTo.owner) <= 0);
  for (const group of groups.slice(start, end)) {
    const from = group.owner === after.owner ? after : FIRST_POSITION;
    yield { group, span: { after: from, upTo: group.owner === upTo.owner ? upTo : LAST_POSITION } };
  }
}

function compareOwners(a: string, b: string): number {
  if (a === b) return 0;
  return a === '' ? 1 : b === '' ? -1 : compareText(a, b);
}

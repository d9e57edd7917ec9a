import type { ComparedRange, ComparedSpace } from '../../codec/index.ts';
import { MAX_COMPARED_IDS } from '../../codec/index.ts';
import type { OwnerGroup, StoredEntry } from '../store/entries/entry.ts';
import type { Place, Span } from '../store/entries/entry-pages.ts';
import { comparePlaces, FIRST_PLACE, LAST_PLACE } from '../store/entries/entry-pages.ts';
import { compareText } from '../store/order.ts';
import { spacesOf } from '../store/names.ts';
import type { EntryStore } from '../store/store.ts';
import type { Sum } from '../store/entries/sums.ts';
import { addSum, isSameSum, noSum } from '../store/entries/sums.ts';

/*
 * Orders a space's present entries by owner, then time, then hash. A range in that order is described
 * by its sum or, if it is small, by a list of its entries.
 */

/** An entry's position in its space. */
export interface SpacePlace extends Place {
  readonly owner: string;
}

/** The range from `after` (exclusive) to `upTo` (inclusive). */
export interface Range {
  readonly after: SpacePlace;
  readonly upTo: SpacePlace;
}

/** The empty owner name sorts last and marks the end. */
export const SPACE_END: SpacePlace = Object.freeze({ owner: '', ...LAST_PLACE });

/** Sorts before every entry. No owner's name is a zero byte. */
const SPACE_START: SpacePlace = Object.freeze({ owner: '\0', ...FIRST_PLACE });

/** The range of all entries. */
export const WHOLE_SPACE: Range = Object.freeze({ after: SPACE_START, upTo: SPACE_END });

/** Maximum number of parts that a range is split into. */
export const PARTS = 16;

/** The sums of smaller parts would take more bytes than a list of their entries. */
const MIN_PART_ENTRIES = MAX_COMPARED_IDS / 2;

function compareSpacePlaces(a: SpacePlace, b: SpacePlace): number {
  return compareOwners(a.owner, b.owner) || comparePlaces(a, b);
}

/** Returns the number of entries in a range, and the sum of the counted ones. */
export function measure(
  store: EntryStore,
  space: string,
  range: Range,
): { readonly size: number; readonly sum: Sum } {
  const sum = noSum();
  let size = 0;
  for (const { group, span } of partsOf(store, space, range)) {
    if (isAll(span)) {
      addSum(sum, group.entries.sum);
      size += group.entries.size;
      continue;
    }
    const part = group.entries.within(span);
    addSum(sum, part.sum);
    size += part.size;
  }
  return { size, sum };
}

/** The sum of all entries in some networks. */
export function sumOfNetworks(store: EntryStore, networks: readonly string[]): Sum {
  const sum = noSum();
  for (const space of networks.flatMap(spacesOf)) addSum(sum, store.sumOf(space));
  return sum;
}

/** Describes a whole space by one sum. */
export function summarizeSpace(store: EntryStore, name: string): ComparedSpace {
  return { name, ranges: [sumRange(SPACE_END, store.sumOf(name))] };
}

/** Describes one range of a space by its sum, and skips the rest. */
export function summarizeRange(store: EntryStore, name: string, range: Range): ComparedSpace {
  const { sum } = measure(store, name, range);
  return { name, ranges: [skippedRange(range.after), sumRange(range.upTo, sum)] };
}

/** The range of an owner's writes up to a Lamport time. */
export function rangeOfOwner(owner: string, time: number = LAST_PLACE.time): Range {
  return { after: { owner, time: 0, hash: 0 }, upTo: { owner, time, hash: LAST_PLACE.hash } };
}

/** The entries in a range. */
export function* entriesIn(
  store: EntryStore,
  space: string,
  range: Range,
): Generator<StoredEntry, void> {
  for (const { group, span } of partsOf(store, space, range)) yield* group.entries.entriesOf(span);
}

/** An owner's entries, without the ranges that a peer's summary shows to be equal. */
export function* differingEntries(
  store: EntryStore,
  owner: string,
  { name, ranges }: ComparedSpace,
): Generator<StoredEntry, void> {
  for (const bounded of boundsOf(ranges)) {
    const { after, upTo } = bounded.within;
    const isOwners = after.owner === owner && upTo.owner === owner;
    if (isOwners && hasOtherSum(store, name, bounded))
      yield* entriesIn(store, name, bounded.within);
  }
}

/** Whether a peer's range has a sum, and that sum differs from ours. */
export function hasOtherSum(store: EntryStore, space: string, { range, within }: Bounded): boolean {
  const [hashA = 0, hashB = 0] = range.hashes;
  return range.kind === 'sum' && !isSameSum({ hashA, hashB }, measure(store, space, within).sum);
}

/** Describes one range of a space by the sums of its parts, and skips the rest. */
export function summarizeParts(store: EntryStore, name: string, range: Range): ComparedSpace {
  const { size } = measure(store, name, range);
  return { name, ranges: [skippedRange(range.after), ...split(store, name, range, size)] };
}

/** Describes a small range by listing its entries, and a large one by the sums of its parts. */
export function describe(store: EntryStore, space: string, range: Range): ComparedRange[] {
  const { size } = measure(store, space, range);
  return size <= MAX_COMPARED_IDS
    ? [listOf(store, space, range)]
    : split(store, space, range, size);
}

function split(store: EntryStore, space: string, range: Range, size: number): ComparedRange[] {
  const partSize = Math.max(MIN_PART_ENTRIES, Math.ceil(size / PARTS));
  const parts: ComparedRange[] = [];
  let [count, sum] = [0, noSum()];
  const closePart = (end: SpacePlace): void => {
    parts.push(sumRange(end, sum));
    [count, sum] = [0, noSum()];
  };
  for (const { group, span } of partsOf(store, space, range)) {
    for (const end of endsOf(group, span, partSize)) {
      count += end.size;
      addSum(sum, end.sum);
      if (count >= partSize)
        closePart({ owner: group.owner, time: end.upTo.time, hash: end.upTo.hash });
    }
  }
  // Extend to the end of the range, where the peer may have entries that we lack.
  const last = parts.at(-1) as SpacePlace | undefined;
  if (last === undefined || compareSpacePlaces(last, range.upTo) < 0) closePart(range.upTo);
  return parts;
}

/** The ranges of one space. Merges adjacent skipped ranges. */
export class RangeList {
  readonly ranges: ComparedRange[] = [];
  /** Whether any range was not skipped. */
  hasAny = false;

  add(range: ComparedRange): void {
    this.ranges.push(range);
    this.hasAny = true;
  }

  skip(end: SpacePlace): void {
    if (this.ranges.at(-1)?.kind === 'same') this.ranges.pop();
    this.ranges.push(skippedRange(end));
  }
}

interface Bounded {
  readonly range: ComparedRange;
  readonly within: Range;
}

/** Ranges with both ends: each begins where the one before it ends. */
export function* boundsOf(ranges: readonly ComparedRange[]): Generator<Bounded, void> {
  let after = SPACE_START;
  for (const range of ranges) {
    const upTo = endOf(range);
    yield { range, within: { after, upTo } };
    after = upTo;
  }
}

/** Whether each range ends after the one before it. */
export function isInOrder(ranges: readonly ComparedRange[]): boolean {
  for (const { within } of boundsOf(ranges)) {
    if (compareSpacePlaces(within.after, within.upTo) >= 0) return false;
  }
  return true;
}

function endOf({ owner, time, hash }: ComparedRange): SpacePlace {
  return { owner, time: Number(time), hash };
}

function sumRange({ owner, time, hash }: SpacePlace, { hashA, hashB }: Sum): ComparedRange {
  return { owner, time, hash, kind: 'sum', hashes: [hashA, hashB], late: [] };
}

function skippedRange({ owner, time, hash }: SpacePlace): ComparedRange {
  return { owner, time, hash, kind: 'same', hashes: [], late: [] };
}

function listOf(store: EntryStore, space: string, range: Range): ComparedRange {
  const { owner, time, hash } = range.upTo;
  const lists = { hashes: [] as number[], late: [] as number[] };
  for (const entry of entriesIn(store, space, range)) {
    lists[entry.isCounted ? 'hashes' : 'late'].push(entry.hashA, entry.hashB);
  }
  return { owner, time, hash, kind: 'ids', ...lists };
}

function endsOf(
  { entries }: OwnerGroup,
  span: Span,
  partSize: number,
): Iterable<{ readonly upTo: Place; readonly size: number; readonly sum: Readonly<Sum> }> {
  const isSmall = isAll(span) && entries.size <= partSize;
  return isSmall
    ? [{ upTo: LAST_PLACE, size: entries.size, sum: entries.sum }]
    : entries.ends(span, partSize);
}

function isAll({ after, upTo }: Span): boolean {
  return after === FIRST_PLACE && upTo === LAST_PLACE;
}

/** Splits a range into one span per owner. */
function* partsOf(
  store: EntryStore,
  space: string,
  { after, upTo }: Range,
): Generator<{ readonly group: OwnerGroup; readonly span: Span }, void> {
  const groups = orderedGroups(store.presentGroups(space));
  for (let at = firstAt(groups, after.owner); at < groups.length; at += 1) {
    const group = groups[at] as OwnerGroup;
    if (compareOwners(group.owner, upTo.owner) > 0) return;
    yield {
      group,
      span: {
        after: group.owner === after.owner ? after : FIRST_PLACE,
        upTo: group.owner === upTo.owner ? upTo : LAST_PLACE,
      },
    };
  }
}

/** Index of the first group whose owner sorts at or after `owner`. */
function firstAt(groups: readonly OwnerGroup[], owner: string): number {
  let [low, high] = [0, groups.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareOwners((groups[middle] as OwnerGroup).owner, owner) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Caches each immutable set of groups, sorted by owner. */
const ordered = new WeakMap<ReadonlySet<OwnerGroup>, readonly OwnerGroup[]>();

function orderedGroups(groups: ReadonlySet<OwnerGroup>): readonly OwnerGroup[] {
  let sorted = ordered.get(groups);
  if (sorted === undefined) {
    sorted = [...groups].sort((a, b) => compareOwners(a.owner, b.owner));
    ordered.set(groups, sorted);
  }
  return sorted;
}

function compareOwners(a: string, b: string): number {
  if (a === b) return 0;
  return a === '' ? 1 : b === '' ? -1 : compareText(a, b);
}

import type { ComparedRange, ComparedKeyspace, Keyspace } from '../../../../codec/index.ts';
import { MAX_COMPARED_IDS, OFFERED_CHECKSUM } from '../../../../codec/index.ts';
import { LAST_POSITION } from '../../../store/entry-pages.ts';
import type { StoredEntry } from '../../../store/entry.ts';
import { addChecksum, emptyChecksum } from '../../../store/checksums.ts';
import type { KeyspacePosition } from '../../compare/ranges.ts';
import { compareKeyspacePositions, PARTS, RANGE_BYTES, rangeTo } from '../../compare/ranges.ts';
import type { Selection } from '../sync-selection.ts';

/*
 * A delta sync makes a large bulk sync send only the entries that the receiver lacks. The sender first describes its
 * entries in messages called offers. An offer divides the sender's sorted entries into ranges (`compare/ranges.ts`):
 *
 *   sender                                                receiver
 *   checksums of sixteen ranges of its snapshot   ---->
 *                                                 <----   for each: the same checksum, another checksum, or no entries
 *   checksums of parts of those that differ       ---->
 *                                                 <----   and so on
 *   the hashes in each short range                ---->
 *                                                 <----   which of them it lacks
 *
 * Invariant: an entry leaves the snapshot only if the receiver has said that it holds it. So the sync has the same
 * effect as a full one, whatever either side writes meanwhile. Comparing two live tables, as a repair does, cannot
 * promise that: an overwrite moves its key into a range that may already have matched.
 */

/**
 * A sync up to this size sends all its entries, because the round trips of a delta sync would cost more than they save.
 */
const MIN_DELTA_SYNC_BYTES = 16_384;

/**
 * An assumed bandwidth of 4 Mbit/s. If sending the entries takes less than a round trip at that rate, they are all
 * sent, without a delta sync.
 */
const BYTES_PER_MS = 500;
/** Round trips count as at most this long, because a longer one shows a congested path rather than a distant one. */
const MAX_ROUND_TRIP_MS = 200;

/** The approximate size of an entry in a sync, without its key and its value. */
const ENTRY_OVERHEAD_BYTES = 40;

/**
 * A differing range with up to this many entries is described by a list of their hashes. That list takes no more room
 * than the checksums of sixteen subranges would.
 */
const MAX_LISTED = 3 * MAX_COMPARED_IDS;

/** Approximate sizes for estimating an offer: one range, one entry in a list of hashes, and the room in a packet. */
const MESSAGE_BYTES = { range: 32, entry: 8, packet: 1_300 } as const;

/** The most ranges in one offer. This keeps the message below about 150 KB. */
const MAX_RANGES_AT_ONCE = 512;

/** A long loop yields to the scheduler (`slices.ts`) each time it has visited this many entries. */
const STEP_ENTRIES = 256;

/** The offered entries of one keyspace, sorted by owner, time and hash. */
interface Offered {
  readonly keyspace: Keyspace;
  readonly entries: StoredEntry[];
  /** Has a byte for each entry, which is 1 if the receiver holds that entry. */
  readonly held: Uint8Array;
}

/** One range of an offer: the entries from index `start` up to, but not including, `end`. */
interface Piece {
  readonly of: Offered;
  readonly start: number;
  readonly end: number;
  readonly kind: 'checksum' | 'ids';
}

/** Whether a sync is large enough for a delta sync to pay. */
export function isWorthDeltaSync({ lists }: Selection, roundTripMs: number): boolean {
  const pieces = lists.map((entries) => ({ of: { entries }, start: 0, end: entries.length }));
  return exceeds(pieces, MIN_DELTA_SYNC_BYTES + bytesPerRoundTrip(roundTripMs));
}

/**
 * Narrows down which entries of one sync its receiver lacks. The generators yield the cost of each step, by which the
 * scheduler limits the work in one event loop turn.
 */
export class DeltaSync {
  readonly #memories: Selection['memories'];
  readonly #keyspaces: Offered[] = [];
  /** The pieces that the receiver has not answered for yet, in order. The next offer describes the first of them. */
  #open: Piece[] = [];

  constructor({ lists, memories }: Selection) {
    this.#memories = memories;
    const byKeyspace = new Map<Keyspace, (readonly StoredEntry[])[]>();
    for (const list of lists.filter(({ length }) => length > 0)) {
      const { keyspace } = entryAt(list, 0);
      if (!byKeyspace.has(keyspace)) byKeyspace.set(keyspace, []);
      byKeyspace.get(keyspace)?.push(list);
    }
    for (const [keyspace, parts] of byKeyspace) {
      parts.sort((a, b) => compareKeyspacePositions(entryAt(a, 0), entryAt(b, 0)));
      const entries = joined(parts);
      const of = { keyspace, entries, held: new Uint8Array(entries.length) };
      this.#keyspaces.push(of);
      this.#open.push(...divide({ of, start: 0, end: entries.length, kind: 'checksum' }));
    }
  }

  /** How many ranges the next offer describes. It is 0 when there is nothing left to ask. */
  get askedCount(): number {
    return Math.min(this.#open.length, MAX_RANGES_AT_ONCE);
  }

  /** Writes the next offer into `keyspaces`. */
  *describe(keyspaces: ComparedKeyspace[]): Generator<number, void> {
    let ranges: ComparedRange[] = [];
    let previous: Piece | undefined;
    for (const piece of this.#open.slice(0, this.askedCount)) {
      const { of, start, end, kind } = piece;
      if (previous?.of !== of) keyspaces.push({ name: of.keyspace, ranges: (ranges = []) });
      if (previous?.of !== of || previous.end < start)
        ranges.push(rangeTo(positionBefore(entryAt(of.entries, start)), 'same'));
      const hashes = kind === 'checksum' ? yield* checksumOf(piece) : hashesOf(piece);
      ranges.push({ ...rangeTo(entryAt(of.entries, end - 1), kind), hashes });
      previous = piece;
      yield RANGE_BYTES / PARTS;
    }
  }

  /**
   * Applies the receiver's answer to the latest offer. `lacks` has a number for each described range: a verdict on its
   * checksum, or one bit for each listed entry.
   */
  judge(lacks: readonly number[], roundTripMs: number): void {
    const differing = this.#open.splice(0, this.askedCount).flatMap((piece, index) => {
      const { of, start, end, kind } = piece;
      const answer = lacks[index];
      if (answer === undefined) return [];
      if (kind === 'ids')
        for (let at = start; at < end; at += 1) of.held[at] = ~(answer >>> (at - start)) & 1;
      else if (answer === OFFERED_CHECKSUM.same) of.held.fill(1, start, end);
      else if (answer === OFFERED_CHECKSUM.differs) return [piece];
      return [];
    });
    this.#open = narrowed(differing, roundTripMs).concat(this.#open);
    // Stop asking once sending the entries of the open pieces takes less time than the next offer would. An offer that
    // needs a stream takes a further round trip to connect.
    const roundTrips = needsStream(this.#open) ? 2 : 1;
    if (!exceeds(this.#open, roundTrips * bytesPerRoundTrip(roundTripMs))) this.#open = [];
  }

  /**
   * Returns what is left to send.
   *
   * @param storeId - the id that the receiver gave in its answers (see `VersionVectors.storeId`)
   */
  *rest(storeId: number): Generator<number, Selection> {
    const lists: StoredEntry[][] = [];
    const omitted = new Map<Keyspace, number>();
    for (const { keyspace, entries, held } of this.#keyspaces) {
      const list: StoredEntry[] = [];
      for (let at = 0; at < entries.length; at += 1) {
        const entry = entryAt(entries, at);
        // Checksums exclude the oldest tombstones, so a match does not show that the receiver has those. Send them in
        // any case.
        if (held[at] === 0 || (!entry.isCounted && entry.isDeleted)) list.push(entry);
        if (at % STEP_ENTRIES === 0) yield RANGE_BYTES;
      }
      lists.push(list);
      omitted.set(keyspace, entries.length - list.length);
    }
    const memories = this.#memories.map((memory) => {
      return { ...memory, omitted: omitted.get(memory.keyspace) ?? 0, storeId };
    });
    return { lists, memories };
  }
}

function bytesPerRoundTrip(roundTripMs: number): number {
  return BYTES_PER_MS * Math.min(roundTripMs, MAX_ROUND_TRIP_MS);
}

function exceeds(
  pieces: readonly { of: { entries: readonly StoredEntry[] }; start: number; end: number }[],
  limitBytes: number,
): boolean {
  let bytes = 0;
  for (const { of, start, end } of pieces) {
    for (let at = start; at < end; at += 1) {
      const { key, valueBytes } = entryAt(of.entries, at);
      bytes += ENTRY_OVERHEAD_BYTES + key.length + valueBytes;
      if (bytes > limitBytes) return true;
    }
  }
  return false;
}

/**
 * Returns the pieces to ask about next, given those that differ. Normally each is divided into smaller pieces with a
 * checksum each. But if those checksums exceed a packet, they need a stream, just as lists of hashes do. We then list
 * all hashes at once, provided that sending them takes only a fraction of the round trip that this saves.
 */
function narrowed(differing: readonly Piece[], roundTripMs: number): Piece[] {
  const parts = differing.flatMap((piece) => divide(piece));
  const listBytes =
    MESSAGE_BYTES.entry * differing.reduce((sum, { start, end }) => sum + end - start, 0);
  const isListed = needsStream(parts) && 4 * listBytes <= bytesPerRoundTrip(roundTripMs);
  return isListed ? differing.flatMap((piece) => divide(piece, Infinity)) : parts;
}

function needsStream(pieces: readonly Piece[]): boolean {
  const { entry, packet, range } = MESSAGE_BYTES;
  const bytesOf = ({ start, end, kind }: Piece): number =>
    range + (kind === 'ids' ? entry * (end - start) : 0);
  return pieces.reduce((bytes, piece) => bytes + bytesOf(piece), 0) > packet;
}

/**
 * Divides a piece into smaller ones. They will be described by lists of hashes if the piece is short, and otherwise by
 * a checksum each.
 */
function divide({ of, start, end }: Piece, maxListed: number = MAX_LISTED): Piece[] {
  const kind = end - start <= maxListed ? 'ids' : 'checksum';
  const size = Math.max(MAX_COMPARED_IDS, kind === 'ids' ? 0 : Math.ceil((end - start) / PARTS));
  const isTied = (at: number): boolean =>
    compareKeyspacePositions(entryAt(of.entries, at - 1), entryAt(of.entries, at)) === 0;
  const pieces: Piece[] = [];
  for (let from = start; from < end;) {
    let to = Math.min(from + size, end);
    // A range cannot end between two entries with the same time and hash. A piece that would have to grow for that
    // reason is left out of the offer, so its entries are simply sent.
    while (to < end && isTied(to)) to += 1;
    if (to - from <= size) pieces.push({ of, start: from, end: to, kind });
    from = to;
  }
  return pieces;
}

function* checksumOf({ of, start, end }: Piece): Generator<number, number[]> {
  const checksum = emptyChecksum();
  for (let at = start; at < end; at += 1) {
    const entry = entryAt(of.entries, at);
    if (entry.isCounted) addChecksum(checksum, entry);
    if (at % STEP_ENTRIES === 0) yield RANGE_BYTES;
  }
  return [checksum.hashA, checksum.hashB];
}

function hashesOf({ of, start, end }: Piece): number[] {
  const hashes: number[] = [];
  for (const { hashA, hashB } of of.entries.slice(start, end)) hashes.push(hashA, hashB);
  return hashes;
}

/** The last position that sorts before an entry. */
function positionBefore({ owner, time, hash }: KeyspacePosition): KeyspacePosition {
  if (hash > 0 || time === 0) return { owner, time, hash: Math.max(0, hash - 1) };
  return { owner, time: time - 1, hash: LAST_POSITION.hash };
}

/**
 * Concatenates lists, in batches. `flat()` would block the event loop many times longer, and a single `concat()` could
 * exceed the limit on arguments.
 */
function joined(lists: readonly (readonly StoredEntry[])[]): StoredEntry[] {
  let all: StoredEntry[] = [];
  for (let at = 0; at < lists.length; at += 8_192) all = all.concat(...lists.slice(at, at + 8_192));
  return all;
}

function entryAt(entries: readonly StoredEntry[], at: number): StoredEntry {
  return entries[at] as StoredEntry;
}

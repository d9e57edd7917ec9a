import type { ComparedRange, ComparedSpace, Comparison } from '../../codec/index.ts';
import {
  decodeComparison,
  encodeComparison,
  GOSSIP_TYPE,
  MAX_COMPARED_RANGES,
  wrapGossip,
} from '../../codec/index.ts';
import type { Clock, Random, Timer } from '../../runtime/index.ts';
import { CodecError, sample } from '../../runtime/index.ts';
import type { Membership } from '../config/ports.ts';
import { FEATURE } from '../store/capabilities.ts';
import type { StoredEntry } from '../store/entries/entry.ts';
import type { Slices } from '../store/slices.ts';
import { networkOf, spacesOf } from '../store/names.ts';
import type { Sum } from '../store/entries/sums.ts';
import { addSum, isSameSum, noSum } from '../store/entries/sums.ts';
import type { TableState } from '../engine/table-state.ts';
import type { BulkSync } from './bulk-sync.ts';
import type { Range, SpacePlace } from './ranges.ts';
import {
  compareSpacePlaces,
  describe,
  entriesIn,
  measure,
  PARTS,
  SPACE_END,
  SPACE_START,
} from './ranges.ts';

/*
 * Members compare what they hold, and fetch what they lack:
 *
 *   us                                        peer
 *   probe                               ---->
 *                                       <---- the sum of all that both should hold
 *   differs: half a second later
 *   the sum of each space               ---->
 *                                       <---- spaces that differ
 *   sums of sixteen parts of each       ---->
 *                                       <---- parts that differ, and so on
 *   a list of each part with few entries ---->
 *                                       <---- entries that are not listed
 *
 * Only the prober fetches, from one member at a time, so it receives nothing twice. The peer does the
 * same when it probes us.
 *
 * Sums exclude failed owners' entries and tombstones in the last sixth of their retention, because members
 * reap those at different times. If such an entry beats one that we fetched, we send it back to the peer.
 */

/** Delay before rechecking a mismatched sum. Most in-flight writes arrive by then. */
const AGAIN_MS = 500;

/** A comparison is abandoned after this long without an answer. */
const PATIENCE_MS = 2_000;

/** Maximum rounds per comparison. Five 16-way splits are enough for a million entries. */
const MOST_ANSWERS = 12;

/** Bounds of the exponential backoff for a peer whose comparisons fetch nothing. */
const FIRST_PAUSE_MS = 1_000;
const LAST_PAUSE_MS = 30_000;

/** How often the table clock is sampled. Writes older than the previous sample should have spread. */
const SETTLING_MS = 1_000;

/** Maximum number of requests handled concurrently. Other peers retry later. */
const QUESTIONS_AT_ONCE = 8;

/** Slice budget charged per range and per entry examined. */
const RANGE_BYTES = 2_048;
const ENTRY_BYTES = 64;

const SUM_BYTES = 8;
const NO_BYTES = new Uint8Array(0);

/** Collaborators of {@link TableComparison}. */
export interface TableComparisonParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly membership: Membership;
  readonly state: TableState;
  readonly slices: Slices;
  readonly bulkSync: BulkSync;
}

/** A reply uses the request's transport, because the path may be dropping all packets. */
type Way = 'packets' | 'stream';

interface Session {
  readonly peer: string;
  readonly way: Way;
  readonly settled: number;
  answers: number;
  /** Sequence number of the pending request. */
  number: number;
  endsAt: number;
}

interface Pause {
  readonly lengthMs: number;
  readonly endsAt: number;
  /** Total entries fetched from all peers before the pause. */
  readonly fetched: number;
}

/** Compares table checksums with peers and fetches missing entries. */
export class TableComparison {
  readonly #parts: TableComparisonParts;
  readonly #pauses = new Map<string, Pause>();
  /** Members that recently returned from a failure. */
  readonly #returned = new Set<string>();
  /** Members that we are currently sending missing entries to. */
  readonly #served = new Set<string>();
  /** Local entries that beat the ones we received. */
  #above: StoredEntry[] = [];
  #session: Session | null = null;
  #timer: Timer | null = null;
  /** Pending `askForOwn` requests, by sequence number. */
  readonly #asked = new Map<number, { readonly peer: string; readonly holds: () => void }>();
  #answering = 0;
  #number = 0;
  #hasHeardSums = false;
  /** The Lamport time up to which writes should have spread, and its next value. */
  #settled = 0;
  #nextSettled = 0;
  #settledAt = 0;

  constructor(parts: TableComparisonParts) {
    this.#parts = parts;
  }

  stop(): void {
    this.#timer?.cancel();
    this.#session = null;
  }

  /** Whether a peer supports comparisons. They replace periodic bulk syncs with it. */
  isWith(peer: string): boolean {
    return this.#parts.state.nodes.announces(peer, FEATURE.comparison);
  }

  /** Returns the checksum of the networks shared with a peer, for our ack to its probe. */
  sumFor(peer: string): Uint8Array {
    if (!this.isWith(peer)) return NO_BYTES;
    const { hashA, hashB } = this.#sharedSum(peer);
    const bytes = new Uint8Array(SUM_BYTES);
    const view = new DataView(bytes.buffer);
    view.setInt32(0, hashA);
    view.setInt32(4, hashB);
    return bytes;
  }

  /** Handles the checksum in a peer's ack. */
  heardSum(peer: string, bytes: Uint8Array): void {
    const { clock } = this.#parts;
    if (bytes.length !== SUM_BYTES || !this.isWith(peer)) return;
    this.#hasHeardSums = true;
    this.#settle();
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    const theirs = { hashA: view.getInt32(0), hashB: view.getInt32(4) };
    if (isSameSum(theirs, this.#sharedSum(peer))) {
      this.#pauses.delete(peer);
      return;
    }
    const isPaused = (this.#pauses.get(peer)?.endsAt ?? 0) > clock.now();
    if (!isPaused) this.#beginSoon(peer);
  }

  /** Schedules a comparison with a returning member, which has the writes from its side of a partition. */
  returned(peer: string): void {
    if (!this.isWith(peer)) return;
    this.#returned.add(peer);
    this.#beginSoon(peer);
  }

  /** Runs periodically. If no ack has carried a sum since the last round, compares with one peer by stream. */
  round(): void {
    const { random, state } = this.#parts;
    const hasHeardSums = this.#hasHeardSums;
    this.#hasHeardSums = false;
    if (hasHeardSums || this.#isBusy()) return;
    const { attachments, localName } = state;
    const others = new Set(
      attachments.joinedNetworks().flatMap((network) => attachments.participants(network)),
    );
    const peers = [...others].filter((name) => name !== localName && this.isWith(name));
    const [peer] = sample(random, peers, 1);
    if (peer !== undefined) this.#begin(peer, 'stream', Number.MAX_SAFE_INTEGER);
  }

  peerGone(peer: string): void {
    this.#pauses.delete(peer);
    this.#returned.delete(peer);
    if (this.#session?.peer === peer) this.#session = null;
  }

  /**
   * Handles a comparison message.
   *
   * @throws CodecError if the message is malformed
   */
  message(data: Uint8Array, way: Way): void {
    const { slices, state } = this.#parts;
    const message = decodeComparison(data);
    const { node, isAnswer, number } = message;
    if (!message.spaces.every(({ ranges }) => isInOrder(ranges))) {
      throw new CodecError('ERR_CODEC_MALFORMED', 'ranges of a comparison are not in order');
    }
    if (!state.nodes.isActive(node) || !this.isWith(node)) return;
    const told: ComparedSpace[] = [];
    const asked = isAnswer ? this.#asked.get(number) : undefined;
    if (asked?.peer === node) {
      this.#asked.delete(number);
      if (message.spaces.length === 0) asked.holds();
    } else if (isAnswer) {
      const session = this.#session;
      if (session?.peer !== node || session.number !== number) return;
      session.endsAt = Infinity;
      slices.start(this.#narrow(message, told), () => {
        this.#goOn(session, told);
      });
    } else if (!message.spaces.some(({ name }) => this.#isShared(networkOf(name), node))) {
      return; // We are still joining or share no network. An empty answer would claim a match.
    } else if (this.#answering < QUESTIONS_AT_ONCE) {
      this.#answering += 1;
      const missing: StoredEntry[] = [];
      slices.start(this.#compare(message, told, missing), () => {
        this.#answering -= 1;
        this.#send(node, way, { isAnswer: true, number, settled: 0, spaces: told });
        this.#serve(node, missing);
      });
    } else state.counters.add('tables.comparisons.refused');
  }

  /**
   * Asks a member whether it has all our writes to a network up to a Lamport time.
   *
   * @param holds - called once if the member confirms, otherwise never
   * @returns a function that cancels the request
   */
  askForOwn(
    about: { readonly peer: string; readonly network: string; readonly upTo: number },
    holds: () => void,
  ): () => void {
    const { peer, network, upTo } = about;
    const { localName, store } = this.#parts.state;
    const begin = { owner: localName, time: 0, hash: 0 };
    const end = { owner: localName, time: upTo, hash: 0xffff_ffff };
    const spaces = spacesOf(network).map((name): ComparedSpace => {
      const { hashA, hashB } = measure(store, name, { after: begin, upTo: end }).sum;
      const before = { ...begin, kind: 'same', hashes: [], late: [] } as const;
      return { name, ranges: [before, { ...end, kind: 'sum', hashes: [hashA, hashB], late: [] }] };
    });
    const number = this.#nextNumber();
    this.#asked.set(number, { peer, holds });
    this.#send(peer, 'packets', { isAnswer: false, number, settled: 0, spaces });
    return () => this.#asked.delete(number);
  }

  /** Records that a stored entry beat a fetched one. */
  standsAbove(held: StoredEntry): void {
    if (!held.isCounted || held.group.state === 'hidden') this.#above.push(held);
  }

  /** After applying a peer's entries, sends back the recorded entries that beat them. */
  applied(peer: string): void {
    const above = this.#above;
    this.#above = [];
    this.#serve(peer, above);
  }

  #beginSoon(peer: string): void {
    const { clock, random } = this.#parts;
    if (this.#timer !== null || this.#isBusy()) return;
    this.#timer = clock.schedule(AGAIN_MS, () => {
      this.#timer = null;
      // Any returned member will do. Pick at random to spread the load.
      const [returned = peer] = sample(random, [...this.#returned], 1);
      this.#returned.clear();
      this.#begin(returned, 'packets', this.#settled);
    });
  }

  #isBusy(): boolean {
    return this.#session !== null && this.#parts.clock.now() < this.#session.endsAt;
  }

  #settle(): void {
    const { clock, state } = this.#parts;
    if (clock.now() - this.#settledAt < SETTLING_MS) return;
    this.#settledAt = clock.now();
    this.#settled = this.#nextSettled;
    this.#nextSettled = state.tableClock.time;
  }

  #sharedNetworks(peer: string): readonly string[] {
    const { attachments } = this.#parts.state;
    return attachments.joinedNetworks().filter((name) => this.#isShared(name, peer));
  }

  #isShared(network: string, peer: string): boolean {
    const { attachments } = this.#parts.state;
    const isSynced = attachments.joined(network)?.isSynced === true;
    return isSynced && attachments.isParticipant(network, peer);
  }

  #sharedSum(peer: string): Sum {
    const sum = noSum();
    for (const space of this.#sharedNetworks(peer).flatMap(spacesOf)) {
      addSum(sum, this.#parts.state.store.sumOf(space));
    }
    return sum;
  }

  #begin(peer: string, way: Way, settled: number): void {
    const { clock, random, state } = this.#parts;
    const spaces = this.#sharedNetworks(peer).flatMap(spacesOf);
    if (spaces.length === 0 || !state.nodes.isActive(peer)) return;
    const now = clock.now();
    const fetched = state.counters.get('tables.comparisons.fetched');
    const pause = this.#pauses.get(peer);
    const isVain = pause?.fetched === fetched;
    const lengthMs = isVain ? Math.min(2 * pause.lengthMs, LAST_PAUSE_MS) : FIRST_PAUSE_MS;
    this.#pauses.set(peer, { lengthMs, endsAt: now + lengthMs, fetched });
    this.#session = { peer, way, settled, answers: 0, number: 0, endsAt: 0 };
    state.counters.add('tables.comparisons.begun');
    const told = sample(random, spaces, MAX_COMPARED_RANGES).map((name): ComparedSpace => {
      const { hashA, hashB } = state.store.sumOf(name);
      return { name, ranges: [{ ...SPACE_END, kind: 'sum', hashes: [hashA, hashB], late: [] }] };
    });
    this.#goOn(this.#session, told);
  }

  #goOn(session: Session, spaces: readonly ComparedSpace[]): void {
    if (this.#session !== session) return;
    if (spaces.length === 0 || session.answers === MOST_ANSWERS) {
      this.#session = null;
      return;
    }
    session.answers += 1;
    session.number = this.#nextNumber();
    session.endsAt = this.#parts.clock.now() + PATIENCE_MS;
    const { peer, way, settled } = session;
    this.#send(peer, way, { isAnswer: false, number: session.number, settled, spaces });
  }

  #nextNumber(): number {
    this.#number = (this.#number + 1) >>> 0;
    return this.#number;
  }

  #send(peer: string, way: Way, message: Omit<Comparison, 'node'>): void {
    const { membership, state } = this.#parts;
    const inner = encodeComparison({ ...message, node: state.localName });
    const bytes = wrapGossip(GOSSIP_TYPE.comparison, inner);
    state.counters.add('tables.comparisons.bytes', bytes.length);
    if (way === 'packets' && bytes.length <= membership.packetRoomBytes()) {
      membership.sendPackets([peer], bytes);
    } else membership.sendStream(peer, bytes, () => undefined);
  }

  #serve(peer: string, entries: readonly StoredEntry[]): void {
    if (entries.length === 0 || this.#served.has(peer)) return;
    this.#served.add(peer);
    this.#parts.state.counters.add('tables.comparisons.sent', entries.length);
    this.#parts.bulkSync.tell({ peer, networks: [], owners: [], entries }, () => {
      this.#served.delete(peer);
    });
  }

  /** Describes each differing range by the sums of its parts, or by a list of its entries. */
  *#narrow({ spaces }: Comparison, told: ComparedSpace[]): Generator<number, void> {
    const { store } = this.#parts.state;
    let room = MAX_COMPARED_RANGES - 2 * PARTS;
    for (const { name, ranges } of spaces) {
      const parts = new RangeList();
      for (const { range, within } of boundsOf(ranges)) {
        // Ranges that do not fit wait for the next comparison.
        const isOpen = range.kind === 'differs' && parts.ranges.length < room;
        if (isOpen) for (const part of describe(store, name, within)) parts.add(part);
        else parts.pass(within.upTo);
        yield RANGE_BYTES;
      }
      if (!parts.hasAny) continue;
      told.push({ name, ranges: parts.ranges });
      room -= parts.ranges.length;
    }
  }

  /** Finds the ranges whose sums differ, and the entries missing from the peer's lists. */
  *#compare(
    { node, settled, spaces }: Comparison,
    told: ComparedSpace[],
    missing: StoredEntry[],
  ): Generator<number, void> {
    const { store } = this.#parts.state;
    const newest = Math.max(Number(settled), this.#settled);
    for (const { name, ranges } of spaces) {
      if (!this.#isShared(networkOf(name), node)) continue;
      const parts = new RangeList();
      for (const { range, within } of boundsOf(ranges)) {
        yield RANGE_BYTES;
        const [hashA = 0, hashB = 0] = range.hashes;
        if (range.kind === 'ids') {
          const [listed, late] = [idsOf(range.hashes), idsOf(range.late)];
          for (const entry of entriesIn(store, name, within)) {
            yield ENTRY_BYTES;
            const id = idOf(entry.hashA, entry.hashB);
            if (late.has(id)) entry.group.entries.uncount(entry);
            else if (entry.isCounted && entry.time <= newest && !listed.has(id))
              missing.push(entry);
          }
          parts.pass(within.upTo);
        } else if (
          range.kind === 'sum' &&
          !isSameSum({ hashA, hashB }, measure(store, name, within).sum)
        ) {
          parts.add({ ...within.upTo, kind: 'differs', hashes: [], late: [] });
        } else parts.pass(within.upTo);
      }
      if (parts.hasAny) told.push({ name, ranges: parts.ranges });
    }
  }
}

/** The ranges of one space. Merges adjacent skipped ranges. */
class RangeList {
  readonly ranges: ComparedRange[] = [];
  /** Whether any range was not skipped. */
  hasAny = false;

  add(range: ComparedRange): void {
    this.ranges.push(range);
    this.hasAny = true;
  }

  pass({ owner, time, hash }: SpacePlace): void {
    if (this.ranges.at(-1)?.kind === 'same') this.ranges.pop();
    this.ranges.push({ owner, time, hash, kind: 'same', hashes: [], late: [] });
  }
}

interface Bounded {
  readonly range: ComparedRange;
  readonly within: Range;
}

/** Ranges with both ends: each begins where the one before it ends. */
function* boundsOf(ranges: readonly ComparedRange[]): Generator<Bounded, void> {
  let after = SPACE_START;
  for (const range of ranges) {
    const upTo = endOf(range);
    yield { range, within: { after, upTo } };
    after = upTo;
  }
}

function isInOrder(ranges: readonly ComparedRange[]): boolean {
  for (const { within } of boundsOf(ranges)) {
    if (compareSpacePlaces(within.after, within.upTo) >= 0) return false;
  }
  return true;
}

function endOf({ owner, time, hash }: ComparedRange): SpacePlace {
  return { owner, time: Number(time), hash };
}

function idsOf(hashes: readonly number[]): ReadonlySet<number> {
  const ids = new Set<number>();
  for (let i = 0; i < hashes.length; i += 2) ids.add(idOf(hashes[i] ?? 0, hashes[i + 1] ?? 0));
  return ids;
}

/** 53 bits of the hash of an entry. */
function idOf(hashA: number, hashB: number): number {
  return (hashA >>> 0) * 2 ** 21 + (hashB >>> 11);
}

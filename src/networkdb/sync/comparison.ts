import type { ComparedSpace, Comparison } from '../../codec/index.ts';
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
import { encodeSum, isSameSum } from '../store/entries/sums.ts';
import type { TableState } from '../engine/table-state.ts';
import type { BulkSync } from './bulk-sync.ts';
import { LagTracker } from './lag.ts';
import {
  boundsOf,
  describe,
  entriesIn,
  hasOtherSum,
  isInOrder,
  measure,
  PARTS,
  RangeList,
  SPACE_END,
  sumOfNetworks,
  summarizeSpace,
  WHOLE_SPACE,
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
 * One comparison covers a limited number of ranges. If the ranges that it covered suggest that more than a
 * third of the entries are still missing, the next one asks for whole spaces, by sending an empty list.
 *
 * Sums exclude failed owners' entries and tombstones in the last sixth of their retention, because members
 * reap those at different times. If such an entry beats one that we fetched, we send it back to the peer.
 */

/** Delay before rechecking a mismatched sum. Most in-flight writes arrive by then. */
const RECHECK_MS = 500;

/** A comparison is abandoned after this long without an answer. */
const ANSWER_TIMEOUT_MS = 2_000;

/** Maximum rounds per comparison. Five 16-route splits are enough for a million entries. */
const MAX_ROUNDS = 12;

/** Bounds of the exponential backoff for a peer whose comparisons fetch nothing. */
const MIN_BACKOFF_MS = 1_000;
const MAX_BACKOFF_MS = 30_000;

/** How often the table clock is sampled. Writes older than the previous sample should have spread. */
const SETTLING_MS = 1_000;

/** Maximum number of requests handled concurrently. Other peers retry later. */
const MAX_CONCURRENT_REQUESTS = 8;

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
type Route = 'packets' | 'stream';

interface Session {
  readonly peer: string;
  readonly route: Route;
  readonly settled: number;
  rounds: number;
  /** Sequence number of the pending request. */
  number: number;
  endsAt: number;
}

/** How much the latest comparison covered. */
interface Coverage {
  /** Entries fetched, and entries refused by a limit, before it began. */
  readonly fetched: number;
  readonly refused: number;
  /** Our entries in the ranges that it listed, and in the differing ranges that did not fit. */
  listed: number;
  skipped: number;
  /** The spaces with ranges that did not fit. */
  readonly truncated: Set<string>;
}

interface Backoff {
  readonly lengthMs: number;
  readonly endsAt: number;
  /** Total entries fetched from all peers before the backoff. */
  readonly fetched: number;
}

/** Compares table checksums with peers and fetches missing entries. */
export class TableComparison {
  readonly lag: LagTracker;
  readonly #parts: TableComparisonParts;
  readonly #backoffs = new Map<string, Backoff>();
  /** Members that recently returned from a failure. */
  readonly #returned = new Set<string>();
  /** Members that we are currently sending missing entries to. */
  readonly #served = new Set<string>();
  /** Local entries that beat the ones we received. */
  #winners: StoredEntry[] = [];
  #session: Session | null = null;
  #coverage: Coverage | null = null;
  /** The peer named in the warning about refused entries, until our sums match or it is gone. */
  #divergedFrom: string | null = null;
  #timer: Timer | null = null;
  /** Pending `verify` requests, by sequence number. */
  readonly #asked = new Map<number, { readonly peer: string; readonly onMatch: () => void }>();
  #answering = 0;
  #number = 0;
  #hasReceivedSums = false;
  /** How `verify` sends its requests: by stream while acks bring no sums. */
  #verifyBy: Route = 'packets';
  /** The Lamport time up to which writes should have spread, and its next value. */
  #settled = 0;
  #nextSettled = 0;
  #settledAt = 0;

  constructor(parts: TableComparisonParts) {
    this.#parts = parts;
    this.lag = new LagTracker(parts.clock);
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
    return encodeSum(sumOfNetworks(this.#parts.state.store, this.#sharedNetworks(peer)));
  }

  /** Handles the checksum in a peer's ack. */
  heardSum(peer: string, bytes: Uint8Array): void {
    const { clock, state } = this.#parts;
    if (bytes.length !== SUM_BYTES || !this.isWith(peer)) return;
    this.#hasReceivedSums = true;
    this.#verifyBy = 'packets';
    this.#settle();
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    const theirs = { hashA: view.getInt32(0), hashB: view.getInt32(4) };
    const networks = this.#sharedNetworks(peer);
    if (networks.length === 0) this.lag.forget(peer);
    if (isSameSum(theirs, sumOfNetworks(state.store, networks))) {
      if (networks.length > 0) this.lag.record(peer, 0);
      if (this.#divergedFrom === peer) this.#divergedFrom = null;
      this.#backoffs.delete(peer);
      return;
    }
    const isPaused = (this.#backoffs.get(peer)?.endsAt ?? 0) > clock.now();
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
    const hasReceivedSums = this.#hasReceivedSums;
    this.#hasReceivedSums = false;
    if (hasReceivedSums || this.#isBusy()) return;
    const { attachments, localName } = state;
    const others = new Set(
      attachments.joinedNetworks().flatMap((network) => attachments.participants(network)),
    );
    const peers = [...others].filter((name) => name !== localName && this.isWith(name));
    const [peer] = sample(random, peers, 1);
    if (peer === undefined) return;
    this.#verifyBy = 'stream';
    this.#begin(peer, 'stream', Number.MAX_SAFE_INTEGER);
  }

  peerGone(peer: string): void {
    this.#backoffs.delete(peer);
    this.#returned.delete(peer);
    if (this.#divergedFrom === peer) this.#divergedFrom = null;
    this.lag.forget(peer);
    if (this.#session?.peer === peer) this.#session = null;
  }

  /**
   * Handles a comparison message.
   *
   * @throws CodecError if the message is malformed
   */
  message(data: Uint8Array, route: Route): void {
    const { slices, state } = this.#parts;
    const message = decodeComparison(data);
    const { node, isAnswer, number } = message;
    if (!message.spaces.every(({ ranges }) => isInOrder(ranges))) {
      throw new CodecError('ERR_CODEC_MALFORMED', 'ranges of a comparison are not in order');
    }
    if (!state.nodes.isActive(node) || !this.isWith(node)) return;
    const asked = isAnswer ? this.#asked.get(number) : undefined;
    if (asked?.peer === node) {
      this.#asked.delete(number);
      if (message.spaces.length === 0) asked.onMatch();
    } else if (isAnswer) {
      const session = this.#session;
      if (session?.peer !== node || session.number !== number) return;
      session.endsAt = Infinity;
      const outgoing: ComparedSpace[] = [];
      slices.start(this.#narrow(message, outgoing), () => {
        this.#nextRound(session, outgoing);
      });
    } else if (!message.spaces.some(({ name }) => this.#isShared(networkOf(name), node))) {
      return; // We are still joining or share no network. An empty answer would claim a match.
    } else if (this.#answering < MAX_CONCURRENT_REQUESTS) this.#answer(message, route);
    else state.counters.add('tables.comparisons.refused');
  }

  /**
   * Asks a member whether its sums match ours in some ranges of one network. Transfers no entries.
   *
   * @param onMatch - called once if the member confirms, otherwise never
   * @returns a function that cancels the request
   */
  verify(peer: string, spaces: readonly ComparedSpace[], onMatch: () => void): () => void {
    const number = this.#nextNumber();
    this.#asked.set(number, { peer, onMatch });
    this.#send(peer, this.#verifyBy, { isAnswer: false, number, settled: 0, spaces });
    return () => this.#asked.delete(number);
  }

  /** Records that a stored entry beat a fetched one. */
  standsAbove(held: StoredEntry): void {
    if (!held.isCounted || held.group.state === 'hidden') this.#winners.push(held);
  }

  /** After applying a peer's entries, sends back the recorded entries that beat them. */
  applied(peer: string): void {
    const winners = this.#winners;
    this.#winners = [];
    this.#serve(peer, winners);
    if (this.#coverage === null || this.#refusedCount() === this.#coverage.refused) return;
    // Forget the coverage, because a whole table would be refused too.
    this.#coverage = null;
    const { counters, limits } = this.#parts.state;
    counters.add('tables.comparisons.limited');
    if (this.#divergedFrom === null) limits.diverged(peer);
    this.#divergedFrom ??= peer;
  }

  #refusedCount(): number {
    const { counters } = this.#parts.state;
    return counters.get('tables.dropped.limit') + counters.get('tables.dropped.value');
  }

  /** The spaces that the last comparison did not finish, if more than a third of their entries seem missing. */
  #spacesToFetchWhole(fetchedNow: number): ReadonlySet<string> {
    if (this.#coverage === null) return new Set();
    const { fetched, listed, skipped, truncated } = this.#coverage;
    const missing = ((fetchedNow - fetched) / Math.max(1, listed)) * skipped;
    let total = missing;
    for (const space of truncated)
      total += measure(this.#parts.state.store, space, WHOLE_SPACE).size;
    return missing > total / 3 ? truncated : new Set();
  }

  #answer(request: Comparison, route: Route): void {
    const { slices, state } = this.#parts;
    const { node, number, settled, spaces } = request;
    const outgoing: ComparedSpace[] = [];
    const missing: StoredEntry[] = [];
    this.#answering += 1;
    slices.start(this.#compare(request, outgoing, missing), () => {
      this.#answering -= 1;
      this.#send(node, route, { isAnswer: true, number, settled: 0, spaces: outgoing });
      this.#serve(node, missing);
      // A request from `verify` has no settled time, and covers too little to measure lag.
      if (Number(settled) === 0 || !state.nodes.isActive(node)) return;
      const isFirst = spaces.every(
        ({ ranges }) => ranges.length === 1 && ranges[0]?.kind === 'sum',
      );
      this.lag.addRound(node, { missing: missing.length, isFirst, isLast: outgoing.length === 0 });
    });
  }

  #beginSoon(peer: string): void {
    const { clock, random } = this.#parts;
    if (this.#timer !== null || this.#isBusy()) return;
    this.#timer = clock.schedule(RECHECK_MS, () => {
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

  #begin(peer: string, route: Route, settled: number): void {
    const { clock, random, state } = this.#parts;
    const spaces = this.#sharedNetworks(peer).flatMap(spacesOf);
    if (spaces.length === 0 || !state.nodes.isActive(peer)) return;
    const now = clock.now();
    const fetched = state.counters.get('tables.comparisons.fetched');
    const backoff = this.#backoffs.get(peer);
    const wasFruitless = backoff?.fetched === fetched;
    const lengthMs = wasFruitless ? Math.min(2 * backoff.lengthMs, MAX_BACKOFF_MS) : MIN_BACKOFF_MS;
    this.#backoffs.set(peer, { lengthMs, endsAt: now + lengthMs, fetched });
    this.#session = { peer, route, settled, rounds: 0, number: 0, endsAt: 0 };
    state.counters.add('tables.comparisons.begun');
    const whole = this.#spacesToFetchWhole(fetched);
    if (spaces.some((name) => whole.has(name))) state.counters.add('tables.comparisons.whole');
    const refused = this.#refusedCount();
    this.#coverage = { fetched, refused, listed: 0, skipped: 0, truncated: new Set() };
    const outgoing = sample(random, spaces, MAX_COMPARED_RANGES).map((name): ComparedSpace =>
      whole.has(name)
        ? { name, ranges: [{ ...SPACE_END, kind: 'ids', hashes: [], late: [] }] }
        : summarizeSpace(state.store, name),
    );
    this.#nextRound(this.#session, outgoing);
  }

  #nextRound(session: Session, spaces: readonly ComparedSpace[]): void {
    if (this.#session !== session) return;
    if (spaces.length === 0 || session.rounds === MAX_ROUNDS) {
      this.#session = null;
      return;
    }
    session.rounds += 1;
    session.number = this.#nextNumber();
    session.endsAt = this.#parts.clock.now() + ANSWER_TIMEOUT_MS;
    const { peer, route, settled } = session;
    this.#send(peer, route, { isAnswer: false, number: session.number, settled, spaces });
  }

  #nextNumber(): number {
    this.#number = (this.#number + 1) >>> 0;
    return this.#number;
  }

  #send(peer: string, route: Route, message: Omit<Comparison, 'node'>): void {
    const { membership, state } = this.#parts;
    const inner = encodeComparison({ ...message, node: state.localName });
    const bytes = wrapGossip(GOSSIP_TYPE.comparison, inner);
    state.counters.add('tables.comparisons.bytes', bytes.length);
    if (route === 'packets' && bytes.length <= membership.sender.packetRoomBytes) {
      membership.sender.sendToMembers([peer], bytes);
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
  *#narrow({ spaces }: Comparison, outgoing: ComparedSpace[]): Generator<number, void> {
    const { store } = this.#parts.state;
    const coverage = this.#coverage;
    let room = MAX_COMPARED_RANGES - 2 * PARTS;
    for (const { name, ranges } of spaces) {
      const parts = new RangeList();
      for (const { range, within } of boundsOf(ranges)) {
        // Ranges that do not fit wait for the next comparison.
        const isOpen = range.kind === 'differs' && parts.ranges.length < room;
        if (isOpen) for (const part of describe(store, name, within)) parts.add(part);
        else parts.skip(within.upTo);
        if (coverage !== null && range.kind === 'differs' && !isOpen) {
          const { size } = measure(store, name, within);
          coverage.skipped += size;
          if (size > 0) coverage.truncated.add(name);
        }
        yield RANGE_BYTES;
      }
      for (const { kind, hashes } of parts.ranges) {
        if (coverage !== null && kind === 'ids') coverage.listed += hashes.length / 2;
      }
      if (!parts.hasAny) continue;
      outgoing.push({ name, ranges: parts.ranges });
      room -= parts.ranges.length;
    }
  }

  /** Finds the ranges whose sums differ, and the entries missing from the peer's lists. */
  *#compare(
    { node, settled, spaces }: Comparison,
    outgoing: ComparedSpace[],
    missing: StoredEntry[],
  ): Generator<number, void> {
    const { store } = this.#parts.state;
    const newest = Math.max(Number(settled), this.#settled);
    for (const { name, ranges } of spaces) {
      if (!this.#isShared(networkOf(name), node)) continue;
      const parts = new RangeList();
      for (const { range, within } of boundsOf(ranges)) {
        yield RANGE_BYTES;
        if (range.kind === 'ids') {
          const [listed, late] = [idsOf(range.hashes), idsOf(range.late)];
          for (const entry of entriesIn(store, name, within)) {
            yield ENTRY_BYTES;
            const id = idOf(entry.hashA, entry.hashB);
            if (late.has(id)) entry.group.entries.uncount(entry);
            else if (entry.isCounted && entry.time <= newest && !listed.has(id))
              missing.push(entry);
          }
          parts.skip(within.upTo);
        } else if (hasOtherSum(store, name, { range, within })) {
          parts.add({ ...within.upTo, kind: 'differs', hashes: [], late: [] });
        } else parts.skip(within.upTo);
      }
      if (parts.hasAny) outgoing.push({ name, ranges: parts.ranges });
    }
  }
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

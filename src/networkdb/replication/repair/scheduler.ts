import { decodeComparison, equalBytes, NO_BYTES } from '../../../codec/index.ts';
import type { Timer } from '../../../runtime/index.ts';
import { CodecError, sample } from '../../../runtime/index.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import type { Uses } from '../../replica/context.ts';
import { noteDate } from '../../replica/peers/dates.ts';
import type { StoredEntry } from '../../store/entry.ts';
import type { Checksum } from '../../store/checksums.ts';
import { encodeChecksum } from '../../store/checksums.ts';
import { networkOf } from '../../store/keyspaces.ts';
import type { LinkWatermarks } from '../spread/outboxes/link-watermarks.ts';
import type { BulkSync } from '../sync/bulk-sync.ts';
import { comparedNetworks, comparingOn } from '../../replica/peers/sharing.ts';
import type { Route } from '../compare/client.ts';
import { ComparisonClient } from '../compare/client.ts';
import { PeerChecksums } from './peer-checksums.ts';
import { isInOrder } from '../compare/ranges.ts';
import { RepairRun } from './comparison.ts';
import type { LinkBacklogs } from './server.ts';
import { ComparisonServer } from './server.ts';

/*
 * Schedules anti-entropy: decides when to compare tables, and with which peer. In a repair, we compare checksums with
 * one peer in several rounds, and fetch the entries that we lack. An invitation is a message that asks a peer to start
 * a repair with its sender. A node runs one repair (`comparison.ts`) at a time, so it receives nothing twice.
 *
 *   a peer's ack has another checksum            compare after 500 ms; during writes, only at the second mismatch
 *   a peer returns, or invites us                compare at once, by stream if the invitation came so
 *   a peer hands its entries over to us          compare at once, even during a backoff
 *   a flush looks for entries that we deleted    compare thoroughly at once, even during a backoff
 *   a repair fetched entries                     invite a few members, which may lack them too
 *   a repair fetched nothing                     back off; if it skipped ranges, repeat it thoroughly
 *   what we lack is still arriving by link       fetch none of it, and compare again at the next mismatch
 *   packets have stopped arriving at all         compare at once, by stream
 *   such a repair has found a difference         invite the peer by stream, since no ack shows it what it lacks
 *   no acks arrive                               compare thoroughly once a round, by stream
 *
 * A thorough repair also examines the ranges that an ordinary one skips to save traffic.
 *
 * Fetched entries are not gossiped. Invitations spread them as fast as gossip would, and each member receives them
 * once.
 *
 * Checksums exclude two kinds of entries. Counting those of failed owners would make each joiner fetch
 * entries that nobody can read. Counting tombstones in the last sixth of their retention would make
 * checksums differ, because members reap them at different times. If an excluded entry beats one that we
 * fetched, we send it back to the peer.
 */

type Context = Uses<
  | 'attachments'
  | 'clock'
  | 'countdown'
  | 'counters'
  | 'expiry'
  | 'versionVectors'
  | 'life'
  | 'limits'
  | 'localName'
  | 'membership'
  | 'nodes'
  | 'options'
  | 'random'
  | 'slices'
  | 'replica'
  | 'store'
  | 'tableClock'
>;

/** Delay before rechecking a mismatched checksum. Most in-flight writes arrive by then. */
const RECHECK_MS = 500;

/** Many members often return at once. We collect them for this long and pick a few at random, to spread the load. */
const GATHER_MS = 20;
/** Of the peers that are waiting for a prompt repair, this many are kept. The others are dropped. */
const MAX_URGENT = 3;

/** Time that a peer gets to catch up before we compare with it thoroughly. */
const CATCH_UP_MS = 3_000;

/** Bounds of the exponential backoff for a peer whose comparisons fetch nothing. */
const MIN_BACKOFF_MS = 1_000;
const MAX_BACKOFF_MS = 30_000;

/** The longest backoff for a peer that does not answer. It is short because that peer may well hold something new. */
const SILENT_BACKOFF_MS = 4_000;

/** How often the table clock is sampled. */
const SAMPLE_MS = 1_000;

/** Random members invited after a repair, besides its peer and the next member by name. */
const RANDOM_INVITATIONS = 3;

/** The members to invite are drawn from at most this many networks, which bounds the work. */
const INVITED_NETWORKS = 8;

/** Stands for the checksum of empty tables, in one byte. Zero bytes would mean that the ack has no checksum at all. */
const EMPTY_CHECKSUM = Uint8Array.of(0);

type Cause = 'mismatch' | 'urgent' | 'thorough';

/** Receives the result of `searchForDeleted`: true if the peer was shown to hold no entry that we have deleted. */
type OnSearched = (hasNone: boolean) => void;

/** Compares table checksums with peers and fetches missing entries. */
export class RepairScheduler {
  readonly client: ComparisonClient;
  readonly server: ComparisonServer;
  readonly checksums: PeerChecksums;
  /** Called with the networks that a peer asks to compare. */
  onAsked: (peer: string, network: string) => void = () => undefined;
  readonly #state: Context;
  readonly #bulkSync: BulkSync;
  readonly #watermarks: LinkWatermarks;
  /**
   * Sends the touches (moved deadlines) that this node is holding for a batch. It is called before a comparison is
   * handled. A touch has the Lamport time of an old write, so a repair would take it for lost, fetch it, and invite
   * further repairs.
   */
  readonly #sendTouches: () => void;
  readonly #backoffs = new Map<string, { readonly lengthMs: number; readonly endsAt: number }>();
  /** Members that probably hold entries that we lack, and with which we will therefore start a repair soon. */
  #urgent = new Set<string>();
  /** Those of them whose invitation came by stream. */
  readonly #invitedByStream = new Set<string>();
  /** By peer: the callers of `searchForDeleted` whose repair has not begun. */
  readonly #searches = new Map<string, OnSearched[]>();
  #repair: RepairRun | null = null;
  /** Starts the next repair. */
  #timer: Timer | null = null;
  /** Local entries that beat fetched ones, but that the checksums exclude. They will be sent back to the peer. */
  readonly #winners: StoredEntry[] = [];
  /** Whether a fetched entry has been stored since the latest repair began. */
  #hasFetched = false;
  /** Whether an entry that we had deleted has arrived since the latest repair began. */
  #hasReceivedDeleted = false;
  /** Whether a limit has refused an entry since the latest repair began, and whether that has been reported. */
  #refusal: 'none' | 'new' | 'reported' = 'reported';
  /**
   * The peer that the warning about refused entries has named. The warning is not repeated until our checksums match
   * that peer's, or the peer is gone.
   */
  #divergedFrom: string | null = null;
  /** Whether the latest checksum in an ack matched ours. Null if none has arrived in this round. */
  #hasMatched: boolean | null = null;
  /**
   * The stable time: writes up to this Lamport time should have reached every member, and a repair fetches no later
   * ones. Messages carry it as `settled`.
   */
  #stableTime = 0;
  /** The latest sample of the table clock. It becomes the stable time at the next sample. */
  #sample = { time: 0, at: 0 };

  constructor(
    state: Context,
    bulkSync: BulkSync,
    links: LinkBacklogs,
    watermarks: LinkWatermarks,
    sendTouches: () => void,
  ) {
    this.#sendTouches = sendTouches;
    this.#state = state;
    this.#bulkSync = bulkSync;
    this.#watermarks = watermarks;
    this.checksums = new PeerChecksums(state);
    this.client = new ComparisonClient(state);
    this.server = new ComparisonServer(state, bulkSync, links);
  }

  /** Returns the checksum of the networks shared with a peer, for our ack to its probe. */
  checksumFor(peer: string): Uint8Array {
    return this.#encoded(this.checksums.checksumFor(peer), peer);
  }

  #encoded(checksum: Checksum | null, peer: string): Uint8Array {
    if (!isCurrent(this.#state, peer)) return NO_BYTES;
    this.#sampleClock();
    return checksum === null || (checksum.hashA === 0 && checksum.hashB === 0)
      ? EMPTY_CHECKSUM
      : encodeChecksum(checksum);
  }

  /** Handles the checksum in a peer's ack. */
  heardChecksum(peer: string, theirs: Uint8Array): void {
    const checksum = this.checksums.checksumFor(peer);
    const ours = this.#encoded(checksum, peer);
    if (ours.length === 0 || theirs.length === 0) return;
    const isFirstMismatch = this.#hasMatched === true && !this.#backoffs.has(peer);
    this.#hasMatched = equalBytes(ours, theirs);
    this.client.route = 'packets';
    if (checksum === null) this.server.lag.forget(peer);
    else if (this.#hasMatched) this.server.lag.record(peer, 0);
    if (this.#hasMatched) return this.#forgive(peer);
    if (!this.#isIdle || this.#backoffMs(peer) > 0) return;
    this.#plan(RECHECK_MS, () => {
      // If the previous ack matched and our checksum has changed since this one, a write in flight was
      // the likely cause, so we wait. The backoff of 0 ms delays nothing. It records the mismatch,
      // so that the next one with this peer starts a repair.
      if (isFirstMismatch && !equalBytes(ours, this.checksumFor(peer))) this.#backOff(peer, 0);
      else this.#begin(peer, 'mismatch');
    });
  }

  /** Compares soon with a peer that probably holds entries that we lack, such as one that has returned. */
  hurry(peer: string): void {
    if (!isCurrent(this.#state, peer)) return;
    if (this.#urgent.size === 0 && this.#repair === null) this.#planUrgent();
    this.#urgent.add(peer);
  }

  /** Like `hurry`, for a node that no packet reaches, and so no checksum either. */
  hurryByStream(peer: string): void {
    this.client.route = 'stream';
    this.hurry(peer);
  }

  /**
   * Asks a peer to fetch all our entries now, because this node is about to leave. Repairs usually leave out the latest
   * writes, which their writers are still sending. But a writer may have crashed, and a leaving node cannot wait to
   * find out. So it raises its stable time to cover all its entries, and sends that time in the invitation.
   */
  handOverTo(peer: string): void {
    this.#raiseStableTime(this.#state.tableClock.time);
    this.client.invite(peer, this.#stableTime);
  }

  /**
   * Fetches all entries that a peer holds and we lack. Those that we had deleted are deleted again as they arrive.
   *
   * @param done - called once, with true if the repair was complete and brought no such entry
   */
  searchForDeleted(peer: string, done: OnSearched): void {
    if (!isCurrent(this.#state, peer)) return done(false);
    this.#searches.set(peer, [...(this.#searches.get(peer) ?? []), done]);
    this.hurry(peer);
  }

  /**
   * Runs periodically. If no ack has carried a checksum since the last round, packets may be blocked, so this starts a
   * repair with one peer by stream.
   */
  round(): void {
    const state = this.#state;
    const hasReceivedChecksums = this.#hasMatched !== null;
    this.#hasMatched = null;
    if (hasReceivedChecksums || !this.#isIdle) return;
    const [peer] = sample(state.random, comparingOn(state, state.attachments.heldNetworks()), 1);
    if (peer === undefined) return;
    this.client.route = 'stream';
    this.#begin(peer, 'thorough');
  }

  peerGone(peer: string): void {
    this.#urgent.delete(peer);
    this.#invitedByStream.delete(peer);
    for (const done of this.#takeSearches(peer)) done(false);
    if (this.#repair?.peer === peer) this.#repair.finish();
    this.#forgive(peer);
    this.server.peerGone(peer);
  }

  /**
   * Handles a comparison message.
   *
   * @throws CodecError if the message is malformed
   */
  message(data: Uint8Array, route: Route): void {
    const message = decodeComparison(data);
    const { node, isAnswer, keyspaces } = message;
    if (!keyspaces.every(({ ranges }) => isInOrder(ranges))) {
      throw new CodecError('ERR_CODEC_MALFORMED', 'ranges of a comparison are not in order');
    }
    // Each repeat of a keyspace could ask for another copy of its entries.
    if (new Set(keyspaces.map(({ name }) => name)).size < keyspaces.length) {
      throw new CodecError('ERR_CODEC_MALFORMED', 'a comparison names a key space twice');
    }
    if (message.isOffer === true) return this.#bulkSync.offered(message, route);
    if (message.unfinished !== undefined) return this.#bulkSync.unfinished(message);
    if (isAnswer && this.#bulkSync.deltaSender.answered(message, route)) return;
    if (!this.#state.nodes.isActive(node) || !isCurrent(this.#state, node)) return;
    this.#sendTouches();
    this.#sampleClock();
    // The peer has sent entries, and says up to which time it thinks that writes have spread. We
    // adopt that time if it is later than ours. Otherwise we would treat those entries as still in
    // flight, and might withhold them from the members that we invite next.
    if (message.hasEntries === true && this.#state.tableClock.judge(message.settled) === 'ok')
      this.#raiseStableTime(Number(message.settled));
    if (message.date !== undefined) noteDate(this.#state, node, message.date);
    if (isAnswer) return this.client.answered(message);
    for (const { name } of keyspaces) this.onAsked(node, networkOf(name));
    if (message.wantsMemory === true) this.server.shareVectors(message, route);
    else if (keyspaces.length > 0) this.server.answer(message, route, this.#stableTime);
    else this.#invited(node, Number(message.settled) > 0, route);
  }

  /** Records that an entry from a repair was stored. */
  fetched(): void {
    this.#hasFetched = true;
    this.#state.counters.add('tables.comparisons.fetched');
  }

  /** Records that a peer has sent a live entry that we had deleted, and have no tombstone for. */
  receivedDeleted(): void {
    this.#hasReceivedDeleted = true;
  }

  /** Records that a limit refused an entry. */
  refused(): void {
    if (this.#refusal === 'none') this.#refusal = 'new';
  }

  /**
   * Records that a stored entry beat a fetched one. If the checksums exclude the stored entry, the peer would never
   * fetch it, so it is queued to be sent back.
   */
  noteNewerLocal(held: StoredEntry): void {
    if (!held.isCounted || held.group.state === 'hidden') this.#winners.push(held);
  }

  /** Handles a chunk of a peer's entries that has been applied. */
  applied(peer: string, isLast: boolean): void {
    const { counters, limits } = this.#state;
    this.server.send(peer, this.#winners.splice(0));
    // On a slow path, entries can arrive after their repair has timed out and started a backoff.
    // They show that comparing with this peer is useful, so end the backoff.
    if (this.#hasFetched) this.#backoffs.delete(peer);
    if (this.#refusal === 'new') {
      this.#refusal = 'reported';
      counters.add('tables.comparisons.limited');
      if (this.#divergedFrom === null) limits.diverged(peer);
      this.#divergedFrom ??= peer;
    }
    if (this.#repair?.peer === peer) this.#repair.received(isLast);
  }

  get #isIdle(): boolean {
    return this.#repair === null && this.#timer === null;
  }

  /**
   * Handles a peer's invitation to start a repair. It is ignored during a long backoff. A short backoff means that
   * just one repair fetched nothing, and the peer may have received entries since. A leaving peer's invitation is never
   * ignored, because that peer now sends entries that it left out before, and will soon be gone.
   */
  #invited(peer: string, isHandOver: boolean, route: Route): void {
    // If neither side gets packets, both compare by stream at their own pace.
    const isNeedless = route === 'stream' && this.client.route === 'stream';
    if (!isHandOver && (isNeedless || this.#backoffMs(peer) > MIN_BACKOFF_MS)) return;
    if (route === 'stream') this.#invitedByStream.add(peer);
    this.hurry(peer);
  }

  /** Schedules the next repair, in place of any that was scheduled before. */
  #plan(delayMs: number, begin: () => void): void {
    this.#timer?.cancel();
    this.#timer = this.#state.life.after(delayMs, () => {
      this.#timer = null;
      begin();
    });
  }

  #planUrgent(): void {
    this.#plan(GATHER_MS, () => {
      const [peer, ...later] = sample(this.#state.random, [...this.#urgent], MAX_URGENT);
      this.#urgent = new Set([...later, ...this.#searches.keys()].filter((it) => it !== peer));
      if (peer !== undefined) this.#begin(peer, 'urgent');
    });
  }

  #begin(peer: string, cause: Cause): void {
    this.#hasFetched = false;
    this.#hasReceivedDeleted = false;
    this.#refusal = 'none';
    const searches = this.#takeSearches(peer);
    // A repair usually leaves out the latest writes, because gossip is still delivering them. It asks for all writes if
    // it serves `searchForDeleted`, which must miss nothing, or if packets do not get through, so that no gossip is in
    // flight. `settled` is at least 1, because 0 would ask the peer only to check the checksums.
    const isByStream = this.#invitedByStream.delete(peer);
    const awaitsGossip = this.client.route === 'packets' && !isByStream && searches.length === 0;
    const repair = new RepairRun(this.#state, this.client, {
      peer,
      settled: awaitsGossip ? Math.max(1, this.#stableTime) : Number.MAX_SAFE_INTEGER,
      arriving: (keyspace) => (searches.length === 0 ? this.#watermarks.in(keyspace) : []),
      isThorough: cause === 'thorough' || searches.length > 0,
      isAwaited: searches.length > 0,
      isByStream,
      done: () => {
        if (this.client.route === 'stream' && !isByStream && repair.hasDiffered)
          this.client.invite(peer);
        this.#ended(repair, cause);
        for (const done of searches) done(repair.isComplete && !this.#hasReceivedDeleted);
      },
    });
    this.#repair = repair;
    repair.start();
  }

  #takeSearches(peer: string): readonly OnSearched[] {
    const searches = this.#searches.get(peer) ?? [];
    this.#searches.delete(peer);
    return searches;
  }

  #ended(repair: RepairRun, cause: Cause): void {
    const { peer, isAnswered, hasDiffered, hasWithheld, isPartial, isPeerBehind } = repair;
    this.#repair = null;
    if (this.#hasFetched) {
      // Invite others only if packets get through. Otherwise every new write arrives by repair, and invitations would
      // never end.
      if (this.client.route === 'packets') this.#inviteOthers(peer);
      if (isPartial) this.#urgent.add(peer);
    } else if (hasWithheld) {
      // The peer left out entries that a link is still bringing. Do not delay the next repair, because we need them
      // from the peer if that link breaks.
      this.#backOff(peer, 0);
    } else {
      if (!isAnswered) this.#backOff(peer, SILENT_BACKOFF_MS);
      else if (hasDiffered || cause === 'mismatch') this.#backOff(peer, MAX_BACKOFF_MS);
      if (isPeerBehind) this.client.invite(peer);
      if (isPartial && cause !== 'thorough')
        this.#plan(CATCH_UP_MS, () => this.#begin(peer, 'thorough'));
    }
    if (this.#urgent.size > 0) this.#planUrgent();
  }

  /**
   * Invites members to fetch what we have just fetched. Random ones spread it quickly, and the next member by name
   * covers those that chance leaves out.
   */
  #inviteOthers(peer: string): void {
    const { localName, random } = this.#state;
    const networks = sample(random, comparedNetworks(this.#state, peer), INVITED_NETWORKS);
    const peers = comparingOn(this.#state, networks).sort();
    const next = peers.find((name) => name > localName) ?? peers[0];
    if (next === undefined) return;
    for (const name of new Set([peer, next, ...sample(random, peers, RANDOM_INVITATIONS)]))
      this.client.invite(name);
  }

  /** The full length of a peer's running backoff, or 0. */
  #backoffMs(peer: string): number {
    const { lengthMs = 0, endsAt = 0 } = this.#backoffs.get(peer) ?? {};
    return endsAt > this.#state.clock.now() ? lengthMs : 0;
  }

  #backOff(peer: string, maxMs: number): void {
    if (!this.#state.nodes.isActive(peer)) return;
    const doubledMs = 2 * (this.#backoffs.get(peer)?.lengthMs ?? 0);
    const lengthMs = Math.min(Math.max(MIN_BACKOFF_MS, doubledMs), maxMs);
    this.#backoffs.set(peer, { lengthMs, endsAt: this.#state.clock.now() + lengthMs });
  }

  #forgive(peer: string): void {
    this.#backoffs.delete(peer);
    if (this.#divergedFrom === peer) this.#divergedFrom = null;
  }

  #raiseStableTime(time: number): void {
    this.#stableTime = Math.max(this.#stableTime, time);
    this.#sample.time = Math.max(this.#sample.time, this.#stableTime);
  }

  #sampleClock(): void {
    const { clock, tableClock } = this.#state;
    if (clock.now() - this.#sample.at < SAMPLE_MS) return;
    this.#stableTime = this.#sample.time;
    this.#sample = { time: tableClock.time, at: clock.now() };
  }
}

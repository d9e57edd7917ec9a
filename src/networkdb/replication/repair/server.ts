import type { ComparedRange, ComparedKeyspace, Comparison } from '../../../codec/index.ts';
import type { Links } from '../../links/links.ts';
import type { Uses } from '../../replica/context.ts';
import { dateFor } from '../../replica/peers/dates.ts';
import { currentWrite } from '../../replica/write.ts';
import type { StoredEntry } from '../../store/entry.ts';
import { isExpiredEntry } from '../../store/entry.ts';
import { isLasting, networkOf } from '../../store/keyspaces.ts';
import type { BulkSync } from '../sync/bulk-sync.ts';
import { MIN_RATE, rateCheck, slowRateOf } from '../sync/unfinished-answers.ts';
import { isShared } from '../../replica/peers/sharing.ts';
import type { Route } from '../compare/client.ts';
import { answerHead, sendComparison } from '../compare/client.ts';
import { LagTracker } from './lag.ts';
import {
  boundsOf,
  entriesIn,
  hasChecksum,
  measure,
  RANGE_BYTES,
  rangeTo,
  skipTo,
  timeTotalOf,
} from '../compare/ranges.ts';

type Context = Uses<
  | 'attachments'
  | 'clock'
  | 'countdown'
  | 'counters'
  | 'expiry'
  | 'versionVectors'
  | 'life'
  | 'localName'
  | 'membership'
  | 'nodes'
  | 'options'
  | 'slices'
  | 'replica'
  | 'store'
>;

/** What the server needs to know about the links: whether writes are still queued for a peer. */
export type LinkBacklogs = Pick<Links, 'isBehindWithWrites' | 'isOpen'>;

/** What we have found by comparing a request's ranges with our entries. */
interface Findings {
  readonly differing: ComparedKeyspace[];
  /** The entries to send. */
  readonly missing: StoredEntry[];
  /** How many further entries the peer lacks. They are not sent, because the peer expects them over a link. */
  withheldCount: number;
}

/** Maximum number of requests handled concurrently. Other peers retry later. */
const MAX_CONCURRENT_REQUESTS = 8;

/**
 * The most packets that one repair sends if no stream reaches the peer. This many fit into a receive buffer. The next
 * repair sends the remaining entries.
 */
const MAX_PACKETS = 128;

/** The cost of examining one entry, in the bytes by which the scheduler (`slices.ts`) limits the work per turn. */
const ENTRY_BYTES = 64;

/**
 * Answers the requests of a peer that compares tables with us (`comparison.ts`). If a request gives a range's checksum,
 * the answer says whether ours differs. If it lists a range's entries, we send those that the list lacks.
 */
export class ComparisonServer {
  readonly lag: LagTracker;
  readonly #state: Context;
  readonly #bulkSync: BulkSync;
  readonly #links: LinkBacklogs;
  /** Members that we are sending entries to. */
  readonly #receivers = new Set<string>();
  /**
   * By member: the number of the latest request for which we sent entries. A repeat of that request must not get them
   * again.
   */
  readonly #lastServed = new Map<string, number>();
  /** The requests being compared, by number and member. Their resent copies are ignored. */
  readonly #running = new Set<string>();
  /** Whether the latest chunk of a running repair was slow. */
  #isSlow = false;

  constructor(state: Context, bulkSync: BulkSync, links: LinkBacklogs) {
    this.#state = state;
    this.#bulkSync = bulkSync;
    this.#links = links;
    this.lag = new LagTracker(state.clock);
  }

  peerGone(peer: string): void {
    this.#lastServed.delete(peer);
    this.lag.forget(peer);
  }

  /** @param settled - the Lamport time up to which we think that writes have spread */
  answer(request: Comparison, route: Route, settled: number): void {
    const state = this.#state;
    const { node, number } = request;
    const newest = Math.max(Number(request.settled), settled);
    // A request whose `settled` is 0 is a check: it only asks whether the checksums match, and fetches nothing.
    const isRepair = Number(request.settled) > 0;
    const reply = (
      keyspaces: readonly ComparedKeyspace[],
      hasEntries = false,
      hasWithheld = false,
    ): void => {
      // A flush counts a member whose checksums match as holding its writes. A node that is leaving will
      // not keep them, so it does not answer a check.
      if (!isRepair && state.life.hasLeft) return;
      const date = dateFor(state, node);
      const answer = {
        ...answerHead(state, request),
        ...(date > 0 && { date }),
        keyspaces,
        ...(hasEntries && { hasEntries, settled }),
      };
      sendComparison(state, node, route, { ...answer, ...(hasWithheld && { hasWithheld }) });
    };
    // Serve a repair once our tables have been fetched, even if our join has not ended. The join may be waiting for a
    // member whose flush needs this repair (`flush/evicted-deletes.ts`).
    const isServed = (network: string): boolean =>
      isShared(state, node, network) &&
      (!isRepair || state.attachments.held(network)?.hasFetched === true);
    const keyspaces = request.keyspaces.filter(({ name }) => isServed(networkOf(name)));
    if (keyspaces.length === 0) {
      // We compare none of these keyspaces with the sender. An empty answer would mean that the checksums
      // match, so we tell a check that every keyspace differs. A repair gets no answer, and asks
      // again.
      if (!isRepair) reply(request.keyspaces.map(({ name }) => ({ name, ranges: [] })));
      return;
    }
    const id = `${number} ${node}`;
    if (this.#running.has(id) || (isRepair && this.#lastServed.get(node) === number)) return;
    if (this.#running.size >= MAX_CONCURRENT_REQUESTS)
      return state.counters.add('tables.comparisons.refused');
    this.#running.add(id);
    const findings: Findings = { differing: [], missing: [], withheldCount: 0 };
    state.slices.start(this.#compare(keyspaces, newest, findings), () => {
      const { differing, missing, withheldCount } = findings;
      this.#running.delete(id);
      if (!state.nodes.isActive(node)) return;
      if (missing.length > 0) this.#lastServed.set(node, number);
      // If the missing entries cannot be sent, do not answer. An answer without entries would tell the peer that it
      // lacks nothing.
      this.send(node, missing, (isSent) => {
        if (isSent || missing.length === 0) reply(differing, isSent, withheldCount > 0);
      });
      if (!isRepair) return;
      const isFirst = keyspaces.every(
        ({ ranges }) => ranges.length === 1 && ranges[0]?.kind === 'checksum',
      );
      const isLast = differing.length === 0;
      this.lag.addRound(node, { missing: missing.length + withheldCount, isFirst, isLast });
    });
  }

  /** Answers with the version vectors of the keyspaces in which the member holds all our entries. */
  shareVectors(request: Comparison, route: Route): void {
    const { node, keyspaces } = request;
    const { attachments, versionVectors, store } = this.#state;
    const memories = keyspaces.flatMap(({ name: keyspace, ranges: [whole] }) => {
      if (!isLasting(keyspace) || attachments.held(networkOf(keyspace)) === undefined) return [];
      if (whole === undefined || !hasChecksum(whole, store.checksumOf(keyspace))) return [];
      return [{ keyspace, entries: 0, tables: versionVectors.list(keyspace) }];
    });
    if (memories.length > 0)
      sendComparison(this.#state, node, route, { ...answerHead(this.#state, request), memories });
  }

  /**
   * Sends entries to a member, unless a sync, an earlier repair or its link is still bringing it entries. The member
   * probably lacks just those, and a second copy would compete with the first for the uplink.
   *
   * A slow uplink carries one repair at a time, whose member then invites the others to fetch from it. While this node
   * leaves, it carries the hand-over instead, unless the member has no link for that.
   */
  send(peer: string, entries: readonly StoredEntry[], done?: (isSent: boolean) => void): void {
    if (entries.length === 0) return done?.(false);
    const isSending = this.#receivers.has(peer) || this.#bulkSync.isAnswering(peer);
    if (isSending || this.#links.isBehindWithWrites(peer)) return done?.(false);
    const { life } = this.#state;
    const mustYield = (): boolean =>
      ((this.#isSlow || life.hasLeft) && [...this.#receivers].some((it) => it !== peer)) ||
      (life.hasLeft && this.#links.isOpen(peer));
    if (mustYield()) return done?.(false);
    const check = rateCheck(peer, MIN_RATE);
    const afterChunk: typeof check = (bytes, tookMs) => {
      const tooSlow = check(bytes, tookMs);
      this.#isSlow = tooSlow !== null;
      return mustYield() ? tooSlow : null;
    };
    this.#receivers.add(peer);
    this.#state.counters.add('tables.comparisons.sent', entries.length);
    this.#bulkSync.tell({ peer, networks: [], entries, afterChunk }, (error) => {
      this.#receivers.delete(peer);
      this.#isSlow &&= this.#receivers.size > 0;
      if (this.#state.life.isClosed) return;
      if (error !== null && slowRateOf(error) === undefined) this.#sendInPackets(peer, entries);
      done?.(error === null);
    });
  }

  /**
   * Sends entries in packets to a member that no stream reaches, since its TCP may be blocked. Entries that are too
   * large for a packet are left out.
   */
  #sendInPackets(peer: string, entries: readonly StoredEntry[]): void {
    const { clock, membership } = this.#state;
    const { sender } = membership;
    const small = entries.filter(({ value }) => value.length < sender.packetRoomBytes);
    for (const entry of small.slice(0, MAX_PACKETS)) {
      const message = currentWrite(this.#state, entry, clock.now())?.message;
      if (message !== undefined && message.length <= sender.packetRoomBytes)
        sender.sendToMembers([peer], message);
    }
  }

  /**
   * Whether an entry has expired and the peer will not store its stub (`expired-stubs.ts`), because the stub's
   * retention is over. The caller then excludes the entry from our checksums, which would otherwise keep differing from
   * the peer's.
   */
  #isNeverKept(entry: StoredEntry): boolean {
    return isExpiredEntry(entry) && this.#state.expiry.isOver(entry.keyspace, entry);
  }

  *#compare(
    keyspaces: readonly ComparedKeyspace[],
    newest: number,
    findings: Findings,
  ): Generator<number, void> {
    const { store } = this.#state;
    const { differing, missing } = findings;
    for (const { name, ranges: theirs, arriving = [] } of keyspaces) {
      const arrivesFrom = new Map(arriving.map(({ owner, from }) => [owner, from]));
      const ranges: ComparedRange[] = [];
      for (const { range, within } of boundsOf(theirs)) {
        yield RANGE_BYTES;
        const ours = range.kind === 'checksum' ? measure(store, name, within) : null;
        if (ours === null || hasChecksum(range, ours.checksum)) skipTo(ranges, within.upTo);
        else ranges.push({ ...rangeTo(within.upTo, 'differs'), count: ours.size });
        if (range.kind !== 'ids') continue;
        const [listed, late] = [idsOf(range.hashes), idsOf(range.late)];
        for (const entry of entriesIn(store, name, within)) {
          const id = idOf(entry.hashA, entry.hashB);
          if (late.has(id)) this.#state.store.uncount(entry);
          else if (entry.isCounted && entry.time <= newest && !listed.has(id)) {
            if (entry.time >= (arrivesFrom.get(entry.owner) ?? Infinity))
              findings.withheldCount += 1;
            else missing.push(entry);
            if (this.#isNeverKept(entry)) this.#state.store.uncount(entry);
          }
          yield ENTRY_BYTES;
        }
      }
      if (ranges.every(({ kind }) => kind === 'same')) continue;
      const timeTotal = theirs.length === 1 ? timeTotalOf(store, name) : 0;
      differing.push({ name, ranges, timeTotal });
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

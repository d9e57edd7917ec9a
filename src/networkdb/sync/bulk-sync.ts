import type { BulkSync as BulkSyncMessage, ComparedSpace } from '../../codec/index.ts';
import { BulkSyncWriter, encodeCompoundMessage } from '../../codec/index.ts';
import type { Address, Timer } from '../../runtime/index.ts';
import {
  closedError,
  GossipError,
  sameAddress,
  StateError,
  TimeoutError,
} from '../../runtime/index.ts';
import { FEATURE } from '../store/capabilities.ts';
import { comparisonBytes } from './compare/client.ts';
import { InOrder } from './in-order.ts';
import { compares } from './peers.ts';
import { isInOrder, PARTS } from './compare/ranges.ts';
import type { PeerSyncEnd } from './sync-stats.ts';
import { PeerSyncs } from './sync-stats.ts';
import type { SyncContent, SyncScope } from './sync-content.ts';
import { summaryFor, SyncWalk } from './sync-content.ts';
import type { TableState } from '../engine/table-state.ts';

/*
 * The exchange of whole networks between two nodes, over streams:
 *
 *   us                               peer
 *   chunk, chunk, request(L)  ---->  applies, its clock passes L
 *   applies, done             <----  chunk, chunk, answer(more than L)
 *
 * Only the last chunk carries a Lamport time, so only it can answer a request. As in Go, any message from
 * the peer with a time above L counts as the answer, unless it has a narrower scope or omits a requested
 * network that the peer is on. A missing answer is a failure and another peer is tried, whereas Go counts
 * it as done. The timeout is per chunk: large tables on a slow link can outlast any fixed timeout, and
 * a retry would send them twice.
 *
 * An answer does not name its request, and omits the networks that its sender is not on. So if we do not know
 * yet that a peer is on a network, its answer about another network can end our request early.
 *
 * Each side sends all entries of the networks, or only its own if the request says so. That flag is our
 * extension, and is sent only to peers that announce support for it.
 */

/** Size of the first chunk. The peer applies it while the next one is in transit. */
const FIRST_CHUNK_BYTES = 262_144;

/** Later chunks double in size up to this, because each costs a round trip or two. */
export const CHUNK_BYTES = 4_194_304;

/** Overall deadline for an answer, as a multiple of the chunk timeout. */
const LONGEST_ANSWER_CHUNKS = 20;

const ANSWERS_AT_ONCE = 8;

/** How long a request is kept when its sender is unknown or is no longer at the known address. */
const UNKNOWN_SENDER_MS = 5_000;

const EMPTY_PAYLOAD = encodeCompoundMessage([]);

/** Receives the result of a sync. */
export type SyncDone = (error: GossipError | null) => void;

/** A recently started answer and its destination. */
interface RecentAnswer {
  readonly wanted: SyncContent;
  readonly address: Address;
  readonly at: number;
}

/** A request that awaits its answer. */
interface Pending extends SyncContent {
  readonly time: number;
  /** The networks that the peer was not known to be on. Its answer may omit them. */
  readonly uncertain: readonly string[];
  readonly done: SyncDone;
  /** The timeout and the overall deadline start once the request has been sent. */
  timer?: Timer;
  deadline?: number;
  /** When the latest chunk of the answer was applied. */
  chunkAt?: number;
}

/** Requests and answers of bulk syncs. */
export class BulkSync {
  /** Sync statistics per peer. */
  readonly peerSyncs: PeerSyncs = new PeerSyncs();
  /** The messages that are being applied, by sender. */
  readonly incoming: InOrder = new InOrder();
  readonly #state: TableState;
  readonly #pending = new Map<string, Set<Pending>>();
  readonly #answers = new Map<string, SyncContent>();
  readonly #unknownSenders = new Map<
    string,
    { readonly wanted: SyncContent; readonly timer: Timer }
  >();
  /** By peer, oldest first. */
  readonly #recent = new Map<string, RecentAnswer>();
  /** Peers that are being answered. */
  readonly #answering = new Set<string>();

  constructor(state: TableState) {
    this.#state = state;
  }

  /** Number of peers waiting for our answer. */
  get waitingAnswers(): number {
    return this.#answers.size + this.#unknownSenders.size;
  }

  /** Number of our requests awaiting an answer. */
  get pendingCount(): number {
    let count = 0;
    for (const pending of this.#pending.values()) count += pending.size;
    return count;
  }

  /**
   * Exchanges networks with a peer.
   *
   * @param scope - which entries each side sends
   * @param done - called once and never synchronously, when the answer has been applied or the sync has failed
   */
  request(peer: string, networks: readonly string[], scope: SyncScope, done?: SyncDone): void {
    const { clock } = this.#state;
    const startedAt = clock.now();
    this.#send({ peer, networks, scope, isRequest: true }, (error) => {
      if (error === null) this.#count(peer, 'ok', clock.now() - startedAt);
      else this.#count(peer, error.code === 'ERR_TIMEOUT' ? 'timedOut' : 'failed');
      done?.(error);
    });
  }

  /**
   * Pushes some owners' attachments and entries to a peer. There is no reply.
   *
   * @param done - called once, when everything is written or sending has failed
   */
  tell(content: Omit<SyncContent, 'scope'>, done: SyncDone): void {
    const { counters } = this.#state;
    this.#send({ ...content, scope: 'all' }, (error) => {
      counters.add(error === null ? 'tables.sync.told' : 'tables.sync.tellFailed');
      done(error);
    });
  }

  /** Whether an answer to this peer is in progress. */
  isAnswering(peer: string): boolean {
    return this.#answering.has(peer);
  }

  /** Whether a peer's answer has made progress since a time of the clock. */
  hasProgressed(peer: string, since: number): boolean {
    return (
      this.incoming.has(peer) ||
      this.#pendingAt(peer).some(({ chunkAt = since }) => chunkAt > since)
    );
  }

  /** Returns `own` if the peer supports that scope, otherwise `all`. */
  ownScope(peer: string): SyncScope {
    return this.#state.nodes.announces(peer, FEATURE.ownOnlySync) ? 'own' : 'all';
  }

  /** Handles a fully applied message, which may answer our requests and may itself be a request. */
  applied(message: BulkSyncMessage, time: number, summary: readonly ComparedSpace[] = []): void {
    const scope = message.ownOnly === true ? 'own' : 'all';
    const { attachments, clock, tableClock } = this.#state;
    const { node: peer, networks } = message;
    this.#failPredecessors(peer);
    if (time > 0) tableClock.settle();
    // A message that omits a wanted network of its sender answers another request.
    // Only an answer shows that its sender is not on an uncertain network.
    const isCovered = ({ networks: wanted, uncertain }: Pending) =>
      wanted.every(
        (name) =>
          networks.includes(name) ||
          (uncertain.includes(name) ? !message.isRequest : !attachments.isParticipant(name, peer)),
      );
    // A repair's entries name no network, like the empty answer of a non-member, but answer nothing.
    const isRepair = networks.length === 0 && message.payload.length > EMPTY_PAYLOAD.length;
    for (const pending of isRepair ? [] : this.#pendingAt(peer)) {
      const isEnough = scope === 'all' || pending.scope === 'own';
      if (time === 0) {
        pending.chunkAt = clock.now();
        if (pending.timer !== undefined) this.#restartTimeout(pending);
      } else if (pending.time < time && isEnough && isCovered(pending)) this.#finish(pending, null);
    }
    if (!message.isRequest) return;
    for (const network of networks) {
      const own = attachments.joined(network);
      // The peer may have just joined, so it may lack the other members' entries.
      const isAlone = attachments.participants(network).length <= 2;
      if (own !== undefined && isAlone) own.hasMetPeers = true;
    }
    this.#queueAnswer({ peer, networks, scope, summary: isUsable(summary) ? summary : [] });
  }

  /** Fails our requests to a peer after one of its messages was dropped from a full queue. */
  dropped(peer: string): void {
    const text = `the answer from ${peer} was dropped because the receive queue is full`;
    this.#failAll(peer, new StateError('ERR_STREAM_LIMIT', text, { peer }));
  }

  /** Fails our requests to a peer that has failed or left. */
  peerGone(peer: string): void {
    const text = `${peer} went away during a bulk sync`;
    this.#failAll(peer, new StateError('ERR_MEMBER_UNKNOWN', text, { peer }));
  }

  /**
   * Answers a request that arrived before its sender was known. If the node has a new address, also
   * repeats a recent answer that went to the old one.
   */
  nodeJoined(node: string): void {
    const deferred = this.#unknownSenders.get(node);
    const recent = this.#recent.get(node);
    const address = this.#state.nodes.get(node)?.address;
    if (deferred !== undefined) {
      deferred.timer.cancel();
      this.#unknownSenders.delete(node);
      this.#queueAnswer(deferred.wanted);
    } else if (recent !== undefined && address !== undefined) {
      const isRecent = this.#state.clock.now() - recent.at < UNKNOWN_SENDER_MS;
      if (!isRecent || sameAddress(recent.address, address)) return;
      this.#answering.delete(node);
      // The summary may describe an earlier process.
      this.#queueAnswer({ ...recent.wanted, summary: [] });
    }
  }

  /** Stops syncing and fails all pending requests. */
  stop(): void {
    this.#answers.clear();
    this.#unknownSenders.clear();
    this.#recent.clear();
    const closed = new StateError('ERR_CLOSED', 'the node was closed during a bulk sync');
    for (const peer of [...this.#pending.keys()]) this.#failAll(peer, closed);
  }

  /** Fails requests to earlier nodes at this peer's address, which will never answer under those names. */
  #failPredecessors(peer: string): void {
    const { nodes } = this.#state;
    const address = nodes.get(peer)?.address;
    if (address === undefined || this.#pending.size === 0) return;
    for (const { name } of nodes.allAt(address)) if (name !== peer) this.peerGone(name);
  }

  #pendingAt(peer: string): Pending[] {
    return [...(this.#pending.get(peer) ?? [])];
  }

  #failAll(peer: string, error: GossipError): void {
    for (const pending of this.#pendingAt(peer)) this.#finish(pending, error);
  }

  #finish(pending: Pending, error: GossipError | null): void {
    const all = this.#pending.get(pending.peer);
    if (all?.delete(pending) !== true) return;
    if (all.size === 0) this.#pending.delete(pending.peer);
    pending.timer?.cancel();
    pending.done(error);
  }

  #restartTimeout(pending: Pending): void {
    const { clock, options } = this.#state;
    const { peer } = pending;
    if (this.#pending.get(peer)?.has(pending) !== true) return;
    const timeoutMs = options.bulkSyncTimeoutMs;
    pending.deadline ??= clock.now() + LONGEST_ANSWER_CHUNKS * timeoutMs;
    const leftMs = Math.max(0, Math.min(timeoutMs, pending.deadline - clock.now()));
    pending.timer?.cancel();
    pending.timer = clock.schedule(leftMs, () => {
      // The answer may have arrived while the loop was blocked.
      pending.timer = clock.afterPendingInput(() => {
        const text = `${peer} did not answer a bulk sync`;
        this.#finish(pending, new TimeoutError('ERR_TIMEOUT', text, { peer, timeoutMs }));
      });
    });
  }

  #count(peer: string, end: PeerSyncEnd, tookMs: number | null = null): void {
    const { counters } = this.#state;
    if (end === 'ok') counters.add('tables.sync.ok');
    else if (end === 'failed') counters.add('tables.sync.failed');
    else if (end === 'timedOut') counters.add('tables.sync.timedOut');
    else if (end === 'answered') counters.add('tables.sync.answered');
    else counters.add('tables.sync.answerFailed');
    this.peerSyncs.note(peer, end, tookMs);
  }

  #queueAnswer(request: SyncContent): void {
    const { counters, limits, nodes, options } = this.#state;
    const { peer } = request;
    const queued = this.#answers.get(peer);
    if (queued === undefined && this.waitingAnswers >= options.limits.maxWaitingAnswers) {
      counters.add('tables.sync.unanswered');
      limits.reached('maxWaitingAnswers', { node: peer });
      return;
    }
    if (nodes.get(peer) === undefined) return this.#deferRequest(request);
    this.#answers.set(peer, this.#merge(queued, request));
    this.#pumpAnswers();
  }

  /** Merges a peer's requests. One answer with a later time satisfies both. Only the later summary is current. */
  #merge(earlier: SyncContent | undefined, later: SyncContent): SyncContent {
    const joined = later.networks.filter((name) => this.#state.attachments.joined(name));
    const networks = [...new Set([...(earlier?.networks ?? []), ...joined])];
    return { ...later, networks, scope: earlier?.scope === 'all' ? 'all' : later.scope };
  }

  /** Holds a request from an unknown node. A joiner's stream often arrives before the gossip about it. */
  #deferRequest(request: SyncContent): void {
    const earlier = this.#unknownSenders.get(request.peer);
    const wanted = this.#merge(earlier?.wanted, request);
    earlier?.timer.cancel();
    const timer = this.#state.after(UNKNOWN_SENDER_MS, () => {
      this.#unknownSenders.delete(wanted.peer);
      this.#state.counters.add('tables.sync.unanswered');
    });
    this.#unknownSenders.set(wanted.peer, { wanted, timer });
  }

  /** Starts queued answers, one per peer at a time. */
  #pumpAnswers(): void {
    for (const [peer, wanted] of this.#answers) {
      if (this.#answering.size >= ANSWERS_AT_ONCE) return;
      if (this.#answering.has(peer)) continue;
      this.#answers.delete(peer);
      this.#answering.add(peer);
      this.#recordAnswer(wanted);
      const isOwn = wanted.scope === 'own' && this.ownScope(peer) === 'own';
      this.#send(isOwn ? wanted : { ...wanted, scope: 'all', summary: [] }, (error) => {
        this.#answering.delete(peer);
        this.#count(peer, error === null ? 'answered' : 'answerFailed');
        this.#pumpAnswers();
      });
    }
  }

  /** Drops a queued request that this answer covers. The last chunk's time is later, so it answers both. */
  #dropCovered({ peer, networks, scope, summary = [] }: SyncContent): void {
    const queued = this.#answers.get(peer);
    if (queued === undefined || summary.length > 0 || (scope === 'own' && queued.scope === 'all'))
      return;
    if (queued.networks.every((name) => networks.includes(name))) this.#answers.delete(peer);
  }

  #recordAnswer(wanted: SyncContent): void {
    const { clock, nodes, options } = this.#state;
    const now = clock.now();
    for (const [name, { at }] of this.#recent) {
      if (now - at < UNKNOWN_SENDER_MS && this.#recent.size < options.limits.maxWaitingAnswers)
        break;
      this.#recent.delete(name);
    }
    const address = nodes.get(wanted.peer)?.address;
    this.#recent.delete(wanted.peer);
    if (address !== undefined) this.#recent.set(wanted.peer, { wanted, address, at: now });
  }

  #send(content: SyncContent, done: SyncDone): void {
    const state = this.#state;
    const { peer, networks, scope } = content;
    if ((state.nodes.get(peer)?.state ?? 'left') === 'left') {
      const error = new StateError('ERR_MEMBER_UNKNOWN', `cannot sync with ${peer}`, { peer });
      state.after(0, () => done(error));
      return;
    }
    const walk = new SyncWalk(state, content);
    const head = { node: state.localName, networks, ownOnly: scope === 'own' };
    const sendChunk = (atMost: number): void => {
      const chunk = new BulkSyncWriter(head, { atMost, isLikely: atMost > FIRST_CHUNK_BYTES });
      state.slices.run(walk.fill(chunk, atMost), () => {
        if (walk.isDone) return this.#sendLast(content, chunk, done);
        this.#write(peer, chunk.finish({ time: 0, isRequest: false }), (error) => {
          if (error === null) sendChunk(Math.min(2 * atMost, CHUNK_BYTES));
          else done(error);
        });
      });
    };
    sendChunk(FIRST_CHUNK_BYTES);
  }

  #sendLast(content: SyncContent, chunk: BulkSyncWriter, done: SyncDone): void {
    const { attachments, tableClock } = this.#state;
    const { peer, owners, isRequest = false } = content;
    // A push of some owners' entries carries no time, or the peer would take it for a full answer.
    const time = owners === undefined ? tableClock.increment() : 0;
    if (!isRequest) {
      // An empty part keeps a repair's last chunk from looking like the answer of a non-member.
      if (content.entries !== undefined) chunk.add(EMPTY_PAYLOAD);
      else if (time > 0) this.#dropCovered(content);
      return this.#write(peer, chunk.finish({ time, isRequest }), done);
    }
    this.#addSummary(content, chunk);
    const uncertain = content.networks.filter((name) => !attachments.isParticipant(name, peer));
    const pending: Pending = { ...content, uncertain, time, done };
    this.#pending.set(peer, (this.#pending.get(peer) ?? new Set<Pending>()).add(pending));
    this.#write(peer, chunk.finish({ time, isRequest }), (error) => {
      if (error === null) this.#restartTimeout(pending);
      else this.#finish(pending, error);
    });
  }

  /** Adds the sums of what we already hold to a request for a peer's own entries in one network. */
  #addSummary({ peer, networks, scope }: SyncContent, chunk: BulkSyncWriter): void {
    if (scope !== 'own' || networks.length !== 1 || !compares(this.#state, peer)) return;
    const spaces = networks.flatMap((network) => summaryFor(this.#state, peer, network));
    if (spaces.length > 0) chunk.add(comparisonBytes(this.#state, { spaces }));
  }

  #write(peer: string, message: Uint8Array, done: SyncDone): void {
    const { counters, membership, nodes } = this.#state;
    counters.add('tables.sync.bytes', message.length);
    const record = nodes.get(peer);
    membership.sendStream(record?.state === 'failed' ? record.address : peer, message, (error) => {
      if (error !== null) done(asGossipError(error));
      else done(this.#state.isClosed ? closedError() : null);
    });
  }
}

/** Whether a summary is no larger than `summaryFor` makes it. It is checked in one event loop turn. */
function isUsable(summary: readonly ComparedSpace[]): boolean {
  return (
    summary.length <= 2 &&
    summary.every(({ ranges }) => ranges.length <= PARTS + 2 && isInOrder(ranges))
  );
}

function asGossipError(error: Error): GossipError {
  if (error instanceof GossipError) return error;
  return new StateError('ERR_STREAM_CLOSED', 'a bulk sync could not be sent', { cause: error });
}

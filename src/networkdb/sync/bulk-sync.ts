import type { BulkSync as BulkSyncMessage, ComparedSpace } from '../../codec/index.ts';
import { BulkSyncWriter, encodeComparison, GOSSIP_TYPE, wrapGossip } from '../../codec/index.ts';
import type { Address, Clock, Timer } from '../../runtime/index.ts';
import { GossipError, sameAddress, StateError, TimeoutError } from '../../runtime/index.ts';
import { FEATURE } from '../store/capabilities.ts';
import type { StoredEntry } from '../store/entries/entry.ts';
import type { Membership } from '../config/ports.ts';
import { isInOrder, PARTS } from './ranges.ts';
import { PeerSyncs } from './sync-stats.ts';
import type { Slices } from '../store/slices.ts';
import type { SyncScope } from './sync-content.ts';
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

/** Every answer includes all network-owned entries up to this count. Above it, only one member sends them all. */
const MAX_LASTING_IN_EVERY_ANSWER = 1_024;

/** How long a request is kept when its sender is unknown or is no longer at the known address. */
const UNKNOWN_SENDER_MS = 5_000;

/** Receives the result of a sync. */
export type SyncDone = (error: GossipError | null) => void;

/** Collaborators of {@link BulkSync}. */
export interface BulkSyncParts {
  readonly clock: Clock;
  readonly membership: Membership;
  readonly state: TableState;
  readonly slices: Slices;
}

/** The content that a peer requested. */
interface Wanted {
  readonly networks: Set<string>;
  /** The sums of what the peer already holds. */
  readonly summary: readonly ComparedSpace[];
  readonly scope: SyncScope;
}

/** A recently started answer and its destination. */
interface RecentAnswer {
  readonly wanted: Wanted;
  readonly address: Address;
  readonly at: number;
}

interface Pending {
  readonly time: number;
  readonly networks: readonly string[];
  readonly scope: SyncScope;
  readonly finish: SyncDone;
  /** Restarts the timeout after a chunk arrives. */
  readonly onChunk: () => void;
}

/** Requests and answers of bulk syncs. */
export class BulkSync {
  /** Sync statistics per peer. */
  readonly peerSyncs: PeerSyncs = new PeerSyncs();
  readonly #parts: BulkSyncParts;
  readonly #pending = new Map<string, Set<Pending>>();
  readonly #answers = new Map<string, Wanted>();
  readonly #unknownSenders = new Map<string, { readonly wanted: Wanted; readonly timer: Timer }>();
  /** By peer, oldest first. */
  readonly #recent = new Map<string, RecentAnswer>();
  /** Peers that are being answered. */
  readonly #answering = new Set<string>();
  #isStopped = false;

  constructor(parts: BulkSyncParts) {
    this.#parts = parts;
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
   * @param done - called once, when the answer has been applied or the sync has failed
   */
  request(peer: string, networks: readonly string[], scope: SyncScope, done: SyncDone): void {
    const { clock, state } = this.#parts;
    const { counters } = state;
    const startedAt = clock.now();
    this.#send({ peer, networks, scope, isRequest: true }, (error) => {
      if (error === null) {
        counters.add('tables.sync.ok');
        this.peerSyncs.note(peer, 'ok', clock.now() - startedAt);
      } else {
        const isTimeout = error.code === 'ERR_TIMEOUT';
        counters.add(isTimeout ? 'tables.sync.timedOut' : 'tables.sync.failed');
        this.peerSyncs.note(peer, isTimeout ? 'timedOut' : 'failed', null);
      }
      done(error);
    });
  }

  /**
   * Pushes some owners' attachments and entries to a peer. There is no reply.
   *
   * @param done - called once, when everything is written or sending has failed
   */
  tell(
    o: {
      readonly peer: string;
      readonly networks: readonly string[];
      readonly owners: readonly string[];
      /** Specific entries to send, each preceded by its owner's attachment. */
      readonly entries?: readonly StoredEntry[];
    },
    done: SyncDone,
  ): void {
    const { counters } = this.#parts.state;
    this.#send({ ...o, scope: 'all', isRequest: false }, (error) => {
      counters.add(error === null ? 'tables.sync.told' : 'tables.sync.tellFailed');
      done(error);
    });
  }

  /** Whether an answer to this peer is in progress. */
  isAnswering(peer: string): boolean {
    return this.#answering.has(peer);
  }

  /** Returns `own` if the peer supports that scope, otherwise `all`. */
  ownScope(peer: string): SyncScope {
    return this.#parts.state.nodes.announces(peer, FEATURE.ownOnlySync) ? 'own' : 'all';
  }

  /** Handles a fully applied message, which may answer our requests and may itself be a request. */
  applied(message: BulkSyncMessage, time: number, summary: readonly ComparedSpace[] = []): void {
    const scope = message.ownOnly === true ? 'own' : 'all';
    const { attachments } = this.#parts.state;
    this.#failPredecessors(message.node);
    if (time === 0) {
      for (const pending of this.#pending.get(message.node) ?? []) pending.onChunk();
    } else {
      this.#parts.state.tableClock.settle();
      for (const pending of [...(this.#pending.get(message.node) ?? [])]) {
        const isEnough = scope === 'all' || pending.scope === 'own';
        const isLater = pending.time < time;
        if (isLater && isEnough && this.#covers(message, pending.networks)) pending.finish(null);
      }
    }
    if (!message.isRequest) return;
    for (const network of message.networks) {
      const own = attachments.joined(network);
      // The peer may have just joined, so it may lack the other members' entries.
      const isAlone = attachments.participants(network).length <= 2;
      if (own !== undefined && isAlone) own.hasMetPeers = true;
    }
    const networks = new Set(message.networks);
    this.#queueAnswer(message.node, { networks, scope, summary: isUsable(summary) ? summary : [] });
  }

  /** Whether a message covers every wanted network that its sender is on. If not, it answers another request. */
  #covers({ node, networks }: BulkSyncMessage, wanted: readonly string[]): boolean {
    const { attachments } = this.#parts.state;
    return wanted.every(
      (name) => networks.includes(name) || !attachments.isParticipant(name, node),
    );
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
    const address = this.#parts.state.nodes.get(node)?.address;
    if (deferred !== undefined) {
      deferred.timer.cancel();
      this.#unknownSenders.delete(node);
      this.#queueAnswer(node, deferred.wanted);
    } else if (recent !== undefined && address !== undefined) {
      const isRecent = this.#parts.clock.now() - recent.at < UNKNOWN_SENDER_MS;
      if (!isRecent || sameAddress(recent.address, address)) return;
      this.#answering.delete(node);
      // The summary may describe an earlier process.
      this.#queueAnswer(node, { ...recent.wanted, summary: [] });
    }
  }

  /** Stops syncing and fails all pending requests. */
  stop(): void {
    this.#isStopped = true;
    this.#answers.clear();
    for (const { timer } of this.#unknownSenders.values()) timer.cancel();
    this.#unknownSenders.clear();
    this.#recent.clear();
    const closed = new StateError('ERR_CLOSED', 'the node was closed during a bulk sync');
    for (const peer of [...this.#pending.keys()]) this.#failAll(peer, closed);
  }

  /** Fails requests to earlier nodes at this peer's address, which will never answer under those names. */
  #failPredecessors(peer: string): void {
    const { nodes } = this.#parts.state;
    const address = nodes.get(peer)?.address;
    if (address === undefined || this.#pending.size === 0) return;
    for (const { name } of nodes.allAt(address)) if (name !== peer) this.peerGone(name);
  }

  #failAll(peer: string, error: GossipError): void {
    for (const pending of [...(this.#pending.get(peer) ?? [])]) pending.finish(error);
  }

  #queueAnswer(peer: string, request: Wanted): void {
    const { state } = this.#parts;
    const queued = this.#answers.get(peer);
    if (queued === undefined && this.waitingAnswers >= state.options.limits.maxWaitingAnswers) {
      state.counters.add('tables.sync.unanswered');
      state.limits.reached('maxWaitingAnswers', { node: peer });
      return;
    }
    if (state.nodes.get(peer) === undefined) {
      this.#deferRequest(peer, request);
      return;
    }
    this.#answers.set(peer, this.#joinWanted(queued, request));
    this.#pumpAnswers();
  }

  /** Merges a peer's queued requests. One answer with a later time satisfies them all. */
  #joinWanted(earlier: Wanted | undefined, { networks, scope, summary }: Wanted): Wanted {
    const { attachments } = this.#parts.state;
    const joined = [...networks].filter((name) => attachments.joined(name) !== undefined);
    return {
      networks: new Set([...(earlier?.networks ?? []), ...joined]),
      scope: earlier?.scope === 'all' ? 'all' : scope,
      // An earlier summary may be out of date.
      summary,
    };
  }

  /** Holds a request from an unknown node. A joiner's stream often arrives before the gossip about it. */
  #deferRequest(peer: string, request: Wanted): void {
    const { clock, state } = this.#parts;
    const earlier = this.#unknownSenders.get(peer);
    earlier?.timer.cancel();
    const timer = clock.schedule(UNKNOWN_SENDER_MS, () => {
      this.#unknownSenders.delete(peer);
      state.counters.add('tables.sync.unanswered');
    });
    const wanted = this.#joinWanted(earlier?.wanted, request);
    this.#unknownSenders.set(peer, { wanted, timer });
  }

  /** Starts queued answers, one per peer at a time. See also {@link BulkSync.#serve}. */
  #pumpAnswers(): void {
    for (const [peer, wanted] of this.#answers) {
      if (this.#answering.size >= ANSWERS_AT_ONCE || this.#isStopped) return;
      if (this.#answering.has(peer)) continue;
      this.#answers.delete(peer);
      this.#answer(peer, wanted);
    }
  }

  #answer(peer: string, wanted: Wanted): void {
    const { counters } = this.#parts.state;
    const scope = wanted.scope === 'own' ? this.ownScope(peer) : 'all';
    this.#answering.add(peer);
    this.#recordAnswer(peer, wanted);
    const networks = [...wanted.networks];
    const summary = scope === 'own' ? wanted.summary : [];
    this.#send({ peer, networks, scope, summary, isRequest: false }, (error) => {
      this.#answering.delete(peer);
      counters.add(error === null ? 'tables.sync.answered' : 'tables.sync.answerFailed');
      this.peerSyncs.note(peer, error === null ? 'answered' : 'answerFailed', null);
      this.#pumpAnswers();
    });
  }

  /** Drops a queued request that this answer covers. The last chunk's time is later, so it answers both. */
  #serve({ peer, networks, scope, summary = [] }: Exchange): void {
    if (summary.length > 0) return;
    const queued = this.#answers.get(peer);
    if (queued === undefined || (scope === 'own' && queued.scope === 'all')) return;
    if ([...queued.networks].every((name) => networks.includes(name))) this.#answers.delete(peer);
  }

  #recordAnswer(peer: string, wanted: Wanted): void {
    const { clock, state } = this.#parts;
    const now = clock.now();
    for (const [name, { at }] of this.#recent) {
      const isFull = this.#recent.size >= state.options.limits.maxWaitingAnswers;
      if (now - at < UNKNOWN_SENDER_MS && !isFull) break;
      this.#recent.delete(name);
    }
    const address = state.nodes.get(peer)?.address;
    this.#recent.delete(peer);
    if (address !== undefined) this.#recent.set(peer, { wanted, address, at: now });
  }

  #send(exchange: Exchange, done: SyncDone): void {
    const { state, slices } = this.#parts;
    const { peer, networks, scope, owners = null, entries = null, summary = [] } = exchange;
    const record = state.nodes.get(peer);
    if (record === undefined || record.state === 'left') {
      done(new StateError('ERR_MEMBER_UNKNOWN', `cannot sync with ${peer}`, { peer }));
      return;
    }
    const hasAttachments = owners !== null || state.nodes.takesAttachments(peer);
    const holdsLasting = owners === null && state.nodes.announces(peer, FEATURE.lastingEntries);
    const isFew = state.store.lastingCount(networks) <= MAX_LASTING_IN_EVERY_ANSWER;
    const lasting = !holdsLasting ? 'none' : isFew && !exchange.isRequest ? 'all' : scope;
    const content = { networks, scope, owners, entries, hasAttachments, lasting, summary } as const;
    const walk = new SyncWalk(state, content);
    const head = {
      node: state.localName,
      networks: [...networks],
      ownOnly: scope === 'own',
    };
    let chunkBytes = FIRST_CHUNK_BYTES;
    const nextChunk = (): void => {
      const maxBytes = chunkBytes;
      const room = { atMost: maxBytes, isLikely: maxBytes > FIRST_CHUNK_BYTES };
      const writer = new BulkSyncWriter(head, room);
      chunkBytes = Math.min(2 * chunkBytes, CHUNK_BYTES);
      slices.run(walk.fill(writer, maxBytes), () => {
        this.#sendChunk({ ...exchange, writer, isLast: walk.isDone }, nextChunk, done);
      });
    };
    nextChunk();
  }

  #sendChunk(chunk: Chunk, nextChunk: () => void, done: SyncDone): void {
    const { membership, state } = this.#parts;
    const { peer, isLast, owners = [] } = chunk;
    const isRequest = chunk.isRequest && isLast;
    // A push of some owners' entries carries no time, or the peer would take it for a full answer.
    const hasTime = isLast && owners.length === 0;
    const time = hasTime ? state.tableClock.increment() : 0;
    if (hasTime && !chunk.isRequest) this.#serve(chunk);
    if (isRequest && chunk.scope === 'own') this.#addSummary(chunk);
    const message = chunk.writer.finish({ time, isRequest });
    state.counters.add('tables.sync.bytes', message.length);
    const pending = isRequest ? this.#register(chunk, time, done) : null;
    const record = state.nodes.get(peer);
    const target = record?.state === 'failed' ? record.address : peer;
    membership.sendStream(target, message, (error) => {
      if (pending !== null) {
        if (error !== null) pending.finish(asGossipError(error));
        else pending.startTimer();
      } else if (error !== null) done(asGossipError(error));
      else if (this.#isStopped) done(new StateError('ERR_CLOSED', 'the node was closed'));
      else if (isLast) done(null);
      else nextChunk();
    });
  }

  /** Adds the sums of what we already hold to a request for one network. */
  #addSummary({ peer, networks: [network, ...others], writer }: Chunk): void {
    const { state } = this.#parts;
    if (network === undefined || others.length > 0) return;
    if (!state.nodes.announces(peer, FEATURE.comparison)) return;
    const spaces = summaryFor(state, peer, network);
    if (spaces.length === 0) return;
    const summary = { node: state.localName, isAnswer: false, number: 0, settled: 0, spaces };
    writer.add(wrapGossip(GOSSIP_TYPE.comparison, encodeComparison(summary)));
  }

  /** Registers a request before it is sent. The timeout starts once it has been sent. */
  #register(
    { peer, networks, scope }: Exchange,
    time: number,
    done: SyncDone,
  ): { finish: SyncDone; startTimer: () => void } {
    const { clock, state } = this.#parts;
    const pendings = this.#pending.get(peer) ?? new Set<Pending>();
    this.#pending.set(peer, pendings);
    let timer: Timer | null = null;
    let isFinished = false;
    const finish: SyncDone = (error) => {
      if (isFinished) return;
      isFinished = true;
      timer?.cancel();
      pendings.delete(pending);
      if (pendings.size === 0 && this.#pending.get(peer) === pendings) this.#pending.delete(peer);
      done(error);
    };
    const timeoutMs = state.options.bulkSyncTimeoutMs;
    let latest: number | null = null;
    const startTimer = (): void => {
      if (isFinished) return;
      const now = clock.now();
      latest ??= now + LONGEST_ANSWER_CHUNKS * timeoutMs;
      timer?.cancel();
      timer = clock.schedule(Math.max(0, Math.min(timeoutMs, latest - now)), () => {
        // The answer may have arrived while the loop was blocked.
        timer = clock.afterPendingInput(() => {
          finish(
            new TimeoutError('ERR_TIMEOUT', `${peer} did not answer a bulk sync`, {
              peer,
              timeoutMs,
            }),
          );
        });
      });
    };
    const onChunk = (): void => {
      if (latest !== null) startTimer();
    };
    // The answer may omit networks that the peer is not known to be on.
    const known = networks.filter((name) => state.attachments.isParticipant(name, peer));
    const pending: Pending = { time, networks: known, scope, finish, onChunk };
    pendings.add(pending);
    return { finish, startTimer };
  }
}

interface Exchange {
  readonly peer: string;
  readonly networks: readonly string[];
  readonly scope: SyncScope;
  readonly isRequest: boolean;
  readonly summary?: readonly ComparedSpace[];
  /** Send only these owners' entries and attachments. */
  readonly owners?: readonly string[];
  /** Specific entries to send. */
  readonly entries?: readonly StoredEntry[];
}

interface Chunk extends Exchange {
  /** Holds the chunk's content. */
  readonly writer: BulkSyncWriter;
  readonly isLast: boolean;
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

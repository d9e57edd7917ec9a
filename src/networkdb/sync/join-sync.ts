import type { Clock, Timer } from '../../runtime/index.ts';
import type { TableState } from '../engine/table-state.ts';
import { FEATURE } from '../store/capabilities.ts';
import type { BulkSync } from './bulk-sync.ts';
import type { SyncScope } from './sync-content.ts';

/*
 * The initial sync of a network. One member sends all its entries, and the others send only their own.
 * Members that compare tables are asked after the full copy has arrived. Their request carries sums, and
 * they send only the ranges that differ. So a joiner receives one copy of the tables, or two from members
 * on the first release, whereas Go fetches one from every member.
 *
 * Guarantee: afterwards we have everything that each responding member had written when it answered. A
 * live member always holds its own writes, and it sends us later ones because our request announced us.
 * The full copy adds the entries of failed or unreachable members, as far as that peer knows them. If the
 * request for the full copy fails, we try other members until one answers or all have failed. A peer
 * that does not support the `own` scope is always asked for everything.
 *
 * We may not know yet that a node has just joined the network. So the other cluster nodes are asked too,
 * and non-members immediately send an empty answer. If there are too many to ask, the sync instead waits
 * briefly for join announcements and asks those nodes.
 */

const SYNCS_AT_ONCE = 8;

/** Maximum number of nodes asked that were not known members when the sync started. */
export const MAX_OTHERS = 32;

/** Timeout for nodes that may not be members. */
const OTHERS_MS = 2_000;

/** Milliseconds in which news of a join reaches nearly all nodes of a large cluster. */
const NEWS_MS = 300;

/** The other members are asked anyway if the full copy adds no entry for this long. */
const COPY_STALL_MS = 1_000;

/** Collaborators of {@link JoinSync}. */
export interface JoinSyncParts {
  readonly clock: Clock;
  readonly state: TableState;
  readonly bulkSync: BulkSync;
}

/** The initial sync of one network. */
export class JoinSync {
  readonly #parts: JoinSyncParts;
  readonly #network: string;
  readonly #done: () => void;
  readonly #unasked: string[] = [];
  readonly #asked = new Set<string>();
  readonly #running = new Set<string>();
  /** Members that sent their own entries and could be asked for a full copy. */
  readonly #answered: string[] = [];
  /** Pending requests for a full copy. */
  #wholesAsked = 0;
  #hasWhole = false;
  /** Members that are asked once the full copy has arrived, failed or stalled. */
  readonly #deferred: string[] = [];
  #copyTimer: Timer | null = null;
  /** Active while we wait for nodes that may not be members. */
  #othersTimer: Timer | null = null;
  #awaitsNews = false;
  #othersLeft = MAX_OTHERS;
  #isStarted = false;
  /** Prevents recursion when a request fails synchronously. */
  #isAsking = false;
  #isOver = false;

  /** @param done - called once, when every member has answered or failed to */
  constructor(parts: JoinSyncParts, network: string, done: () => void) {
    this.#parts = parts;
    this.#network = network;
    this.#done = done;
  }

  /**
   * Starts sending requests. Finishes immediately if there are no nodes to ask.
   *
   * @param members - those known to be on the network, in the order in which they are asked
   * @param others - nodes that may be on it
   */
  start(members: readonly string[], others: readonly string[]): void {
    this.#awaitsNews = others.length > MAX_OTHERS;
    this.#unasked.push(...members, ...(this.#awaitsNews ? [] : others));
    if (others.length > 0) {
      const timeoutMs = this.#awaitsNews ? NEWS_MS : OTHERS_MS;
      this.#othersTimer = this.#parts.clock.schedule(timeoutMs, () => {
        this.#othersTimer = null;
        this.#run();
      });
    }
    this.#isStarted = true;
    this.#run();
  }

  /** Includes a newly discovered member. */
  add(member: string): void {
    if (!this.#isStarted || this.#asked.has(member) || this.#othersLeft === 0) return;
    this.#othersLeft -= 1;
    this.#unasked.unshift(member);
    this.#run();
  }

  /** Stops sending requests, without calling `done`. */
  abandon(): void {
    this.#isOver = true;
    this.#othersTimer?.cancel();
    this.#copyTimer?.cancel();
  }

  #run(): void {
    if (this.#isAsking) return;
    this.#isAsking = true;
    for (let peer = this.#next(); peer !== undefined; peer = this.#next()) this.#ask(peer);
    this.#isAsking = false;
    const isOpen = (this.#awaitsNews && this.#othersTimer !== null) || this.#deferred.length > 0;
    if (this.#isOver || isOpen || this.#awaitedCount() > 0) return;
    this.abandon();
    this.#done();
  }

  #next(): string | undefined {
    if (this.#isOver || this.#awaitedCount() >= SYNCS_AT_ONCE) return undefined;
    for (let peer = this.#unasked.shift(); peer !== undefined; peer = this.#unasked.shift()) {
      if (this.#asked.has(peer) || !this.#isAwaited(peer)) continue;
      const compares = this.#parts.state.nodes.announces(peer, FEATURE.comparison);
      if (this.#copyTimer === null || !compares || !this.#isMember(peer)) return peer;
      this.#deferred.push(peer);
    }
    // Every node has been asked. If the full copy is still missing, ask a member that answered.
    return this.#needsWhole ? this.#answered.shift() : undefined;
  }

  get #needsWhole(): boolean {
    return !this.#hasWhole && this.#wholesAsked === 0;
  }

  #awaitedCount(): number {
    let count = 0;
    for (const peer of this.#running) if (this.#isAwaited(peer)) count += 1;
    return count;
  }

  #isAwaited(peer: string): boolean {
    return this.#othersTimer !== null || this.#isMember(peer);
  }

  #isMember(peer: string): boolean {
    return this.#parts.state.attachments.isParticipant(this.#network, peer);
  }

  #ask(peer: string): void {
    const { bulkSync } = this.#parts;
    // Only a known member can supply the full copy.
    const isForAll = this.#needsWhole && this.#isMember(peer);
    const scope = isForAll ? 'all' : bulkSync.ownScope(peer);
    this.#asked.add(peer);
    this.#running.add(peer);
    if (scope === 'all') this.#wholesAsked += 1;
    if (isForAll) this.#awaitCopy();
    bulkSync.request(peer, [this.#network], scope, (error) => {
      this.#running.delete(peer);
      if (isForAll) this.#releaseDeferred();
      if (scope === 'all') this.#wholesAsked -= 1;
      if (error !== null) this.#asked.delete(peer);
      else if (this.#isMember(peer)) this.#memberAnswered(peer, scope);
      this.#run();
    });
  }

  #awaitCopy(): void {
    const { clock, state } = this.#parts;
    const size = state.store.sizeOf(this.#network);
    this.#copyTimer = clock.schedule(COPY_STALL_MS, () => {
      if (state.store.sizeOf(this.#network) > size) this.#awaitCopy();
      else this.#releaseDeferred();
      this.#run();
    });
  }

  #releaseDeferred(): void {
    this.#copyTimer?.cancel();
    this.#copyTimer = null;
    this.#unasked.unshift(...this.#deferred.splice(0));
  }

  #memberAnswered(peer: string, scope: SyncScope): void {
    const own = this.#parts.state.attachments.joined(this.#network);
    if (own !== undefined) own.hasMetPeers = true;
    if (scope === 'all') this.#hasWhole = true;
    else this.#answered.push(peer);
  }
}

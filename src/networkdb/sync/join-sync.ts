import type { Timer } from '../../runtime/index.ts';
import type { TableState } from '../engine/table-state.ts';
import type { BulkSync } from './bulk-sync.ts';
import { spaceOf } from '../store/names.ts';
import type { ComparisonClient } from './compare/client.ts';
import type { TableComparison } from './compare/comparison.ts';
import { compares } from './peers.ts';
import { summarizeOwners, summarizeSpace } from './compare/ranges.ts';
import type { SyncScope } from './sync-content.ts';

/*
 * The initial sync of a network. One member sends all its entries. Each of the others then confirms, by
 * packet, that this copy holds its own writes. A member that does not confirm is asked by stream for its own
 * entries, and sends the ranges that differ. A repair cannot replace that request, because it leaves out
 * the latest writes. Members on the first release cannot confirm, and are asked at once. So a joiner receives
 * one copy of the tables, or two from the first release, whereas Go fetches one from every member.
 *
 * Guarantee: afterwards we have everything that each responding member had written when it answered. A
 * live member always holds its own writes, and it sends us later ones because it knows by then that we joined.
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

/** The other members are asked anyway if the full copy makes no progress for this long. */
const COPY_STALL_MS = 1_000;

/** We wait for a confirmation twice as long as the full copy took, up to this. */
const CONFIRM_MAX_MS = 250;

/** The parts of the engine that syncs use. */
export interface SyncParts {
  readonly state: TableState;
  readonly bulkSync: BulkSync;
  readonly comparison: TableComparison;
}

/** The initial sync of one network. */
export class JoinSync {
  readonly #state: TableState;
  readonly #bulkSync: BulkSync;
  readonly #client: ComparisonClient;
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
  /** Timeout for a confirmation. 0 without a full copy, and after a timeout, since packets may be blocked. */
  #confirmMs = 0;
  #isOver = false;

  /** @param done - called once, when every member has answered or failed to */
  constructor({ state, bulkSync, comparison }: SyncParts, network: string, done: () => void) {
    this.#state = state;
    this.#bulkSync = bulkSync;
    this.#client = comparison.client;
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
      this.#othersTimer = this.#state.after(timeoutMs, () => {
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
    for (let peer = this.#next(); peer !== undefined; peer = this.#next()) this.#ask(peer);
    const isOpen = (this.#awaitsNews && this.#othersTimer !== null) || this.#deferred.length > 0;
    if (this.#isOver || isOpen || this.#awaitedCount() > 0) return;
    this.abandon();
    this.#done();
  }

  #next(): string | undefined {
    if (this.#isOver || this.#awaitedCount() >= SYNCS_AT_ONCE) return undefined;
    for (let peer = this.#unasked.shift(); peer !== undefined; peer = this.#unasked.shift()) {
      if (this.#asked.has(peer) || !this.#isAwaited(peer)) continue;
      if (this.#copyTimer === null || !this.#canConfirm(peer)) return peer;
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
    return this.#state.attachments.isParticipant(this.#network, peer);
  }

  #canConfirm(peer: string): boolean {
    return compares(this.#state, peer) && this.#isMember(peer);
  }

  #ask(peer: string): void {
    this.#asked.add(peer);
    this.#running.add(peer);
    if (this.#confirmMs > 0 && this.#canConfirm(peer)) this.#confirm(peer);
    else this.#request(peer);
  }

  /** Checks the sums of everything that a request for the peer's own entries would move, in both directions. */
  #confirm(peer: string): void {
    const { localName, store } = this.#state;
    const spaces = [
      summarizeOwners(store, this.#network, [peer, localName]),
      summarizeSpace(store, spaceOf(this.#network, 'network')),
    ];
    const end = (isMatch: boolean): void => {
      timer.cancel();
      request.cancel();
      if (!isMatch && !this.#isOver && this.#isMember(peer)) return this.#request(peer);
      this.#running.delete(peer);
      this.#run();
    };
    const timer = this.#state.after(this.#confirmMs, () => {
      this.#confirmMs = 0;
      end(false);
    });
    const request = this.#client.verify(peer, spaces, end);
  }

  #request(peer: string): void {
    const { clock } = this.#state;
    const startedAt = clock.now();
    // Only a known member can supply the full copy.
    const isCopy = this.#needsWhole && this.#isMember(peer);
    const scope = isCopy ? 'all' : this.#bulkSync.ownScope(peer);
    if (scope === 'all') this.#wholesAsked += 1;
    if (isCopy) this.#awaitCopy(peer);
    this.#bulkSync.request(peer, [this.#network], scope, (error) => {
      this.#running.delete(peer);
      if (scope === 'all') this.#wholesAsked -= 1;
      if (error !== null) this.#asked.delete(peer);
      else if (this.#isMember(peer)) this.#memberAnswered(peer, scope);
      if (isCopy) this.#releaseDeferred();
      if (isCopy && this.#hasWhole)
        this.#confirmMs = Math.min(2 * (clock.now() - startedAt), CONFIRM_MAX_MS);
      this.#run();
    });
  }

  #awaitCopy(peer: string): void {
    const since = this.#state.clock.now();
    this.#copyTimer = this.#state.after(COPY_STALL_MS, () => {
      if (this.#bulkSync.hasProgressed(peer, since)) this.#awaitCopy(peer);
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
    const own = this.#state.attachments.joined(this.#network);
    if (own !== undefined) own.hasMetPeers = true;
    if (scope === 'all') this.#hasWhole = true;
    else this.#answered.push(peer);
  }
}

import { StateError, Ticker } from '../../../runtime/index.ts';
import type { GoBridge } from '../../go/index.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import type { Uses } from '../../replica/context.ts';
import { isReady } from '../../replica/copy-state.ts';
import { keyspacesOf } from '../../store/keyspaces.ts';
import type { JoinKind, JoinResult, SyncParts } from './join-sync.ts';
import { JoinSync } from './join-sync.ts';
import { warnOfMissed } from './missed-members.ts';
import { otherHolders, sharedNetworks } from '../../replica/peers/sharing.ts';

/*
 * Schedules bulk syncs:
 *   - on joining a network, with every member (`join-sync.ts`);
 *   - the same again when the first peer appears on a network that we joined alone, or while no member has answered;
 *   - with a member that has restarted, for its own entries.
 * The second case is called a catch-up sync. Later differences are left to anti-entropy by checksums
 * (`repair/scheduler.ts`), whose rounds start here.
 */

/**
 * How long to wait for a joiner's request before starting a full sync ourselves. The wait grows with
 * our entry count, so that large tables are not sent twice, and so that of two lone nodes the one with
 * fewer entries asks.
 */
const CATCH_UP_EMPTY_MS = 50;
const CATCH_UP_HOLDING_MS = 500;
const CATCH_UP_ENTRIES_PER_MS = 50;
const CATCH_UP_MAX_MS = 2_000;
const ASK_AGAIN_MS = 5_000;

type Context = Uses<'counters' | 'membership' | 'options' | 'warn'>;
type Parts = SyncParts & { readonly state: Context; readonly go: GoBridge };

/** Schedules bulk syncs. */
export class SyncRounds {
  /**
   * Wraps the start of each initial sync, so that it can be delayed while the node is still looking for its cluster.
   */
  beforeJoinSync: (start: () => void) => void = (start) => start();
  /** Set by the engine. Called when an initial or catch-up sync has ended, or was not needed after all. */
  onSynced: (network: string, result: JoinResult | null) => void = () => undefined;
  /** Set by the engine. Whether a member has said that it is inside `joinNetwork()`, and so will ask us for a sync. */
  willAsk: (network: string, member: string) => boolean = () => false;
  readonly #parts: Parts;
  #ticker: Ticker | null = null;
  /** Networks on which we will sync with our first peer, unless it asks first. */
  readonly #catchUps = new Set<string>();
  /** Running initial and catch-up syncs, by network. */
  readonly #exchanges = new Map<string, JoinSync>();
  readonly #joins = new Set<(reason: Error | null) => void>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  start(): void {
    const { state } = this.#parts;
    const intervalMs = state.options.bulkSyncIntervalMs;
    if (intervalMs === false) return;
    this.#ticker ??= new Ticker(state, {
      intervalMs: () => intervalMs,
      onTick: () => this.#round(),
    });
    this.#ticker.start();
  }

  stop(): void {
    this.#ticker?.stop();
    for (const finish of [...this.#joins]) {
      finish(new StateError('ERR_CLOSED', 'the node was closed during the join'));
    }
  }

  /**
   * Exchanges a network with its members, so that we hold what each of them has written.
   *
   * @param done - called once, with null or an error if the node was closed. Unreachable members are
   * left to later rounds, with a warning if no other member has sent the tables
   * @param sources - for a `return`: the members that have run without this node. For a `repeat`: the members to ask
   */
  joinSync(
    network: string,
    done: (reason: Error | null) => void,
    kind: JoinKind = 'first',
    sources: readonly string[] = [],
  ): void {
    const { attachments } = this.#parts.state;
    const own = attachments.held(network);
    const finish = (reason: Error | null): void => {
      if (!this.#joins.delete(finish)) return;
      join.abandon();
      if (this.#exchanges.get(network) === join) this.#exchanges.delete(network);
      done(reason);
    };
    const join = new JoinSync(this.#parts, network, sources, () => {
      const { result } = join;
      const missed = this.#noteMissed(network, result.missed);
      // Report nothing if this node has left the network since the sync began, even if it has joined again.
      if (attachments.held(network) === own) this.onSynced(network, { ...result, missed });
      finish(null);
    });
    this.#joins.add(finish);
    this.#exchanges.set(network, join);
    // Start only once the received attachments (the records of who is on which network) are merged, because they may
    // name further members to ask.
    this.beforeJoinSync(() => {
      this.#parts.inbound.whenMerged(() => {
        if (this.#joins.has(finish)) join.start(kind);
      });
    });
  }

  /** Adds a new member to the network's running sync, or schedules a catch-up if it is our first peer. */
  holderAdded(network: string, node: string): void {
    const { state } = this.#parts;
    const own = state.attachments.held(network);
    if (own === undefined || node === state.localName) return;
    // A keeper without a copy has nothing to send, and fetches by itself.
    if (state.attachments.peer(node, network)?.keeps === 'fetching') return;
    const running = this.#exchanges.get(network);
    if (running !== undefined) return running.add(node);
    if (own.hasMetPeers) return;
    const entries = state.store.sizeOf(keyspacesOf(network));
    const holdingMs = CATCH_UP_HOLDING_MS + entries / CATCH_UP_ENTRIES_PER_MS;
    this.#catchUp(
      network,
      entries === 0 ? CATCH_UP_EMPTY_MS : Math.min(holdingMs, CATCH_UP_MAX_MS),
    );
  }

  memberSuspected(): void {
    for (const sync of [...this.#exchanges.values()]) sync.reconsider();
  }

  keeperReady(network: string, keeper: string): void {
    this.#exchanges.get(network)?.keeperReady(keeper);
  }

  /** Whether an initial or catch-up sync runs, or is due. */
  isSyncing(network: string): boolean {
    const hasOthers = this.#parts.state.attachments.holderCount(network) > 1;
    return this.#exchanges.has(network) || (hasOthers && this.#catchUps.has(network));
  }

  /**
   * Warns if a sync has ended without a full copy. If no peer has synced with us yet and the
   * network has other members, schedules another attempt.
   *
   * @returns the members of `asked` that have failed or are still on the network, or none if this
   * node has left the network
   */
  #noteMissed(network: string, unreached: readonly string[]): readonly string[] {
    const { attachments, nodes } = this.#parts.state;
    const own = attachments.held(network);
    // Ignore members that have left. Each has handed its entries over, or warned of their loss.
    const missed = unreached.filter(
      (name) => nodes.isFailed(name) || attachments.isHolder(network, name),
    );
    if (own === undefined || missed.length === 0) return [];
    warnOfMissed(this.#parts.state, network, missed);
    const hasOthers = attachments.holderCount(network) > 1;
    if (hasOthers && !own.hasMetPeers) this.#catchUp(network, ASK_AGAIN_MS);
    return missed;
  }

  #catchUp(network: string, delayMs: number): void {
    const { bulkSync, state } = this.#parts;
    const { attachments, life, store } = state;
    if (this.#catchUps.has(network)) return;
    this.#catchUps.add(network);
    life.after(delayMs, () => {
      this.#catchUps.delete(network);
      if (attachments.held(network)?.hasMetPeers !== false) return this.onSynced(network, null);
      // Postpone our request while we are answering a member. A request carries our entries, so that member would get
      // them twice.
      const isAnswering = otherHolders(state, network).some((name) => bulkSync.isAnswering(name));
      if ((isAnswering && store.sizeOf(keyspacesOf(network)) > 0) || this.#awaitsRequest(network))
        return this.#catchUp(network, CATCH_UP_HOLDING_MS);
      this.joinSync(network, () => undefined, 'catch-up');
    });
  }

  /**
   * Whether the only other member's request is on its way, and will replace our catch-up sync. That request can be
   * delayed behind hundreds of others. A node that is not ready yet does not wait for it, because it needs the sync to
   * become ready.
   */
  #awaitsRequest(network: string): boolean {
    const { state } = this.#parts;
    const [only, another] = otherHolders(state, network);
    const copy = state.attachments.copyOf(network);
    return (
      isReady(copy) && only !== undefined && another === undefined && this.willAsk(network, only)
    );
  }

  /**
   * Fetches a restarted node's own entries. Some may have arrived before the news of the restart and been
   * dropped with its old state. A repair would leave out its latest writes. The node fetches our entries itself, so the
   * request carries none.
   */
  nodeRestarted(node: string): void {
    const { bulkSync, go, state } = this.#parts;
    if (!isCurrent(state, node)) return this.nodeReturned(node);
    const networks = sharedNetworks(state, node);
    if (networks.length > 0) bulkSync.request(node, networks, 'own', undefined, { entries: [] });
    go.memberRestarted(node);
  }

  /** Schedules a comparison after a failed node returns. */
  nodeReturned(node: string): void {
    this.#parts.repairs.hurry(node);
    this.#parts.go.nodeReturned(node);
  }

  #round(): void {
    this.#parts.repairs.round();
    this.#parts.go.round((network) => this.#exchanges.has(network));
  }
}

import type { Clock, Random, Timer } from '../../runtime/index.ts';
import { sample, shuffle, StateError, Ticker } from '../../runtime/index.ts';
import type { BulkSync } from './bulk-sync.ts';
import type { TableComparison } from './comparison.ts';
import type { GoPeers } from '../go/go-peers.ts';
import { inTurn } from './in-turn.ts';
import { JoinSync } from './join-sync.ts';
import type { TableState } from '../engine/table-state.ts';

/*
 * Schedules bulk syncs:
 *   - on joining a network, with every member (`join-sync.ts`);
 *   - the same again when the first peer appears on a network that we joined alone;
 *   - periodically for each network, with one random member (a second if that fails), and with one Go
 *     node if there are any (`go-peers.ts`);
 *   - when nodes return, with just one of them after a random delay, because half the cluster returns at
 *     once after a partition. Go nodes that dropped state are then sent it again.
 * In the last two cases, peers that compare tables (`comparison.ts`) are skipped.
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
const RETURN_DELAY_MAX_MS = 5_000;

/**
 * After a full sync, pause for this multiple of its duration, up to one interval. Otherwise syncs would
 * starve other work on a busy machine or a slow link.
 */
const REST_FACTOR = 9;

/** Collaborators of {@link SyncRounds}. */
export interface SyncRoundsParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly state: TableState;
  readonly bulkSync: BulkSync;
  readonly comparison: TableComparison;
  readonly goPeers: GoPeers;
  /** Calls `run` once all received attachments are merged, or immediately if they already are. */
  readonly whenMerged: (run: () => void) => void;
}

/** Schedules bulk syncs. */
export class SyncRounds {
  readonly #parts: SyncRoundsParts;
  readonly #ticker: Ticker | null;
  readonly #returned = new Set<string>();
  /** By network: starts a sync with our first peer unless it asks first. */
  readonly #catchUpTimers = new Map<string, Timer>();
  /** Running initial and catch-up syncs, by network. */
  readonly #exchanges = new Map<string, JoinSync>();
  readonly #joins = new Set<(reason: unknown) => void>();
  #returnTimer: Timer | null = null;
  #restsUntil = 0;
  #isRoundRunning = false;
  #isStopped = false;

  constructor(parts: SyncRoundsParts) {
    this.#parts = parts;
    const intervalMs = parts.state.options.bulkSyncIntervalMs;
    this.#ticker =
      intervalMs === false
        ? null
        : new Ticker(parts, {
            intervalMs: () => intervalMs,
            onTick: () => {
              this.#round();
            },
          });
  }

  start(): void {
    this.#ticker?.start();
  }

  stop(): void {
    this.#isStopped = true;
    this.#ticker?.stop();
    this.#returnTimer?.cancel();
    for (const timer of this.#catchUpTimers.values()) timer.cancel();
    this.#catchUpTimers.clear();
    this.#parts.goPeers.stop();
    for (const finish of [...this.#joins]) {
      finish(new StateError('ERR_CLOSED', 'the node was closed during the join'));
    }
  }

  /**
   * Exchanges a network with its members, so that we hold what each of them has written.
   *
   * @param done - called once, with null or the reason for an abort or stop. Unreachable members are
   * only counted and left to later rounds
   * @param asksOthers - whether to also ask nodes that are not known to be members
   */
  joinSync(
    network: string,
    signal: AbortSignal | undefined,
    done: (reason: unknown) => void,
    asksOthers: boolean = true,
  ): void {
    const finish = (reason: unknown): void => {
      if (!this.#joins.delete(finish)) return;
      signal?.removeEventListener('abort', onAbort);
      join.abandon();
      if (this.#exchanges.get(network) === join) this.#exchanges.delete(network);
      done(reason);
    };
    const onAbort = (): void => {
      finish(signal?.reason);
    };
    const join = new JoinSync(this.#parts, network, () => {
      finish(null);
    });
    this.#joins.add(finish);
    if (signal?.aborted === true) {
      onAbort();
      return;
    }
    signal?.addEventListener('abort', onAbort, { once: true });
    this.#exchanges.set(network, join);
    this.#parts.whenMerged(() => {
      if (!this.#joins.has(finish)) return;
      const members = shuffle(this.#parts.random, [...this.#othersOn(network)]);
      join.start(members, asksOthers ? this.#oursOff(network) : []);
    });
  }

  /** Adds a new member to the network's running sync, or schedules a catch-up if it is our first peer. */
  participantAdded(network: string, node: string): void {
    const { state } = this.#parts;
    const own = state.attachments.joined(network);
    if (own === undefined || node === state.localName) return;
    const running = this.#exchanges.get(network);
    if (running !== undefined) running.add(node);
    else if (!own.hasMetPeers && !this.#catchUpTimers.has(network)) this.#armCatchUp(network);
  }

  /**
   * Fetches a restarted node's own entries. Some may have arrived before the news of the restart and been
   * dropped with its old state. The node fetches our entries itself.
   */
  nodeRestarted(node: string): void {
    const { bulkSync, goPeers, state } = this.#parts;
    if (state.nodes.isForeign(node)) {
      this.nodeReturned(node);
      return;
    }
    const networks = this.#commonNetworks(node);
    const scope = bulkSync.ownScope(node);
    if (networks.length > 0) bulkSync.request(node, networks, scope, () => undefined);
    goPeers.returned([node]);
  }

  /** Schedules a sync after a failed node returns. */
  nodeReturned(node: string): void {
    const { clock, comparison, random } = this.#parts;
    comparison.returned(node);
    this.#returned.add(node);
    const spreadMs = (random.uint32() / 0x1_0000_0000) * RETURN_DELAY_MAX_MS;
    const delayMs = Math.max(spreadMs, this.#restsUntil - clock.now());
    this.#returnTimer ??= clock.schedule(delayMs, () => {
      this.#returnTimer = null;
      const candidates = [...this.#returned].sort();
      const older = candidates.filter((name) => !comparison.isWith(name));
      this.#returned.clear();
      // Sync first, so that reminders to Go nodes include the writes made during the outage.
      this.#tryInTurn(
        shuffle(random, older),
        (peer) => this.#commonNetworks(peer),
        () => {
          if (!this.#isStopped) this.#parts.goPeers.returned(candidates);
        },
      );
    });
  }

  #armCatchUp(network: string): void {
    const { clock, state } = this.#parts;
    const entries = state.store.sizeOf(network);
    const holdingMs = CATCH_UP_HOLDING_MS + entries / CATCH_UP_ENTRIES_PER_MS;
    const delayMs = entries === 0 ? CATCH_UP_EMPTY_MS : Math.min(holdingMs, CATCH_UP_MAX_MS);
    const timer = clock.schedule(delayMs, () => {
      this.#catchUpTimers.delete(network);
      if (state.attachments.joined(network)?.hasMetPeers !== false) return;
      this.joinSync(network, undefined, () => undefined, false);
    });
    this.#catchUpTimers.set(network, timer);
  }

  #round(): void {
    const { bulkSync, clock, comparison, state, random } = this.#parts;
    comparison.round();
    if (this.#isRoundRunning || this.#isStopped || clock.now() < this.#restsUntil) return;
    const { attachments } = state;
    // Skip networks with a running initial or catch-up sync, which carries the same entries.
    const isDue = (network: string): boolean => !this.#exchanges.has(network);
    const left = new Set(attachments.joinedNetworks().filter(isDue));
    const met = new Set<string>();
    this.#isRoundRunning = true;
    inTurn((next) => {
      const [network] = left;
      if (network === undefined || this.#isStopped) {
        this.#isRoundRunning = false;
        this.#parts.goPeers.visit(met);
        return;
      }
      left.delete(network);
      // A peer that we are answering is already syncing with us.
      const others = this.#othersOn(network).filter((name) => !bulkSync.isAnswering(name));
      const peers = sample(random, others, 2).filter((name) => !comparison.isWith(name));
      this.#tryInTurn(
        peers,
        (peer) => this.#commonNetworks(peer),
        (covered, peer) => {
          if (peer !== null) met.add(peer);
          for (const name of covered) left.delete(name);
          next();
        },
      );
    });
  }

  /** Tries peers in order until a sync succeeds. `done` receives the synced networks and the peer. */
  #tryInTurn(
    peers: readonly string[],
    networksOf: (peer: string) => readonly string[],
    done: (covered: readonly string[], peer: string | null) => void,
  ): void {
    let tries = 0;
    inTurn((next) => {
      const peer = peers[tries];
      tries += 1;
      if (peer === undefined || this.#isStopped) {
        done([], null);
        return;
      }
      const networks = networksOf(peer);
      if (networks.length === 0) {
        next();
        return;
      }
      const startedAt = this.#parts.clock.now();
      this.#parts.bulkSync.request(peer, networks, 'all', (error) => {
        this.#restSince(startedAt);
        if (error === null) done(networks, peer);
        else next();
      });
    });
  }

  #restSince(startedAt: number): void {
    const { clock, state } = this.#parts;
    const now = clock.now();
    const restMs = Math.min(REST_FACTOR * (now - startedAt), state.options.bulkSyncIntervalMs || 0);
    this.#restsUntil = Math.max(this.#restsUntil, now + restMs);
  }

  #commonNetworks(peer: string): readonly string[] {
    const { attachments } = this.#parts.state;
    return attachments
      .networksOf(peer)
      .filter((name) => attachments.joined(name) !== undefined)
      .filter((name) => attachments.isParticipant(name, peer));
  }

  /** Active non-Go nodes that are not known to be on the network. */
  #oursOff(network: string): readonly string[] {
    const { attachments, localName, nodes } = this.#parts.state;
    const isOff = (name: string): boolean =>
      name !== localName && !attachments.isParticipant(network, name) && !nodes.isForeign(name);
    return nodes.names('active').filter(isOff);
  }

  #othersOn(network: string): readonly string[] {
    const { attachments, localName } = this.#parts.state;
    return attachments.participants(network).filter((name) => name !== localName);
  }
}

import type { Timer } from '../../runtime/index.ts';
import { randomFraction, sample, shuffle } from '../../runtime/index.ts';
import type { Uses } from '../replica/context.ts';
import { isCurrent } from '../replica/peers/kinds.ts';
import { otherMembers, sharedNetworks } from '../replica/peers/sharing.ts';
import { GoPeers } from './go-peers.ts';
import type { Syncs } from './ports.ts';

/*
 * Go compares no checksums, so only whole bulk syncs repair what it has missed, or what we have missed of it. They run:
 *   - periodically for each network, with a random member if that runs Go (a second if that fails), and with one more Go
 *     node in turn (`go-peers.ts`);
 *   - when Go nodes return, with just one of them after a random delay, because half the cluster returns at once after a
 *     partition. Go nodes that dropped state are then sent it again.
 */

type Context = Uses<
  'attachments' | 'clock' | 'counters' | 'life' | 'localName' | 'nodes' | 'options' | 'random'
>;

const RETURN_DELAY_MAX_MS = 5_000;

/**
 * After a full sync, pause for this multiple of its duration, up to one interval. Otherwise syncs would
 * starve other work on a busy machine or a slow path.
 */
const REST_FACTOR = 9;

/** Schedules the bulk syncs with Go nodes. */
export class GoRounds {
  readonly #state: Context;
  readonly #bulkSync: Syncs;
  readonly #goPeers: GoPeers;
  readonly #returned = new Set<string>();
  #returnTimer: Timer | null = null;
  #restsUntil = 0;
  #isRoundRunning = false;

  constructor(state: Context, bulkSync: Syncs) {
    this.#state = state;
    this.#bulkSync = bulkSync;
    this.#goPeers = new GoPeers(state, bulkSync);
  }

  memberRestarted(member: string): void {
    this.#goPeers.returned([member]);
  }

  nodeReturned(node: string): void {
    const state = this.#state;
    this.#returned.add(node);
    const spreadMs = randomFraction(state.random) * RETURN_DELAY_MAX_MS;
    const delayMs = Math.max(spreadMs, this.#restsUntil - state.clock.now());
    this.#returnTimer ??= state.life.after(delayMs, () => {
      this.#returnTimer = null;
      const returned = [...this.#returned].sort();
      this.#returned.clear();
      const others = returned.filter((name) => !isCurrent(state, name));
      // Sync first, so that what we resend includes the writes made during the outage.
      this.#syncWithOne(shuffle(state.random, others), () => this.#goPeers.returned(returned));
    });
  }

  /** @param isSyncing - whether a network's initial or catch-up sync runs, which carries the same entries */
  round(isSyncing: (network: string) => boolean): void {
    const state = this.#state;
    if (this.#isRoundRunning || state.clock.now() < this.#restsUntil) return;
    // What follows visits every network.
    if (state.nodes.names('active').every((name) => isCurrent(state, name))) return;
    this.#isRoundRunning = true;
    const due = state.attachments.joinedNetworks().filter((name) => !isSyncing(name));
    this.#continueRound(new Set(due), new Set());
  }

  /** Syncs the next due network. @param met - the peers that this round has synced with */
  #continueRound(due: Set<string>, met: Set<string>): void {
    const [bulkSync, state] = [this.#bulkSync, this.#state];
    for (const network of due) {
      due.delete(network);
      // A peer that we are answering is already syncing with us.
      const others = otherMembers(state, network).filter((name) => !bulkSync.isAnswering(name));
      const peers = sample(state.random, others, 2).filter((name) => !isCurrent(state, name));
      if (peers.length === 0 || state.attachments.joined(network) === undefined) continue;
      return this.#syncWithOne(peers, (synced, peer) => {
        if (peer !== undefined) met.add(peer);
        for (const name of synced) due.delete(name);
        this.#continueRound(due, met);
      });
    }
    this.#isRoundRunning = false;
    this.#goPeers.visit(met);
  }

  /** Tries peers in order until a sync succeeds. `done` receives the synced networks and the peer. */
  #syncWithOne(
    peers: readonly string[],
    done: (synced: readonly string[], peer?: string) => void,
  ): void {
    const [bulkSync, state] = [this.#bulkSync, this.#state];
    const at = peers.findIndex((name) => sharedNetworks(state, name).length > 0);
    const peer = peers[at];
    if (peer === undefined) return done([]);
    const networks = sharedNetworks(state, peer);
    const startedAt = state.clock.now();
    bulkSync.request(peer, networks, 'all', (error) => {
      if (state.life.isClosed) return;
      const now = state.clock.now();
      const longestMs = state.options.bulkSyncIntervalMs || 0;
      const restMs = Math.min(REST_FACTOR * (now - startedAt), longestMs);
      this.#restsUntil = Math.max(this.#restsUntil, now + restMs);
      if (error === null) done(networks, peer);
      else this.#syncWithOne(peers.slice(at + 1), done);
    });
  }
}

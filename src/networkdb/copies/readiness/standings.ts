import type { SeedWait } from '../../../cluster/index.ts';
import { sample } from '../../../runtime/index.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import type { Uses } from '../../replica/context.ts';
import { isReady } from '../../replica/copy-state.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { oneWayMs } from '../../replica/peers/distance.ts';
import { isNameHeld } from '../../replica/peers/membership.ts';
import type { ClusterGossip, Replication, SyncRounds } from '../../replication/index.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import { GoBetweens } from './go-between.ts';
import { JoiningWarnings } from './joining-warnings.ts';
import { MistakenNames } from './mistaken-names.ts';
import { SilentHolders } from './silent-holders.ts';
import type { StandingContext, StandingParts } from './standing-parts.ts';
import { NetworkStanding } from './network-standing.ts';
import { RETRY_MS } from './seed-wait.ts';

interface Parts extends Pick<StandingParts, 'bulkSync'>, Pick<Replication, 'router'> {
  readonly state: StandingContext & Uses<'joinPackets' | 'networkClock'>;
  readonly clusterGossip: Pick<ClusterGossip, 'announceNetwork'>;
  readonly channels: { readonly doubts: { becameReady(): void } };
  readonly inbound: { readonly isMerging: boolean };
  readonly unknown: Pick<StandingParts, 'mayBeOn' | 'ask'>;
  readonly rounds: Pick<SyncRounds, 'isSyncing' | 'joinSync'>;
}

const MAX_ROUND_TRIPS = 8;
/**
 * How long `#whenHeard` waits for an answer to a ping. The wait is short because packets may be lost or blocked, and
 * gossip tells the members anyway. For a distant member, it is extended to the time that a packet needs to get there.
 */
const ROUND_TRIP_MS = 100;
/** A node's start is over once it has been ready on all its networks for this long. A program may join them one by one. */
const START_PAUSE_MS = 1_000;

/** Tracks this node's standing (whether it is joining or ready) on each network that it is on. */
export class Standings {
  /** Whether a `db.join()` has resolved. A program that then joins no network is waiting for work. */
  hasJoinedCluster = false;
  readonly mistakenNames: MistakenNames;
  readonly silentHolders: SilentHolders;
  readonly #parts: Parts;
  readonly #shared: StandingParts;
  readonly #byNetwork = new Map<string, NetworkStanding>();
  readonly #warnings: JoiningWarnings;
  /** The members that have just been asked for their attachments. */
  readonly #asked = new Set<string>();
  readonly #startNetworks = new Set<string>();
  #isStarting = true;
  /** When this node last became ready on a network. */
  #readyAt = Infinity;

  constructor(parts: Parts) {
    const { bulkSync, inbound, rounds, state } = parts;
    this.#parts = parts;
    this.#warnings = new JoiningWarnings(state, (network) => this.of(network));
    this.mistakenNames = new MistakenNames(state);
    this.silentHolders = new SilentHolders(state, () => this.reviewSoon());
    this.#shared = {
      state,
      bulkSync,
      // A push/pull that waits to be merged counts as a sync, because it may name ready members.
      isSyncing: (network) => rounds.isSyncing(network) || inbound.isMerging,
      silentHolders: this.silentHolders,
      givenUp: new Set(),
      askedInVainAt: -Infinity,
      serviceNames: new Set(),
      syncAgain: (network) => rounds.joinSync(network, () => undefined),
      ask: (member) => this.#ask(member),
      goBetweens: new GoBetweens(parts),
      mayBeOn: (network) => parts.unknown.mayBeOn(network),
      announce: (own) => {
        if (own.copy.name !== 'ready') this.#warnings.watch(own.network);
        else {
          this.#readyAt = own.copy.since;
          this.#warnings.end(own.network);
          this.mistakenNames.becameReady();
          parts.channels.doubts.becameReady();
        }
        this.#announce(own);
      },
      isAnyReady: () => this.isAnyReady,
    };
  }

  /** Whether this node is ready on any network. */
  get isAnyReady(): boolean {
    return this.#byNetwork.values().some(({ value }) => value === 'ready');
  }

  /** Whether this node is still joining any network. */
  get isAnyJoining(): boolean {
    return [...this.#byNetwork.values()].some(({ value }) => value === 'joining');
  }

  /** See `ReadinessDelegate.seedWait`. One search serves all networks. */
  get seedWait(): SeedWait | null {
    const waits = [...this.#byNetwork.values()].flatMap(({ seedWait }) => seedWait ?? []);
    if (waits.length === 0) return null;
    return waits.reduce((a, b) => ({
      waitedMs: Math.min(a.waitedMs, b.waitedMs),
      leftMs: Math.min(a.leftMs, b.leftMs),
    }));
  }

  /** See `TableStats.startNetworks`. */
  get startNetworks(): readonly string[] | null {
    const hasBegun =
      this.hasJoinedCluster || this.#startNetworks.size > 0 || this.#readyAt < Infinity;
    return hasBegun ? [...this.#startNetworks] : null;
  }

  of(network: string): NetworkStanding | undefined {
    return this.#byNetwork.get(network);
  }

  begin(own: OwnAttachment, isExisting?: boolean): NetworkStanding {
    this.#isStarting &&=
      this.#parts.state.clock.now() - this.#readyAt < START_PAUSE_MS || this.isAnyJoining;
    if (this.#isStarting) this.#startNetworks.add(own.network);
    const standing = new NetworkStanding(this.#shared, own, isExisting);
    this.#byNetwork.set(own.network, standing);
    this.#parts.state.membership.readiness.enterNetwork(own.network);
    this.#warnings.watch(own.network);
    return standing;
  }

  /** Records a network name that `joinCluster()` was called with, and starts the warnings about that call's wait. */
  addServiceName(name: string): void {
    const { life, membership } = this.#parts.state;
    if (life.isClosed) return;
    membership.readiness.addServiceName(name);
    this.#shared.serviceNames.add(name);
    this.#warnings.watch(name, { isCalledFor: true });
  }

  /**
   * Waits until `joinNetwork()` may resolve: this node is ready, and the members have had time to hear that.
   *
   * @param synced - the end of the first sync
   * @throws as `Network.ready` does
   */
  async untilJoined(network: string, synced: Promise<void>): Promise<void> {
    const standing = this.of(network) as NetworkStanding;
    await synced;
    const isLate = standing.value === 'joining';
    if (isLate) this.#warnings.watch(network, { isCalledFor: true });
    await standing.ready({});
    if (isLate) await new Promise((heard) => this.#whenHeard(network, heard));
  }

  /** Call after the node has left a network. */
  end(network: string): void {
    this.#warnings.end(network);
    this.#byNetwork.get(network)?.review();
    this.#byNetwork.delete(network);
    this.#startNetworks.delete(network);
  }

  /** Call when a member has gone, or this node has left its cluster. */
  review(): void {
    for (const standing of this.#byNetwork.values()) standing.review();
  }

  /** Call when a lookup or a contact of a seed has a new result. */
  reviewSoon(): void {
    for (const standing of this.#byNetwork.values()) standing.reviewSoon();
  }

  /**
   * Call when another process turns out to hold this node's name, or a revocation to have shut it out, and when that ends.
   * Each time the node returns to `joining` on every network.
   */
  joinAllAgain(): void {
    const { rounds, state } = this.#parts;
    const isHeld = isNameHeld(state.membership);
    for (const [network, standing] of this.#byNetwork) {
      standing.joinAgain();
      const own = state.attachments.held(network);
      if (isHeld || own === undefined) continue;
      // The name is free again. While the other process held it, this node sent nothing, so announce now that it is on
      // the network.
      this.#announce(own);
      if (own.isSynced) rounds.joinSync(network, () => undefined, 'catch-up');
    }
  }

  /** Decides a network's standing after its first sync, and calls back when `Network.firstSync` may resolve. */
  afterFirstSync(network: string, done: (reason: Error | null) => void): void {
    const { membership, waiters } = this.#parts.state;
    this.of(network)?.review();
    if (!membership.readiness.afterMarkerReads(() => read.resolve(null)))
      return this.#whenHeard(network, done);
    const read = waiters.create<null>('the networks of the processes on this host');
    read.promise.then(() => this.afterFirstSync(network, done), done);
  }

  /**
   * Calls back when the others have had time to hear that this node is ready, so that all agree on `membersFor()` when
   * `joinNetwork()` resolves.
   */
  #whenHeard(network: string, done: (reason: Error | null) => void): void {
    const { state } = this.#parts;
    const listening = otherHolders(state, network).filter((member) => isCurrent(state, member));
    if (!isReady(state.attachments.copyOf(network)) || listening.length === 0) return done(null);
    const open = new Set(sample(state.random, listening, MAX_ROUND_TRIPS));
    const heard = state.waiters.create<null>('the members to hear that this one is ready');
    heard.promise.then(done, done);
    for (const member of [...open]) {
      state.joinPackets.roundTrip(member, oneWayMs(state, member, ROUND_TRIP_MS), () => {
        if (open.delete(member) && open.size === 0) heard.resolve(null);
      });
    }
  }

  #announce(own: OwnAttachment): void {
    const { clusterGossip, state } = this.#parts;
    state.attachments.stampOwn(own, state.networkClock.increment());
    clusterGossip.announceNetwork('join', own.network, own.time);
  }

  /** One answer serves all networks, so calls in quick succession are skipped. */
  #ask(member: string): void {
    if (this.#asked.has(member)) return;
    this.#asked.add(member);
    this.#parts.state.life.after(RETRY_MS / 2, () => this.#asked.delete(member));
    this.#parts.unknown.ask(member);
  }
}

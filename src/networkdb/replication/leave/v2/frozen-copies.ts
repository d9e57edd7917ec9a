import { attachmentRetentionMs } from '../../../config.ts';
import type { Uses } from '../../../replica/context.ts';
import { runsRelease2, runsRelease3 } from '../../../replica/peers/kinds.ts';
import { otherHolders } from '../../../replica/peers/sharing.ts';
import { keyspacesFor } from '../../../store/keyspaces.ts';
import type { ClusterGossip } from '../../spread/gossip/cluster-gossip.ts';
import type { Departure, DepartureContext } from '../departure.ts';
import type { Departures } from '../departures.ts';
import type { KeptSince, Roads } from './keeping.ts';
import { Keeping } from './keeping.ts';

/*
 * A member of 2.0 sends a keeper no writes, and waits until the keeper has handed its entries over. So beside such a
 * member, a node keeps a network as 2.0 does:
 *
 *   a leave, or a keeper that ───┐                  ┌─ a member confirms them ─▶ dropped; with a file, only hidden
 *   meets a member of 2.0        ├─▶ frozen, hidden ┼─ this node joins ────────▶ shown
 *   a start with a tables file ──┤   (`keeping.ts`) ├─ 2.0 has gone ───────────▶ an ordinary keeper
 *   a deposit of a stopping node ┘                  └─ all have expired ───────▶ dropped
 *
 * Tombstones alone are kept too, for as long as a leave is remembered, and beyond that while a node is known that may
 * have what they delete.
 */

type Context = DepartureContext & Uses<'networkClock'>;

/** The copies that this node keeps by the rules of release 2.0. */
export class FrozenCopies {
  /** Called when a copy has ended, but stays in this node's tables file. */
  onHandedOn: (network: string) => void = () => undefined;
  readonly #state: Context;
  readonly #roads: Roads;
  readonly #gossip: Pick<ClusterGossip, 'announceNetwork' | 'tell'>;
  readonly #departures: Departures;
  readonly #kept = new Map<string, Keeping>();

  constructor(state: Context, roads: Roads, gossip: ClusterGossip, departures: Departures) {
    this.#state = state;
    this.#roads = roads;
    this.#gossip = gossip;
    this.#departures = departures;
  }

  /** Whether a network has a member of 2.0, so that it can have no ordinary keeper. */
  hasOldMember(network: string): boolean {
    const { attachments } = this.#state;
    return (
      attachments.hasRelease2 &&
      attachments.members(network).some((it) => runsRelease2(this.#state, it))
    );
  }

  /** Whether a network has a member or a keeper of 2.0. Such a keeper may have writes that no ordinary one has. */
  hasOldHolder(network: string): boolean {
    const { attachments, nodes } = this.#state;
    if (!attachments.hasRelease2) return false;
    const isOld = ([it]: [string, unknown]): boolean =>
      nodes.isActive(it) && runsRelease2(this.#state, it);
    return this.hasOldMember(network) || attachments.handingOver(network).some(isOld);
  }

  networks(): Iterable<string> {
    return this.#kept.keys();
  }

  /** The departure of a network that this node keeps. */
  keeping(network: string): Keeping | undefined {
    return this.#kept.get(network);
  }

  /** Freezes the copy of a network that this node is leaving. Call this before the entries are hidden. */
  freeze(network: string): void {
    const keeping = this.#keep(network, 'leave');
    this.#limitDeletes(keeping);
    keeping.search.run();
  }

  /** Begins to keep a network that the tables file has brought. */
  offerFile(network: string): void {
    const { replica } = this.#state;
    const keeping = this.#adopt(network, 'file', replica.liveLasting(network) > 0);
    keeping.isWhole = !replica.withoutCopy.has(network);
    this.#limitDeletes(keeping);
  }

  /** Ends a frozen copy without a word, because this node becomes a holder. @returns it, if there was one */
  takeBack(network: string): Pick<Keeping, 'isOld' | 'isWhole' | 'since'> | undefined {
    const keeping = this.#kept.get(network);
    this.#kept.delete(network);
    if (keeping !== undefined) this.#departures.cancel(keeping);
    return keeping;
  }

  /** Call this before a batch is stored that a stopping member deposits. This node must not be on the network. */
  deposited(network: string, from: string): void {
    const { options, replica, store } = this.#state;
    const isNew = store.sizeOf(keyspacesFor(network, 'network')) === 0;
    if (isNew && options.file !== null) replica.withoutCopy.add(network);
    const keeping = this.#kept.get(network) ?? this.#adopt(network, isNew ? 'deposit' : 'file');
    keeping.changes += 1;
    keeping.depositor = from;
  }

  /** Call this when a member says that it has handed over a whole copy. */
  heardOfCompletion(network: string, isOld: boolean): void {
    const keeping = this.#kept.get(network);
    if (keeping === undefined) return;
    keeping.isWhole = true;
    keeping.isOld = isOld;
    if (this.#state.replica.liveLasting(network) === 0)
      keeping.deletesUntil ??= this.#state.clock.now();
    this.#state.replica.gotCopy(network);
  }

  /** Call this when a network's members have changed. A joiner may have missed this node's leave. */
  changed(network: string, member: string | null): void {
    const { attachments } = this.#state;
    if (member === null || !this.#kept.has(network)) return;
    if (attachments.isMember(network, member) && !attachments.isReady(network, member))
      this.#gossip.tell([member], network);
  }

  /** Stops keeping the networks whose entries have all expired, or whose tombstones nobody needs. */
  dropExpired(): void {
    const { clock, replica } = this.#state;
    for (const [network, keeping] of this.#kept) {
      const { deletesUntil } = keeping;
      const isNeeded =
        replica.liveLasting(network) > 0 ||
        (deletesUntil !== null && (clock.now() < deletesUntil || this.#isHeldApart(network)));
      if (isNeeded) continue;
      keeping.end();
      replica.forgetLasting(network);
    }
  }

  /** Call this when this node leaves its cluster. */
  stopping(): void {
    for (const keeping of [...this.#kept.values()]) keeping.stopping();
  }

  /**
   * Looks for a bystander that takes a deposit. Call this if this node is leaving its cluster, and no holder stays.
   *
   * @returns null if only ordinary keepers are possible, or none is needed
   */
  findKeeper(network: string): Departure | null {
    const { attachments, life, nodes, replica } = this.#state;
    if (life.isClosed || replica.liveLasting(network) === 0) return null;
    if (attachments.held(network) === undefined) {
      const kept = this.#kept.get(network);
      kept?.stopping();
      return kept ?? null;
    }
    if (!attachments.hasRelease2) return null;
    const keeping = this.#departures.track(new Keeping(this.#state, this.#roads, network, 'leave'));
    const asked = this.hasOldMember(network)
      ? []
      : nodes.names('active').filter((it) => runsRelease3(this.#state, it));
    keeping.stopping([...otherHolders(this.#state, network), ...asked]);
    return keeping;
  }

  #limitDeletes(keeping: Keeping): void {
    const { clock, options, replica } = this.#state;
    if (replica.liveLasting(keeping.network) === 0)
      keeping.deletesUntil = clock.now() + attachmentRetentionMs(options);
  }

  /** Whether a failed member, or one that has left, holds entries of a network. */
  #isHeldApart(network: string): boolean {
    const { attachments, replica } = this.#state;
    return (
      replica.failureReports.holders(network).length > 0 ||
      [...attachments.peers()].some((it) => attachments.peer(it, network)?.holdsLasting === true)
    );
  }

  #keep(network: string, since: KeptSince): Keeping {
    const { membership, options, replica } = this.#state;
    const keeping = new Keeping(this.#state, this.#roads, network, since);
    this.#kept.set(network, keeping);
    membership.readiness.enterNetwork(network);
    return this.#departures.track(keeping, (recipient) => {
      this.#kept.delete(network);
      membership.readiness.leaveNetwork(network);
      // A bystander's file is not meant to save the network.
      if (options.file === null || (since === 'deposit' && recipient !== null))
        replica.forgetLasting(network);
      else this.onHandedOn(network);
    });
  }

  /** Keeps entries that this node has not got as a holder, and says so in a leave. */
  #adopt(network: string, since: KeptSince, holdsLasting = true): Keeping {
    const { attachments, networkClock, replica } = this.#state;
    const keeping = this.#keep(network, since);
    const time = networkClock.increment();
    attachments.setOwn({
      ...attachments.own(network),
      network,
      time,
      joinTime: time,
      isLeaving: true,
      isHandingOver: true,
      holdsLasting,
      file: replica.file,
      savedCopy: since === 'file' ? replica.savedCopyOf(network) : undefined,
      forgets: false,
      expiresAt: 0,
      isSynced: false,
      hasFetched: false,
      hasMetPeers: false,
      readyAt: null,
    });
    this.#gossip.announceNetwork('leave', network, time);
    keeping.search.memberChanged(null);
    return keeping;
  }
}

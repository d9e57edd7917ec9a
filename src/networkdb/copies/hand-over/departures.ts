import type { NetworkEvent } from '../../../codec/index.ts';
import { attachmentRetentionMs } from '../../config.ts';
import type { Uses } from '../../replica/context.ts';
import { isNameHeld } from '../../replica/peers/membership.ts';
import type { ClusterGossip, Router } from '../../replication/index.ts';
import type { Departure, DepartureContext } from './departure.ts';
import { lastingChecksum } from './final-copy.ts';
import { LastWrites } from './last-writes.ts';

type Context = DepartureContext & Uses<'networkClock'>;

/** The running departures of lasting entries from the networks that this node holds no more. */
export class Departures {
  /** Called when this node has stopped handing over a network's entries. */
  onHandedOver: ((network: string) => void) | null = null;
  readonly #state: Context;
  readonly #router: Router;
  readonly #gossip: Pick<ClusterGossip, 'announceNetwork'>;
  /** By network. A node that leaves, joins and leaves again can have several. */
  readonly #departures = new Map<string, Set<Departure>>();

  constructor(state: Context, router: Router, gossip: ClusterGossip) {
    this.#state = state;
    this.#router = router;
    this.#gossip = gossip;
  }

  /** Whether this node has entries of a network that a joining member may need. */
  isHandingOver(network: string): boolean {
    return this.#of(network).some((it) => !(it instanceof LastWrites) || it.isAwaited);
  }

  /**
   * Offers a snapshot to the members that stay. Call this before this node forgets a network.
   *
   * @param isSaved - whether this node's tables file keeps the entries
   */
  sendLastWrites(network: string, isSaved: boolean): void {
    this.track(new LastWrites(this.#state, this.#router, network, isSaved)).start();
  }

  /** @param onEnd - called when it ends, with the member that has confirmed the entries, if one has */
  track<T extends Departure>(departure: T, onEnd?: (recipient: string | null) => void): T {
    const { network } = departure;
    this.#departures.set(network, new Set(this.#departures.get(network)).add(departure));
    departure.onEnd = (recipient) => {
      this.#untrack(departure);
      onEnd?.(recipient);
      this.#announceEnd(network);
    };
    return departure;
  }

  /** Ends a departure without a word. */
  cancel(departure: Departure): void {
    this.#untrack(departure);
    departure.onEnd = null;
    departure.end();
  }

  all(): Departure[] {
    return [...this.#departures.values()].flatMap((it) => [...it]);
  }

  /** Call this when a member's leave of a network has been applied. */
  heardOfLeave({ holdsLasting, keptChecksum, network, node }: NetworkEvent): void {
    // Two keepers must not count on each other, but a node that forgets can count on a keeper.
    for (const it of holdsLasting === true ? this.#of(network) : [])
      if (it instanceof LastWrites) it.copyKept(node, null);
    if (keptChecksum !== undefined)
      for (const it of this.#of(network)) it.copyKept(node, keptChecksum);
  }

  /** Call this when a member that has a tables file has left the cluster. */
  stoppedWithFile(member: string): void {
    for (const departure of this.all()) departure.copyKept(member, null);
  }

  /** Call this when a network's members have changed. @param member - null for this node */
  changed(network: string, member: string | null): void {
    for (const { search } of this.#of(network)) search.memberChanged(member);
  }

  /**
   * Ends the departures with what is known so far, because this node closes. A close without a leave has not waited for
   * any answer, so it takes a ready member within reach on trust.
   */
  close(): void {
    const { attachments, life } = this.#state;
    for (const departure of this.all()) {
      const { network } = departure;
      departure.onEnd = null;
      const isTrusted = departure
        .recipients()
        .some((it) => attachments.isReady(network, it) && departure.isReachable(it));
      if (life.hasLeft || !isTrusted) departure.giveUp();
      else departure.end();
    }
  }

  #of(network: string): Departure[] {
    return [...(this.#departures.get(network) ?? [])];
  }

  #untrack(departure: Departure): void {
    const departures = this.#departures.get(departure.network);
    departures?.delete(departure);
    if (departures?.size === 0) this.#departures.delete(departure.network);
  }

  /** Announces that this node no longer hands a network over, if that is news. It may have joined again since. */
  #announceEnd(network: string): void {
    const { attachments, countdown, life, membership, networkClock, options } = this.#state;
    const own = attachments.own(network);
    if (own?.isHandingOver !== true || this.isHandingOver(network)) return;
    own.isHandingOver = false;
    if (own.isLeaving) {
      own.holdsLasting = false;
      own.expiresAt = countdown.after(attachmentRetentionMs(options));
    }
    // A node that leaves its cluster says so for all networks.
    if (life.hasLeft) return;
    attachments.stampOwn(own, networkClock.increment());
    const isSaved = own.isLeaving && options.file !== null && own.forgets !== true;
    const keptChecksum = isSaved ? lastingChecksum(this.#state, network) : undefined;
    if (!isNameHeld(membership))
      this.#gossip.announceNetwork(own.isLeaving ? 'leave' : 'join', network, own.time, {
        keptChecksum,
      });
    this.onHandedOver?.(network);
  }
}

import { sample } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { runsRelease2 } from '../../replica/peers/kinds.ts';
import { isNameHeld } from '../../replica/peers/membership.ts';
import type { ClusterGossip } from '../../replication/index.ts';

/*
 * A member says in its attachment whether it holds lasting entries of the network, because nobody starts that network
 * while it is silent (`silent-holders.ts`). It also says whether it saves them (`leave/spare-copies.ts`).
 */

type Context = Uses<
  | 'attachments'
  | 'clock'
  | 'joinPackets'
  | 'life'
  | 'localName'
  | 'membership'
  | 'networkClock'
  | 'nodes'
  | 'random'
  | 'replica'
>;

/** That this node has just begun to hold lasting entries of a network. */
interface News {
  readonly at: number;
  isAnnounced: boolean;
  /** Whether a flush waits for a member to have heard it. */
  isAwaited: boolean;
}

/** Gossip has spread an announcement after this long. */
const SPREAD_MS = 2_000;
/** A flush tells this many members, and waits for the first. */
const WITNESSES = 3;

/** Keeps this node's attachments up to date with what it holds. */
export class Holdings {
  readonly #state: Context;
  readonly #gossip: Pick<ClusterGossip, 'announceNetwork' | 'tell'>;
  readonly #news = new WeakMap<OwnAttachment, News>();
  /** The networks for which this node says that it holds entries. A review looks at no others, unless `#file` has changed. */
  readonly #held = new Set<string>();
  #file: OwnAttachment['file'];

  constructor(state: Context, gossip: Pick<ClusterGossip, 'announceNetwork' | 'tell'>) {
    this.#state = state;
    this.#gossip = gossip;
  }

  /** A joiner counts the entries that it is about to get, because their sender may leave before later news has spread. */
  atJoin(network: string): Pick<OwnAttachment, 'file' | 'holdsLasting'> {
    const { attachments, replica } = this.#state;
    const holdsLasting =
      replica.liveLasting(network) > 0 ||
      [...attachments.peers()].some(
        (it) => attachments.peer(it, network)?.holdsLasting === true && replica.nodes.isActive(it),
      );
    if (holdsLasting) this.#held.add(network);
    return { holdsLasting, file: replica.file };
  }

  /** Call when a live lasting entry has been stored. */
  stored(network: string): void {
    const own = this.#state.attachments.joined(network);
    if (own === undefined || own.holdsLasting === true) return;
    own.holdsLasting = true;
    this.#held.add(network);
    const news = { at: this.#state.clock.now(), isAnnounced: false, isAwaited: false };
    this.#news.set(own, news);
    // This call comes in the middle of a write.
    this.#state.life.after(0, () => news.isAnnounced || this.#announce(own));
  }

  /**
   * The only member of a network has nobody to confirm its writes. If it fell silent right after its first lasting one,
   * nobody would know that there is something to wait for. So its flush waits until a member of the cluster has heard
   * that, or for one probe timeout.
   *
   * @param onHeard - called when that wait ends, if this call has begun it
   * @returns whether a flush must wait
   */
  awaitsWitness(network: string, onHeard: () => void): boolean {
    const { attachments, clock, joinPackets, localName, membership, nodes, random } = this.#state;
    const own = attachments.joined(network);
    const news = own && this.#news.get(own);
    if (own === undefined || news === undefined) return false;
    if (news.isAwaited) return true;
    const isNeeded =
      attachments.participantCount(network) === 1 && clock.now() - news.at < SPREAD_MS;
    const others = (isNeeded ? nodes.names('active') : []).filter(
      (name) => name !== localName && runsRelease2(this.#state, name),
    );
    if (others.length === 0) {
      this.#news.delete(own);
      return false;
    }
    if (!news.isAnnounced) this.#announce(own);
    news.isAwaited = true;
    const witnesses = sample(random, others, WITNESSES);
    this.#gossip.tell(witnesses, network);
    for (const witness of witnesses)
      joinPackets.roundTrip(
        witness,
        membership.probeTimeoutMs,
        () => this.#news.delete(own) && onHeard(),
      );
    return news === this.#news.get(own);
  }

  /** Call periodically, so that a table that is often empty for a moment causes few announcements. */
  review(): void {
    const { attachments, replica } = this.#state;
    const networks = this.#file === replica.file ? this.#held : attachments.joinedNetworks();
    this.#file = replica.file;
    for (const network of networks) {
      const own = attachments.joined(network);
      if (own?.holdsLasting !== true) this.#held.delete(network);
      if (own === undefined) continue;
      const isEmptied =
        own.holdsLasting === true && own.readyAt !== null && replica.liveLasting(network) === 0;
      if (!isEmptied && own.file === replica.file) continue;
      if (isEmptied) own.holdsLasting = false;
      own.file = replica.file;
      this.#announce(own);
    }
  }

  #announce(own: OwnAttachment): void {
    const { attachments, life, membership, networkClock } = this.#state;
    if (attachments.joined(own.network) !== own || life.hasLeft || isNameHeld(membership)) return;
    const news = this.#news.get(own);
    if (news !== undefined) news.isAnnounced = true;
    attachments.stampOwn(own, networkClock.increment());
    this.#gossip.announceNetwork('join', own.network, own.time);
  }
}

import { sample } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { isReady } from '../../replica/copy-state.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import { isNameHeld } from '../../replica/peers/membership.ts';
import type { ClusterGossip } from '../../replication/index.ts';
import { oldestDate } from './old-files.ts';

/*
 * A member says in its attachment whether it holds lasting entries of the network, because nobody starts that network
 * while it is silent (`silent-holders.ts`). It also says whether it saves them.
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
  | 'store'
>;

type Holding = Pick<
  OwnAttachment,
  'oldestAt' | 'file' | 'holdsLasting' | 'isWipeUndone' | 'knowsOfFiles' | 'wipedUpTo'
>;

/** That this node has just begun to hold lasting entries of a network. */
interface News {
  readonly at: number;
  readonly witnesses: readonly string[];
  /** Whether a flush waits for a member to have heard it. */
  isAwaited: boolean;
}

/** Gossip has spread an announcement after this long. */
const SPREAD_MS = 2_000;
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
  atJoin(network: string): Holding {
    const { attachments, replica } = this.#state;
    const holdsLasting =
      replica.liveLasting(network) > 0 ||
      [...attachments.peers()].some(
        (it) => attachments.peer(it, network)?.holdsLasting === true && replica.nodes.isActive(it),
      );
    if (holdsLasting) this.#held.add(network);
    const wipe = replica.wipes.of(network);
    return {
      holdsLasting,
      file: replica.file,
      knowsOfFiles: replica.knowsOfFiles,
      oldestAt: oldestDate(this.#state, network),
      // A holder that has missed the wipe must hear of it before it sends its entries.
      wipedUpTo: wipe?.upTo,
      isWipeUndone: wipe?.isUndone,
    };
  }

  /**
   * Call when a live lasting entry has been stored. If the only member of a network fell silent right after its first
   * one, nobody would know that there is something to wait for. So it tells some members of the cluster at once.
   */
  stored(network: string): void {
    const { attachments, clock, localName, nodes, random, replica, store } = this.#state;
    const own = attachments.held(network);
    if (own === undefined || own.holdsLasting === true) return;
    own.holdsLasting = true;
    this.#held.add(network);
    // The other files are about to count this one, and would wait for it after a power cut.
    replica.disk?.whenSaved(network, store.putCount, () => undefined);
    if (!this.#announce(own) || attachments.holderCount(network) > 1) return;
    const others = nodes
      .names('active')
      .filter((name) => name !== localName && isCurrent(this.#state, name));
    if (others.length === 0) return;
    const witnesses = sample(random, others, WITNESSES);
    this.#news.set(own, { at: clock.now(), witnesses, isAwaited: false });
    this.#gossip.tell(witnesses, network);
  }

  /**
   * Such a member has nobody to confirm its writes. So its flush waits until one of those that it has told answers, or
   * for one probe timeout.
   *
   * @param onHeard - called when that wait ends, if this call has begun it
   * @returns whether a flush must wait
   */
  awaitsWitness(network: string, onHeard: () => void): boolean {
    const { attachments, clock, joinPackets, membership } = this.#state;
    const own = attachments.held(network);
    const news = own && this.#news.get(own);
    if (own === undefined || news === undefined) return false;
    if (news.isAwaited) return true;
    if (attachments.holderCount(network) > 1 || clock.now() - news.at >= SPREAD_MS) return false;
    news.isAwaited = true;
    for (const witness of news.witnesses)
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
    const networks = this.#file === replica.file ? this.#held : attachments.heldNetworks();
    this.#file = replica.file;
    for (const network of networks) {
      const own = attachments.held(network);
      if (own?.holdsLasting !== true) this.#held.delete(network);
      if (own === undefined) continue;
      const isEmptied =
        own.holdsLasting === true && isReady(own.copy) && replica.liveLasting(network) === 0;
      if (!isEmptied && own.file === replica.file) continue;
      if (isEmptied) own.holdsLasting = false;
      own.file = replica.file;
      own.knowsOfFiles = replica.knowsOfFiles;
      this.#announce(own);
    }
  }

  /** @returns false if this node must not speak for the attachment */
  #announce(own: OwnAttachment): boolean {
    const { attachments, life, membership, networkClock } = this.#state;
    if (attachments.held(own.network) !== own || life.hasLeft || isNameHeld(membership))
      return false;
    attachments.stampOwn(own, networkClock.increment());
    this.#gossip.announceNetwork('join', own.network, own.time);
    return true;
  }
}

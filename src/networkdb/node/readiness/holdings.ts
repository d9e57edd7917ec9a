import type { Uses } from '../../replica/context.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { isNameHeld } from '../../replica/peers/membership.ts';
import type { ClusterGossip } from '../../replication/index.ts';

/*
 * A member says in its attachment whether it holds lasting entries of the network, because nobody starts that network
 * while it is silent (`silent-holders.ts`). It also says whether it saves them (`leave/spare-copies.ts`).
 */

type Context = Uses<'attachments' | 'life' | 'membership' | 'networkClock' | 'replica'>;

/** Keeps this node's attachments up to date with what it holds. */
export class Holdings {
  readonly #state: Context;
  readonly #gossip: Pick<ClusterGossip, 'announceNetwork'>;

  constructor(state: Context, gossip: Pick<ClusterGossip, 'announceNetwork'>) {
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
    return { holdsLasting, file: replica.file };
  }

  /** Call when a live lasting entry has been stored. */
  stored(network: string): void {
    const own = this.#state.attachments.joined(network);
    if (own === undefined || own.holdsLasting === true) return;
    own.holdsLasting = true;
    // This call comes in the middle of a write.
    this.#state.life.after(0, () => this.#announce(own));
  }

  /** Call periodically, so that a table that is often empty for a moment causes few announcements. */
  review(): void {
    const { attachments, replica } = this.#state;
    for (const network of attachments.joinedNetworks()) {
      const own = attachments.requireJoined(network);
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
    attachments.stampOwn(own, networkClock.increment());
    this.#gossip.announceNetwork('join', own.network, own.time);
  }
}

import type { Uses } from '../../replica/context.ts';
import type { Attachment } from '../../replica/peers/attachments.ts';

/*
 * What a member has confirmed is true only while that process stays on the network: it drops the tables when it leaves
 * the network or restarts. An epoch is a period in which it has done neither. A confirmation notes the member's epoch
 * when it asks, and counts the answer only while the member still has that epoch.
 *
 * A new epoch begins whenever the member appears on the network again, and with every attachment (the record of a join
 * that the member announces) that names another membership epoch (`inbound/ended-epochs.ts`). So an epoch may end
 * although the member still has its tables, as after a failure. That is harmless: the member is merely asked again.
 */

type Context = Uses<'attachments'>;

/** A time during which a member has not dropped the tables of a network, as far as this node has heard. */
export interface MemberEpoch {
  /** The member has applied our deletes up to this Lamport time. See `evicted-deletes.ts`. */
  deletedUpTo: number;
}

/** The current epochs of the members. */
export class MemberEpochs {
  readonly #state: Context;
  readonly #epochs = new WeakMap<Attachment, MemberEpoch>();

  constructor(state: Context) {
    this.#state = state;
  }

  /** Returns a member's current epoch. It is the same object for as long as the epoch lasts, so it can be a map key. */
  of(network: string, member: string): MemberEpoch {
    const attachment = this.#state.attachments.peer(member, network);
    if (attachment === undefined) return { deletedUpTo: 0 };
    let epoch = this.#epochs.get(attachment);
    if (epoch === undefined) this.#epochs.set(attachment, (epoch = { deletedUpTo: 0 }));
    return epoch;
  }

  /**
   * Carries a member's epoch over to its new attachment, if that is of the same membership epoch. A member
   * renews its attachment for each process that joins through it. If each renewal ended the epoch, then while another
   * member is in a crash loop, a flush might never have valid answers from all members at once.
   */
  renewed(former: Attachment, attachment: Attachment): void {
    const epoch = this.#epochs.get(former);
    if (epoch === undefined || former.isLeaving || former.endedUpTo === undefined) return;
    if (attachment.endedUpTo === former.endedUpTo) this.#epochs.set(attachment, epoch);
  }

  /**
   * Begins a new epoch. The attachment alone would not show that one is needed: a member that had failed keeps its
   * attachment, although it may return as a new process without the tables.
   */
  holderAdded(network: string, member: string): void {
    const attachment = this.#state.attachments.peer(member, network);
    if (attachment !== undefined) this.#epochs.delete(attachment);
  }
}

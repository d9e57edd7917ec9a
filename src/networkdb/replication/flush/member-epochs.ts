import type { Uses } from '../../replica/context.ts';
import type { Attachment } from '../../replica/peers/attachments.ts';

/*
 * What a member has confirmed is true only while that process stays on the network: it drops the tables when it leaves
 * the network or restarts. An epoch is a period in which it has done neither. A confirmation notes the member's epoch
 * when it asks, and counts the answer only while the member still has that epoch.
 *
 * A new epoch begins whenever the member appears on the network again. One also begins with every new attachment (the
 * record of a join that the member announces), unless that shows that the member has been ready throughout. So an epoch
 * may end although the member still has its tables. That is harmless: the member is merely asked again. So
 * one membership epoch (`inbound/ended-epochs.ts`) can span several of these epochs.
 */

type Context = Uses<'attachments' | 'clock'>;

/**
 * A member says for how long it has been ready. Its clock may run faster than ours, so only this share of that time is
 * trusted.
 */
const TRUSTED_SHARE = 0.5;

/** A time during which a member has not dropped the tables of a network, as far as this node has heard. */
export interface MemberEpoch {
  readonly beganAt: number;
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
    if (attachment === undefined) return this.#begin();
    let epoch = this.#epochs.get(attachment);
    if (epoch === undefined) this.#epochs.set(attachment, (epoch = this.#begin()));
    return epoch;
  }

  /**
   * Carries a member's epoch over to its new attachment, if it has been ready since before the epoch began. A member
   * renews its attachment for each process that joins through it. If each renewal ended the epoch, then while another
   * member is in a crash loop, a flush might never have valid answers from all members at once.
   */
  renewed(former: Attachment, attachment: Attachment): void {
    const epoch = this.#epochs.get(former);
    if (epoch === undefined || former.isLeaving) return;
    const readySince = this.#state.clock.now() - TRUSTED_SHARE * (attachment.readyMs ?? 0);
    if (readySince < epoch.beganAt) this.#epochs.set(attachment, epoch);
  }

  /**
   * Begins a new epoch. The attachment alone would not show that one is needed: a member that had failed keeps its
   * attachment, although it may return as a new process without the tables.
   */
  participantAdded(network: string, member: string): void {
    const attachment = this.#state.attachments.peer(member, network);
    if (attachment !== undefined) this.#epochs.delete(attachment);
  }

  #begin(): MemberEpoch {
    return { beganAt: this.#state.clock.now(), deletedUpTo: 0 };
  }
}

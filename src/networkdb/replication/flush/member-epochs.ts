import type { Uses } from '../../replica/context.ts';
import type { Attachment } from '../../replica/peers/attachments.ts';

/*
 * What a member has confirmed is true only while that process stays on the network: it drops the tables when it leaves
 * the network or restarts. So a confirmation notes the member's stay when it asks, and counts the answer only while
 * the member still has that stay.
 *
 * A new stay begins whenever the member becomes a participant again, and with every new attachment that does not show
 * it to have been ready throughout. That is more often than it loses its tables. The member is then merely asked again.
 */

type Context = Uses<'attachments' | 'clock'>;

/** A member's clock may run faster than ours, so its time of readiness counts only by this share. */
const TRUSTED_SHARE = 0.5;

/** A time during which a member has not dropped the tables of a network, as far as this node has heard. */
export interface Stay {
  readonly beganAt: number;
  /** The member has applied our deletes up to this Lamport time. See `evicted-deletes.ts`. */
  deletedUpTo: number;
}

/** The current stays of the members. */
export class Stays {
  readonly #state: Context;
  readonly #stays = new WeakMap<Attachment, Stay>();

  constructor(state: Context) {
    this.#state = state;
  }

  /** Returns the same object for as long as the stay lasts. */
  of(network: string, member: string): Stay {
    const attachment = this.#state.attachments.peer(member, network);
    if (attachment === undefined) return this.#begin();
    let stay = this.#stays.get(attachment);
    if (stay === undefined) this.#stays.set(attachment, (stay = this.#begin()));
    return stay;
  }

  /**
   * A member renews its attachment for each process that joins through it. If that ended its stay, a flush beside a
   * crash loop might never have the answers of all members at once.
   */
  renewed(former: Attachment, attachment: Attachment): void {
    const stay = this.#stays.get(former);
    if (stay === undefined || former.isLeaving) return;
    const readySince = this.#state.clock.now() - TRUSTED_SHARE * (attachment.readyMs ?? 0);
    if (readySince < stay.beganAt) this.#stays.set(attachment, stay);
  }

  /**
   * Begins a new stay. The attachment alone would not show that one is needed: a member that had failed keeps its
   * attachment, although it may return as a new process without the tables.
   */
  participantAdded(network: string, member: string): void {
    const attachment = this.#state.attachments.peer(member, network);
    if (attachment !== undefined) this.#stays.delete(attachment);
  }

  #begin(): Stay {
    return { beganAt: this.#state.clock.now(), deletedUpTo: 0 };
  }
}

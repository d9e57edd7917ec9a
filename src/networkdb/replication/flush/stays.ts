import type { Uses } from '../../replica/context.ts';
import type { Attachment } from '../../replica/peers/attachments.ts';

/*
 * What a member has confirmed is true only while that process stays on the network: it drops the tables when it leaves
 * the network or restarts. So a confirmation notes the member's stay when it asks, and counts the answer only while
 * the member still has that stay.
 *
 * A new stay begins with every new attachment of the member, and whenever it becomes a participant again. That is more
 * often than it loses its tables, for example when it becomes ready. The member is then merely asked again.
 */

type Context = Uses<'attachments'>;

/** A time during which a member has not dropped the tables of a network, as far as this node has heard. */
export interface Stay {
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
    if (attachment === undefined) return { deletedUpTo: 0 };
    let stay = this.#stays.get(attachment);
    if (stay === undefined) this.#stays.set(attachment, (stay = { deletedUpTo: 0 }));
    return stay;
  }

  /**
   * Begins a new stay. The attachment alone would not show that one is needed: a member that had failed keeps its
   * attachment, although it may return as a new process without the tables.
   */
  participantAdded(network: string, member: string): void {
    const attachment = this.#state.attachments.peer(member, network);
    if (attachment !== undefined) this.#stays.delete(attachment);
  }
}

import type { SavedCopy } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { runsRelease3 } from '../../replica/peers/kinds.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';

/*
 * A member that stopped while another went on saving has marked its file as old (`tables/file/old-marks.ts`). A network
 * must not start silently from such files alone. Each holder says in its attachment what its file had, so a member
 * without a file shares the doubt of the one that it has copied.
 */

type Context = Uses<'attachments' | 'localName' | 'nodes' | 'replica'>;

export const OLD_FILE =
  'its copy is from the tables file of a member that stopped before others, so it may lack their later writes and deletes';

/** The tables files that one wait to become ready has met. */
export class OldFiles {
  readonly #state: Context;
  readonly #own: OwnAttachment;
  readonly #met = new Set<SavedCopy | undefined>();

  constructor(state: Context, own: OwnAttachment) {
    this.#state = state;
    this.#own = own;
  }

  /** Whether a marked file has the network, and no unmarked one. */
  get areAllOld(): boolean {
    const { hasBeenReady, network, savedCopy } = this.#own;
    if (hasBeenReady === true || savedCopy === 'latest' || this.#met.has('latest')) return false;
    return this.#state.replica.oldCopies.has(network) || this.#met.has('old');
  }

  /** Call this whenever the holders may have changed. */
  noteHolders(): void {
    const { attachments } = this.#state;
    const { network } = this.#own;
    const keepers = Array.from(attachments.handingOver(network), ([name]) => name);
    for (const name of [...otherHolders(this.#state, network), ...keepers]) {
      const peer = attachments.peer(name, network);
      const hasFile = peer?.file !== undefined && peer.holdsLasting === true;
      // Release 2.0 marks no file.
      this.#met.add(hasFile && !runsRelease3(this.#state, name) ? 'latest' : peer?.savedCopy);
    }
  }
}

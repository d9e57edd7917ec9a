import type { Uses } from '../../replica/context.ts';
import { lacksCopy } from '../../replica/copy-state.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { keyspacesFor } from '../../store/keyspaces.ts';
import { ReceivedHandOvers } from './existing-network.ts';

type Context = Uses<'attachments' | 'clock' | 'options' | 'store'>;

/** Whether this node has a whole copy of a network's lasting entries: from its tables file, a hand-over or a member. */
export class LocalCopy {
  readonly #state: Context;
  readonly #own: OwnAttachment;
  #isSaved: boolean;
  #isRecipient: boolean;
  /** Set while this node has had no copy since it joined. */
  #handOvers: ReceivedHandOvers | null = null;

  /** @param ready - the other members that are ready */
  constructor(state: Context, own: OwnAttachment, ready: () => readonly string[]) {
    const { copy, network } = own;
    this.#state = state;
    this.#own = own;
    this.#isRecipient = copy.name === 'joining' && copy.worth === 'part';
    this.#isSaved = state.options.file !== null && this.#hasEntries && !lacksCopy(copy);
    if (!lacksCopy(copy)) return;
    this.#handOvers = new ReceivedHandOvers(state, network);
    this.#handOvers.noteReady(ready());
  }

  /**
   * Whether the tables file had a copy. It is not enough that the file exists: an earlier process that never got past
   * joining leaves a file without entries, or with marked ones.
   */
  get isSaved(): boolean {
    return this.#isSaved;
  }

  /** Whether a hand-over to this node has begun, before its join or since. */
  get isRecipient(): boolean {
    return this.#isRecipient;
  }

  /** Notes that a member has begun to hand its lasting entries to this node. */
  handOverBegan(member: string, checksum: Uint8Array): void {
    this.#isRecipient = true;
    this.#handOvers?.heardFromSender(member, checksum);
  }

  /** Notes that a member says that its hand-over to this node is complete. */
  handOverEnded(isOld: boolean): void {
    // This node may have left and dropped the entries since.
    if (this.#hasEntries) this.received(isOld);
  }

  /** Finds a copy that has arrived unannounced. @param ready - the other members that are ready */
  review(ready: () => readonly string[]): void {
    if (this.#handOvers === null) return;
    this.#handOvers.noteReady(ready());
    if (this.#handOvers.isComplete) this.received();
    // This node may have taken over a shared file, into which another process had saved a copy.
    else this.#isSaved ||= !lacksCopy(this.#own.copy);
  }

  /** Notes that this node's entries are a whole copy. @param isOld - whether others may have changed them since */
  received(isOld = false): void {
    const { attachments, clock } = this.#state;
    attachments.changeCopy(this.#own, { name: 'copied', isOld, at: clock.now() });
    this.#handOvers = null;
  }

  get #hasEntries(): boolean {
    return this.#state.store.sizeOf(keyspacesFor(this.#own.network, 'network')) > 0;
  }
}

import type { Uses } from '../../replica/context.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { keyspacesFor } from '../../store/keyspaces.ts';
import { ReceivedHandOvers } from './existing-network.ts';

type Context = Uses<'options' | 'replica' | 'store'>;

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
    const { options, replica } = state;
    this.#state = state;
    this.#own = own;
    this.#isRecipient = own.hasCopy === false;
    this.#isSaved =
      options.file !== null && this.#hasEntries && !replica.withoutCopy.has(own.network);
    if (this.#isSaved || own.hasCopy === true) return;
    this.#handOvers = new ReceivedHandOvers(state, own.network);
    this.#handOvers.noteReady(ready());
    if (options.file !== null) replica.withoutCopy.add(own.network);
  }

  /**
   * Whether the tables file had a copy. It is not enough that the file exists: an earlier process that never got past
   * joining leaves a file without entries, or with marked ones.
   */
  get isSaved(): boolean {
    return this.#isSaved;
  }

  /** Whether this node has a copy, and no reason to think that another member has changed the entries since. */
  get isLatest(): boolean {
    return (this.#isSaved || this.#own.hasCopy === true) && this.#own.isCopyOutdated !== true;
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
    if (!this.#hasEntries) return;
    const isOutdated = isOld && !this.isLatest;
    this.received();
    this.#own.isCopyOutdated = isOutdated;
  }

  /** Notes that a keeper has sent a whole copy, which a silent holder may have changed since. */
  receivedOld(): void {
    if (this.isLatest) return;
    this.received();
    this.#own.isCopyOutdated = true;
  }

  /** Finds a copy that has arrived unannounced. @param ready - the other members that are ready */
  review(ready: () => readonly string[]): void {
    const { options, replica } = this.#state;
    if (this.#handOvers === null) return;
    this.#handOvers.noteReady(ready());
    if (this.#handOvers.isComplete) this.received();
    // This node may have taken over a shared file, into which another process had saved a copy.
    else if (options.file !== null && !replica.withoutCopy.has(this.#own.network))
      this.#isSaved = true;
  }

  /** Notes that this node's entries count as a whole and current copy from now on. */
  received(): void {
    const { options, replica } = this.#state;
    this.#own.hasCopy = true;
    this.#own.isCopyOutdated = false;
    this.#handOvers = null;
    if (options.file !== null) replica.gotCopy(this.#own.network);
  }

  get #hasEntries(): boolean {
    return this.#state.store.sizeOf(keyspacesFor(this.#own.network, 'network')) > 0;
  }
}

import type { Uses } from '../../replica/context.ts';
import { lacksCopy } from '../../replica/copy-state.ts';
import type { StoredEntry } from '../../store/entry.ts';
import { keyspacesFor, networkOf } from '../../store/keyspaces.ts';

/*
 * A member that waits for a copy of a network saves its own writes and whatever reaches it. After a restart, those
 * entries must not pass for a copy. So each of their lines has a mark, and the file has a copy of a network only if that
 * network's last entry has none.
 *
 *   waiting ── the copy arrives ──▶ saving it ── a save has ended ──▶ one entry is saved again
 *   marked                          still marked                      no more marks
 *
 * A crash at any byte therefore leaves either a whole copy or a mark. A file with damaged lines is no copy either.
 */

type Context = Uses<'attachments' | 'store'>;

/** The arrivals of copies, by network. Each has a number, because a network can be forgotten and arrive again. */
export type Arrivals = ReadonlyMap<string, number>;

/** Decides which lines get the mark, and reads the marks. */
export class WaitingMarks {
  readonly #state: Context;
  /** The copies that the file may not have in full yet. */
  readonly #unsaved = new Map<string, number>();
  #count = 0;

  constructor(state: Context) {
    this.#state = state;
  }

  /** Whether a save is needed to end a network's marks. */
  get isDue(): boolean {
    return this.#unsaved.size > 0;
  }

  copyArrived(network: string): void {
    if (this.#state.store.sizeOf(keyspacesFor(network, 'network')) === 0) return;
    this.#unsaved.set(network, (this.#count += 1));
  }

  /** The copies that a save will hold in full if it begins now. */
  arrivals(): Arrivals {
    return new Map(this.#unsaved);
  }

  /** @param whole - the copies that need no mark, because the file is replaced in one step and will have them in full */
  isMarked({ keyspace }: Pick<StoredEntry, 'keyspace'>, whole?: Arrivals): boolean {
    const network = networkOf(keyspace);
    const arrival = this.#unsaved.get(network);
    return (
      lacksCopy(this.#state.attachments.copyOf(network)) ||
      (arrival !== undefined && arrival !== whole?.get(network))
    );
  }

  /** Notes that the file has these copies in full. @returns their networks */
  saved(arrivals: Arrivals): string[] {
    const networks = [...arrivals.keys()].filter(
      (it) => this.#unsaved.get(it) === arrivals.get(it),
    );
    for (const network of networks) this.#unsaved.delete(network);
    return networks;
  }

  /** One entry of each of these networks that has a copy. Saving it again ends the effect of the marks above it. */
  endings(networks: readonly string[]): StoredEntry[] {
    const { store } = this.#state;
    return networks.flatMap((network) => {
      const groups = keyspacesFor(network, 'network').flatMap((it) => store.groupsOf(it));
      const [entry] = groups.find(({ entries }) => entries.size > 0)?.entries ?? [];
      return entry === undefined || this.isMarked(entry) ? [] : entry;
    });
  }

  /**
   * Notes an entry of the file. Call this before it is merged into the store. A network that this node does not have yet
   * counts as no copy until the read has ended, because the program may join it meanwhile.
   *
   * @param last - filled with whether each network's last entry so far is marked
   */
  read(network: string, isMarked: boolean, last: Map<string, boolean>): void {
    const { attachments, store } = this.#state;
    if (!last.has(network) && store.sizeOf(keyspacesFor(network, 'network')) === 0)
      attachments.changeCopy(network, { name: 'read', isSaved: false });
    last.set(network, isMarked);
  }

  readEnded(last: ReadonlyMap<string, boolean>): void {
    for (const [network, isMarked] of last)
      if (!isMarked) this.#state.attachments.changeCopy(network, { name: 'read', isSaved: true });
  }
}

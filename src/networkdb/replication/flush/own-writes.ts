import type { Keyspace } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { OwnerGroup, StoredEntry } from '../../store/entry.ts';

/*
 * Tells which stored entries stand for this node's writes, and so must be on a member that a flush names as a holder.
 * Besides our own entries, two kinds of entry with another owner do: one whose deadline we have extended (`touch`), and
 * one that has overwritten a write of ours.
 */

type Context = Uses<'localName' | 'store'>;

/** The entries that a flush is about. */
export class OwnWrites {
  readonly #state: Context;
  readonly #overwrites = new WeakSet<StoredEntry>();
  /**
   * The groups of other owners in which we have touched an entry, or in which an entry has overwritten a write of ours.
   * A group holds one owner's entries in one keyspace.
   */
  readonly #groups = new WeakSet<OwnerGroup>();
  readonly #latestOverwrites = new WeakMap<OwnerGroup, number>();

  constructor(state: Context) {
    this.#state = state;
  }

  includes(entry: StoredEntry): boolean {
    return (
      entry.owner === this.#state.localName || entry.isTouchedHere || this.#overwrites.has(entry)
    );
  }

  /** Whether a group may hold an entry that stands for a write of ours. */
  mayInclude(group: OwnerGroup): boolean {
    return group.owner === this.#state.localName || this.#groups.has(group);
  }

  /** Must be called whenever an entry takes the place of another. That includes a touch, which stores a new entry. */
  replaced(former: StoredEntry, entry: StoredEntry): void {
    if (entry.owner === this.#state.localName) return;
    const { group, time } = entry;
    if (this.includes(former)) {
      this.#overwrites.add(entry);
      this.#latestOverwrites.set(group, Math.max(time, this.latestOverwriteIn(group)));
    } else if (!entry.isTouchedHere) return;
    this.#groups.add(group);
  }

  /** The Lamport time of the latest entry in a group that has overwritten a write of ours, or 0. */
  latestOverwriteIn(group: OwnerGroup): number {
    return this.#latestOverwrites.get(group) ?? 0;
  }

  /** The groups of other owners that may hold an entry which stands for a write of ours. */
  foreignGroups(keyspace: Keyspace): OwnerGroup[] {
    return this.#state.store.groupsOf(keyspace).filter((group) => this.#groups.has(group));
  }
}

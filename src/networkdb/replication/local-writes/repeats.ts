import { atEndOfTurn } from '../../../runtime/index.ts';
import { reportsRepeats } from '../../older/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { StoredEntry } from '../../store/entry.ts';
import { isVisible } from '../../store/entry.ts';
import { networkOf } from '../../store/keyspaces.ts';

/*
 * A repeat is a `set()` of the value and deadline that this node's own entry already has. By itself it sends nothing.
 * Many programs set their state every second, and if each call were a new write, it would undo a change that an
 * operator has made on the other side of a partition.
 *
 * But a caller that flushes is about to say "saved", so its call must beat the earlier writes that have not arrived
 * here. In a lasting table (`lifetime: 'network'`), a flush therefore turns the repeats of its own turn of the event
 * loop into writes. Such a write has `sameSince`, which tells a member that holds the repeated version not to report
 * the write to its watches. Otherwise a listener that sets and flushes would wake itself for ever. For that reason
 * repeats stay unsent while the release of some member does not know the field.
 */

type Context = Uses<'attachments' | 'clock' | 'expiry' | 'life' | 'nodes'>;

/** The lasting entries that were repeated in this turn of the event loop. */
export class Repeats {
  readonly #state: Context;
  /** The repeated entries, by network and then by table. */
  readonly #noted = new Map<string, Map<string, Set<StoredEntry>>>();

  constructor(state: Context) {
    this.#state = state;
  }

  note(entry: StoredEntry): void {
    if (this.#noted.size === 0) atEndOfTurn(this.#state.clock, () => this.#noted.clear());
    const network = networkOf(entry.keyspace);
    const tables = this.#noted.get(network) ?? new Map<string, Set<StoredEntry>>();
    const entries = tables.get(entry.table);
    if (entries !== undefined) entries.add(entry);
    else this.#noted.set(network, tables.set(entry.table, new Set([entry])));
  }

  /**
   * Calls `write` once for each repeated entry that a flush must write again, and forgets the repeats of those tables.
   *
   * @param names - the names of the flushed tables, or undefined for all tables
   */
  take(
    network: string,
    names: readonly string[] | undefined,
    write: (held: StoredEntry) => void,
  ): void {
    const { attachments, expiry, life } = this.#state;
    const tables = this.#noted.get(network);
    if (tables === undefined || life.hasLeft) return;
    for (const table of names ?? tables.keys()) {
      const entries = tables.get(table) ?? [];
      tables.delete(table);
      const [first] = entries;
      if (first === undefined) continue;
      const isOlder = (peer: string): boolean => reportsRepeats(this.#state, peer, first.keyspace);
      if (attachments.participants(network).some(isOlder)) continue;
      for (const { keyspace, key, owner, time } of entries) {
        // Skip the entry if it has been overwritten or deleted since the repeat. A touch only moves the deadline, and
        // keeps the time and the owner, so the repeat still applies after one.
        const held = expiry.current(keyspace, table, key);
        if (isVisible(held) && held.time === time && held.owner === owner) write(held);
      }
    }
  }
}

import { atEndOfTurn } from '../../../runtime/index.ts';
import { reportsRepeats } from '../../older/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { StoredEntry } from '../../store/entry.ts';
import { isVisible } from '../../store/entry.ts';
import { networkOf } from '../../store/keyspaces.ts';

/*
 * A repeat is a `set()` of the value and deadline that this node's own entry already has. By itself it sends nothing:
 * programs set their state every second, and would undo what an operator has changed behind a partition.
 *
 * But a caller that flushes is about to say "saved", so its call must beat the earlier writes that have not arrived
 * here. In a lasting table, a flush therefore turns the repeats of its own turn of the event loop into writes. Such a
 * write has `sameSince`, which tells a member that holds the repeated version not to report the write to its watches.
 * Otherwise a listener that sets and flushes would wake itself for ever. For that reason repeats stay unsent while the
 * release of some member does not know the field.
 */

type Context = Uses<'attachments' | 'clock' | 'expiry' | 'life' | 'nodes'>;

/** The lasting entries that were repeated in this turn of the event loop. */
export class Repeats {
  readonly #state: Context;
  /** By network and table. */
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

  /** Passes on each entry that a flush must write again, once. @param names - of the flushed tables, if not all */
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
        // A write or a delete since then has taken the repeat's place. A touch has not.
        const held = expiry.current(keyspace, table, key);
        if (isVisible(held) && held.time === time && held.owner === owner) write(held);
      }
    }
  }
}

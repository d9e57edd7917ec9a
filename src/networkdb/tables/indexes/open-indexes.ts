import type { Uses } from '../../replica/context.ts';
import { networkOf } from '../../store/keyspaces.ts';
import type { TableLocation } from '../../store/map-keys.ts';
import { TableMap } from '../../store/map-keys.ts';

/**
 * More open indexes on one table are probably a leak. Fewer can fill the memory too if the table is large, which
 * `MemoryWatch` notices.
 */
const MAX_LIKELY_INDEXES = 32;

/** Counts each table's open indexes, and warns of a program that keeps opening them. */
export class OpenIndexes {
  readonly #state: Uses<'warn'>;
  readonly #counts = new TableMap<number>();

  constructor(state: Uses<'warn'>) {
    this.#state = state;
  }

  opened(table: TableLocation): void {
    const count = (this.#counts.get(table) ?? 0) + 1;
    this.#counts.set(table, count);
    if (count > MAX_LIKELY_INDEXES)
      this.#state.warn.indexesGrow(networkOf(table.keyspace), table.table, count);
  }

  closed(table: TableLocation): void {
    const count = (this.#counts.get(table) ?? 0) - 1;
    if (count > 0) this.#counts.set(table, count);
    else this.#counts.delete(table);
  }
}

import { StateError } from '../../../runtime/index.ts';
import { checkArgument, TEXT } from '../../arguments.ts';
import type { Uses } from '../../replica/context.ts';
import type { Lifecycle } from '../../replica/lifecycle.ts';
import type { TableLocation } from '../../store/map-keys.ts';
import type { TableEntry } from '../table-snapshot.ts';
import type { IndexerParts, IndexSource } from './indexer.ts';
import { Indexer } from './indexer.ts';
import type { OpenIndexes } from './open-indexes.ts';
import type { Postings } from './postings.ts';
import type { TableIndex } from './table-index.ts';

/** What an index's handle uses of its node. */
export interface IndexParts extends IndexerParts {
  readonly state: IndexerParts['state'] & Uses<'life'>;
  readonly openIndexes: OpenIndexes;
}

const NO_ENTRIES: readonly never[] = Object.freeze([]);

/** The handle that `Table.index` returns. */
export class SecondaryIndex<T> implements TableIndex<T> {
  readonly #life: Lifecycle;
  readonly #openIndexes: OpenIndexes;
  readonly #table: TableLocation;
  /** Null once the index is closed, so that a handle which the application keeps holds no entries. */
  #indexer: Indexer<T> | null;

  constructor(parts: IndexParts, source: IndexSource<T>) {
    this.#life = parts.state.life;
    this.#openIndexes = parts.openIndexes;
    this.#table = { keyspace: source.keyspace, table: source.table };
    this.#indexer = new Indexer(parts, source);
    this.#openIndexes.opened(this.#table);
  }

  get(term: string): readonly TableEntry<T>[] {
    const list = this.#current().lists.get(term);
    if (list !== undefined) return list.items;
    if (typeof term !== 'string') checkArgument('get', 'term', term, TEXT);
    return NO_ENTRIES;
  }

  has(term: string): boolean {
    if (typeof term !== 'string') checkArgument('has', 'term', term, TEXT);
    return this.#current().lists.has(term);
  }

  keys(): readonly string[] {
    return this.#current().terms;
  }

  get size(): number {
    return this.#current().lists.size;
  }

  close(): void {
    if (this.#indexer === null) return;
    this.#indexer.stop();
    this.#indexer = null;
    this.#openIndexes.closed(this.#table);
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #current(): Postings<T> {
    this.#life.assertOpen();
    if (this.#open().mayBeStale) this.#open().update();
    // Ask again, because the application's code may have closed the index during the update.
    return this.#open().postings;
  }

  #open(): Indexer<T> {
    if (this.#indexer === null) throw new StateError('ERR_CLOSED', 'this index is closed');
    return this.#indexer;
  }
}

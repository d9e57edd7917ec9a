import type { TableEntry } from '../table-snapshot.ts';

/** Returns the terms under which an index lists an entry: one, several, or `undefined` or `null` for none. */
export type IndexTerms<T> = (
  value: T,
  key: string,
) => string | readonly (string | null | undefined)[] | null | undefined;

/**
 * A table's entries by term, from {@link Table.index}. Each read agrees with {@link Table.entries} at that moment.
 * Results are deeply frozen, and later writes do not change them. Bytes, maps and dates cannot be frozen: do not change
 * them.
 *
 * Reads throw `ERR_CLOSED` once the index or the node is closed.
 */
export interface TableIndex<T> extends Disposable {
  /**
   * Returns the entries with this term, in UTF-8 byte order of their keys. The list is empty if there are none.
   *
   * @throws StateError `ERR_ARGUMENT_INVALID` if the term is no string, `ERR_CLOSED`
   * @remarks Takes constant time while the term's entries stay the same. After a change, it copies their list once.
   */
  get(term: string): readonly TableEntry<T>[];
  /**
   * Whether any entry has this term.
   *
   * @throws StateError `ERR_ARGUMENT_INVALID` if the term is no string, `ERR_CLOSED`
   */
  has(term: string): boolean;
  /**
   * Returns the terms that have entries, in UTF-8 byte order.
   *
   * @remarks Sorts all terms again if one has come or gone since the last call.
   */
  keys(): readonly string[];
  /** The number of terms that have entries. */
  readonly size: number;
  /** Frees the index. Never throws, and may be called twice. */
  close(): void;
}

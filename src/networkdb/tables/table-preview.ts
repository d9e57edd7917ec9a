import type { Keyspace } from '../../codec/index.ts';
import type { ValueReader } from '../replica/watch/change.ts';
import { ABSENT } from '../replica/watch/change.ts';
import type { EntryStore } from '../store/store.ts';
import { TableSnapshot } from './table-snapshot.ts';

/*
 * What `console.log()` and `util.inspect()` show of a table. Looking must not throw, warn or take long.
 *
 * Values may be secrets, and programs log objects and errors that happen to hold a table. So only a table that is
 * logged by itself shows entries.
 */

/** What is shown beside a table's name. */
export interface TablePreview {
  readonly size?: number;
  readonly first?: ReadonlyMap<string, unknown>;
}

const SHOWN_ENTRIES = 10;
const UNREADABLE = Symbol('unreadable');

/** Makes `console.log()` show the preview. The method is not declared, so that users' fakes need none. */
export function definePreview<Table extends { readonly name: string }>(
  prototype: Table,
  previewOf: (table: Table, showsEntries: boolean) => TablePreview,
): void {
  Object.defineProperty(prototype, Symbol.for('nodejs.util.inspect.custom'), {
    configurable: true,
    writable: true,
    value(this: Table, depthLeft?: number | null, options?: { depth?: number | null }): object {
      // If the depth is unlimited, or too large to count down, nothing tells a nested table from the outermost object.
      const isOutermost = Number.isSafeInteger(depthLeft) && depthLeft === options?.depth;
      // Node prints the name of an object's class. One that lacks this method keeps Node from calling it again.
      const shown = new (class Table {
        readonly name: string | undefined;
      })();
      return Object.assign(shown, { name: this.name }, previewOf(this, isOutermost));
    },
  });
}

/** The first entries of a table. A value that the codec refuses is marked, and not reported. */
export function firstEntries(
  { store, keyspace, name }: { store: EntryStore; keyspace: Keyspace; name: string },
  read: ValueReader<unknown>,
  now: number,
): ReadonlyMap<string, unknown> {
  const readQuietly: ValueReader<unknown> = (entry) => {
    const value = read(entry, true);
    return value === ABSENT ? UNREADABLE : value;
  };
  const snapshot = new TableSnapshot(store, keyspace, name, readQuietly, now);
  const entries = snapshot.entries({ limit: SHOWN_ENTRIES });
  return new Map(Array.from(entries, ({ key, value }) => [key, value]));
}

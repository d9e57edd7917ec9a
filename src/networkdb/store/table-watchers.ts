import type { OwnerGroup, StoredEntry } from './entry.ts';
import type { TableLocation } from './map-keys.ts';
import { TableMap } from './map-keys.ts';

/** Follows the live entries of one table. It is called in the middle of a change, so it must not throw or use the store. */
export interface TableWatcher {
  /** A live entry has entered the store. Its owner may be hidden. */
  entered(entry: StoredEntry): void;
  /** A live entry has left the store, because it was replaced or removed, or has expired. */
  left(entry: StoredEntry): void;
  /** A group with live entries of the table became hidden, present or gone. */
  groupChanged(group: OwnerGroup): void;
}

/** Passes a store's changes to the watchers of the tables that they concern. */
export class TableWatchers {
  readonly #watchers = new TableMap<Set<TableWatcher>>();
  #count = 0;

  add(table: TableLocation, watcher: TableWatcher): void {
    this.#watchers.set(table, (this.#watchers.get(table) ?? new Set<TableWatcher>()).add(watcher));
    this.#count += 1;
  }

  delete(table: TableLocation, watcher: TableWatcher): void {
    const watchers = this.#watchers.get(table);
    if (watchers?.delete(watcher) !== true) return;
    this.#count -= 1;
    if (watchers.size === 0) this.#watchers.delete(table);
  }

  counted(entry: StoredEntry, change: 1 | -1): void {
    const watchers = this.#count === 0 ? undefined : this.#watchers.get(entry);
    if (watchers === undefined) return;
    for (const watcher of watchers) {
      if (change > 0) watcher.entered(entry);
      else watcher.left(entry);
    }
  }

  groupChanged(group: OwnerGroup): void {
    if (this.#count === 0) return;
    for (const table of group.liveCounts.keys()) {
      for (const watcher of this.#watchers.get({ keyspace: group.keyspace, table }) ?? [])
        watcher.groupChanged(group);
    }
  }
}

import type { Keyspace } from '../../codec/index.ts';
import { CRON_TABLES, REGISTRY_PREFIXES } from './add-on-tables.ts';
import { DEADLINE_BYTES } from './deadlines.ts';
import { isExpiring, isLasting } from './keyspaces.ts';

/*
 * A full store must still accept the writes that help to empty it. Deletes and writes that do not grow an entry need no
 * room. This file identifies the helpful writes that do need a little room, and that may therefore exceed the limits.
 */

/**
 * Whether a value is an end notice: empty, in a table whose entries expire. It says that something has ended, as a
 * logout does, and goes away by itself.
 */
export function isEndNotice(keyspace: Keyspace, valueBytes: number): boolean {
  return valueBytes === DEADLINE_BYTES && isExpiring(keyspace);
}

/**
 * Returns the limit on the number of entries that applies when a peer sends this entry. For an end notice, it is
 * twice `maxEntries`.
 */
export function entryLimit(
  maxEntries: number,
  { keyspace, valueBytes }: { readonly keyspace: Keyspace; readonly valueBytes: number },
): number {
  return isEndNotice(keyspace, valueBytes) ? 2 * maxEntries : maxEntries;
}

/**
 * Whether a table coordinates scheduled tasks. Such a table may exceed the limits, because its size is bounded, and a
 * scheduled task may be what empties the store.
 */
export function isSchedule(keyspace: Keyspace, table: string): boolean {
  const { reservations, schedulers } = CRON_TABLES;
  return (table === reservations || table === schedulers) && !isLasting(keyspace);
}

/**
 * Returns the other of the two tables between which the registry moves an instance's entry, or null for any other table.
 * A move writes the new entry before it deletes the old one, so that readers see no gap. It needs no room, or an instance
 * whose check has recovered could not return to the list.
 */
export function otherRegistryTable(table: string): string | null {
  const { listed, failing } = REGISTRY_PREFIXES;
  if (table.startsWith(listed)) return failing + table.slice(listed.length);
  return table.startsWith(failing) ? listed + table.slice(failing.length) : null;
}

import type { KeptBytes, Keyspace } from '../../codec/index.ts';
import type { TablesOptions } from '../config.ts';
import { isExpiring } from '../store/keyspaces.ts';

/**
 * Whether the tombstones of a keyspace may carry the deleted value. A tombstone of an expiring table is stored without
 * a value, so it must also be sent and compared without one. Otherwise a received tombstone would beat its own stored
 * copy, and members would pass it on for ever.
 */
export function keepsTombstoneValues(keyspace: Keyspace): boolean {
  return !isExpiring(keyspace);
}

/**
 * Returns the value to keep in the tombstone of an entry with the lifetime `owner`. Go members report that value to
 * their watchers, so it is kept in a cluster that Go members can join. In other clusters it is dropped, so that
 * the delete is small, and frees the value's memory at once.
 */
export function tombstoneValue(
  { allowSlash }: TablesOptions,
  keyspace: Keyspace,
  value: KeptBytes,
): KeptBytes {
  const mayHaveGoMembers = !allowSlash;
  return mayHaveGoMembers && keepsTombstoneValues(keyspace) ? value : '';
}

import type { KeptBytes, Keyspace } from '../../codec/index.ts';
import { MAX_TEXT_BYTES } from '../../codec/index.ts';
import type { TablesOptions } from '../config.ts';
import { isExpiring } from '../store/keyspaces.ts';

/**
 * A tombstone of an expiring table is stored without a value, so it must be sent and compared without one. Otherwise it
 * beats its own stored copy, and members relay it for ever. Releases before 1.1 send such tombstones after a restart.
 */
export function keepsTombstoneValues(keyspace: Keyspace): boolean {
  return !isExpiring(keyspace);
}

/**
 * The value for the tombstone of an owned entry. Go reports that value to its watchers, so it stays in a cluster that
 * Go can join. Elsewhere a long value is dropped, so that the delete frees its memory at once.
 */
export function tombstoneValue(
  { allowSlash }: TablesOptions,
  keyspace: Keyspace,
  value: KeptBytes,
): KeptBytes {
  if (!keepsTombstoneValues(keyspace)) return '';
  const mayHaveGoMembers = !allowSlash;
  return mayHaveGoMembers || value.length <= MAX_TEXT_BYTES ? value : '';
}

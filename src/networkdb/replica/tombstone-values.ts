import type { KeptBytes } from '../../codec/index.ts';
import { MAX_TEXT_BYTES } from '../../codec/index.ts';
import type { TablesOptions } from '../config.ts';

/**
 * The value for the tombstone of an owned entry. Go reports that value to its watchers, so it stays in a cluster that
 * Go can join. Elsewhere a long value is dropped, so that the delete frees its memory at once.
 */
export function tombstoneValue({ allowSlash }: TablesOptions, value: KeptBytes): KeptBytes {
  const mayHaveGoMembers = !allowSlash;
  return mayHaveGoMembers || value.length <= MAX_TEXT_BYTES ? value : '';
}

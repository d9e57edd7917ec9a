import type { KeepRequest } from '../../codec/index.ts';
import type { Uses } from '../replica/context.ts';
import { addChecksum, emptyChecksum, encodeChecksum } from '../store/checksums.ts';
import type { OwnerGroup } from '../store/entry.ts';
import { keyspacesFor } from '../store/keyspaces.ts';

/** The size of this node's lasting entries of a network. */
export function sizeOf({ store }: Uses<'store'>, network: string): Omit<KeepRequest, 'isLast'> {
  const keyspaces = keyspacesFor(network, 'network');
  return { entries: store.sizeOf(keyspaces), bytes: store.bytesOf(keyspaces) };
}

/** The part of that which needs a keeper's room. Tombstones have a limit of their own (`store/tombstones.ts`). */
export function liveSizeOf(
  state: Uses<'replica' | 'store'>,
  network: string,
): Omit<KeepRequest, 'isLast'> {
  return { ...sizeOf(state, network), entries: state.replica.liveLasting(network) };
}

/** Returns a network's lasting entries, visible or not, by their writer. */
export function lastingGroups({ store }: Uses<'store'>, network: string): OwnerGroup[] {
  return keyspacesFor(network, 'network').flatMap((keyspace) => store.groupsOf(keyspace));
}

/** Returns the checksum of a network's lasting entries, visible or not. */
export function lastingChecksum(state: Uses<'store'>, network: string): Uint8Array {
  const checksum = emptyChecksum();
  for (const { entries } of lastingGroups(state, network)) addChecksum(checksum, entries.checksum);
  return encodeChecksum(checksum);
}

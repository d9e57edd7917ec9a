import type { KeepRequest } from '../../codec/index.ts';
import type { Uses } from '../replica/context.ts';
import { keyspacesFor } from '../store/keyspaces.ts';

/** The size of this node's lasting entries of a network. */
export function sizeOf({ store }: Uses<'store'>, network: string): Omit<KeepRequest, 'isLast'> {
  const keyspaces = keyspacesFor(network, 'network');
  return { entries: store.sizeOf(keyspaces), bytes: store.bytes.of(keyspaces) };
}

/** The part of that which needs a keeper's room. Tombstones have a limit of their own (`store/tombstones.ts`). */
export function liveSizeOf(
  state: Uses<'replica' | 'store'>,
  network: string,
): Omit<KeepRequest, 'isLast'> {
  return { ...sizeOf(state, network), entries: state.replica.liveLasting(network) };
}

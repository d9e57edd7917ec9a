import type { LocalNode } from '../../networkdb/index.ts';
import { StateError } from '../../runtime/index.ts';

/** A node that has all that a registry needs. */
export type RegistryNode = LocalNode &
  Required<Pick<LocalNode, 'beforeStop' | 'follow' | 'keepConnected' | 'onStanding'>>;

/** @throws StateError `ERR_ARGUMENT_INVALID` for the node of a copy of this package that has no registry */
export function registryNode(node: LocalNode): RegistryNode {
  if (node.follow !== undefined) return node as RegistryNode;
  const text = 'registry: the network comes from an older copy of networkdb, which has no registry';
  throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'network' });
}

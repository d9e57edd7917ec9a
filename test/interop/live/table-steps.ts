import type { Kind } from './peer.ts';
import type { InteropCluster, MemberNode } from './cluster.ts';
import { grow } from './scenario.ts';

/*
 * Shared by table scenarios: one network, one table, and operations that also update the cluster's model.
 */

export const network = 'net';
export const table = 'tab';

/** Writes at a node, and into the model. */
export async function write(
  cluster: InteropCluster,
  at: MemberNode,
  key: string,
  value: string,
): Promise<void> {
  const entries = cluster.expected(network, table);
  const verb = entries.has(key) ? 'updateEntry' : 'createEntry';
  await cluster.ask(at, { do: verb, network, table, key, value });
  entries.set(key, value);
}

/** Deletes at a node, and from the model. */
export async function remove(cluster: InteropCluster, at: MemberNode, key: string): Promise<void> {
  await cluster.ask(at, { do: 'deleteEntry', network, table, key });
  cluster.expected(network, table).delete(key);
}

/** A cluster whose members are all on the network. */
export async function growAttached(
  cluster: InteropCluster,
  acting: Kind,
  size: number,
): Promise<MemberNode[]> {
  const nodes = await grow(cluster, acting, size);
  await cluster.attach(network);
  await cluster.agree();
  return nodes;
}

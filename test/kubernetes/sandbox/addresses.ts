/** The nodes of the test cluster, by number. */
export const NODE_NUMBERS: readonly number[] = [1, 2, 3];

export const nameOfNode = (node: number): string => `node-${node}`;
export const hostOfNode = (node: number): string => `10.77.0.${10 + node}`;
/** The first three parts of the addresses of a node's pods. */
export const podPrefixOf = (node: number): string => `10.76.${node}`;

/** The commands that route to the pods of some nodes. */
export function routesToPods(nodes: readonly number[]): string {
  return nodes
    .map((node) => `ip route add ${podPrefixOf(node)}.0/24 via ${hostOfNode(node)}`)
    .join('\n');
}

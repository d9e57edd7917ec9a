import type {
  Network,
  NetworkDB,
  NetworkDBOptions,
  Table,
} from '../../../../../src/networkdb/index.ts';
import { utf8 } from '../../../../../src/networkdb/index.ts';
import type { SimNode, World } from '../../../../../src/simulator/index.ts';
import { simulate } from '../../../../../src/simulator/index.ts';

/** A simulated member on the network `prod`. */
export interface Member {
  readonly node: SimNode;
  readonly network: Network;
  readonly table: Table<string>;
  readonly lasting: Table<string>;
  readonly warnings: string[];
}

export async function memberOf(node: SimNode): Promise<Member> {
  const warnings: string[] = [];
  node.db.on('warning', ({ code }) => warnings.push(code));
  const network = await node.db.joinNetwork('prod');
  const lasting = network.table('settings', utf8(), { lifetime: 'network' });
  return { node, network, table: network.table('t', utf8()), lasting, warnings };
}

/** Runs a test with members that have been on their network for a while. The first three come by name. */
export async function withMembers(
  count: number,
  run: (world: World, members: [Member, Member, Member, ...Member[]]) => Promise<void>,
  config: NetworkDBOptions = {},
  seed = 1,
): Promise<void> {
  await simulate({ seed, nodes: count, config }, async (world) => {
    const members = await Promise.all(world.nodes.map(memberOf));
    await world.sleep(3_000);
    await run(world, members as [Member, Member, Member]);
  });
}

/** The total of a table counter. */
export function counted(members: readonly { node: { db: NetworkDB } }[], name: string): number {
  return members.reduce((sum, { node }) => sum + (node.db.stats().tables.counters[name] ?? 0), 0);
}

export function fill(table: Table<string>, count: number, value = 'x'.repeat(100)): void {
  for (let at = 0; at < count; at += 1) table.set(`key-${at}`, value);
}

import type { Network, NetworkDBOptions, Table } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';

/* The scene of the tests of keepers: a tenant with one member, among four hosts. */

export const policies = (network: Network): Table<string> =>
  network.table('policies', utf8(), { lifetime: 'network' });
export const keptBy = ({ db }: SimNode): number => db.stats().tables.kept.entries;
export const keepersIn = ({ nodes }: World): string[] =>
  nodes.filter((it) => it.isRunning && keptBy(it) > 0).map(({ name }) => name);
export const ingressAt = async ({ db }: SimNode): Promise<string | undefined> =>
  policies(await db.joinNetwork('tenant', { timeoutMs: 15_000 })).get('ingress');

export type Hosts = [member: SimNode, keeper: SimNode, SimNode, SimNode];

/** Runs a test with four hosts, of which the first is on the network `tenant`, and has flushed a policy there. */
export async function withTenant(
  run: (world: World, hosts: Hosts, held: Network, warnings: string[]) => Promise<void>,
  configs: readonly NetworkDBOptions[] = [],
): Promise<void> {
  await simulate({ seed: 1, checks: true }, async (world) => {
    const warnings: string[] = [];
    for (let at = 0; at < 4; at += 1) {
      const { db } = await world.spawn({ config: configs[at] ?? {} });
      await db.on('warning', ({ code }) => warnings.push(code)).joinNetwork('hosts');
    }
    const hosts = [...world.nodes] as Hosts;
    const held = await hosts[0].db.joinNetwork('tenant');
    policies(held).set('ingress', 'deny');
    await held.flush();
    await run(world, hosts, held, warnings);
  });
}

export function vanish(world: World, node: SimNode): void {
  world.partition([[node]]);
  node.crash();
}

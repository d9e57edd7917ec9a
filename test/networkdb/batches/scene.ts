import type { Network, Table } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';

export const MINUTE_MS = 60_000;
export const WITH_FILE = { tables: { file: '/tables' } } as const;
/** Makes minutes cheap to simulate. */
export const RARE_PROBES = { probe: { intervalMs: 10_000 } } as const;

export function lasting(network: Network, name: string, ttlMs?: number): Table<unknown> {
  return network.table(name, json(), { lifetime: 'network', ttlMs });
}

/** Joins the first three nodes, or as many as there are, to the network `api`. */
export async function joinAll(world: World): Promise<[Network, Network, Network]> {
  const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('api')));
  return networks as [Network, Network, Network];
}

/** Sets one key in the tables `accounts` and `keys`, as a batch. */
export function setPair(network: Network, key: string, value: unknown = 1): void {
  network.batch(() => {
    lasting(network, 'accounts').set(key, value);
    lasting(network, 'keys').set(key, value);
  });
}

export function pairAt(network: Network, key: string): unknown[] {
  return [lasting(network, 'accounts').get(key), lasting(network, 'keys').get(key)];
}

/** The memory that a member's records take. */
export function recordBytes({ db }: Pick<SimNode, 'db'>): number {
  return db.stats().tables.limits.maxBatchBytes?.used ?? 0;
}

/** Makes so many deletes that a limit of 20 tombstones evicts all earlier ones of the table. */
export async function deleteMany(world: World, table: Table<unknown>): Promise<void> {
  for (let at = 0; at < 40; at += 1) {
    await world.sleep(2);
    table.delete(`other ${world.now}`);
  }
}

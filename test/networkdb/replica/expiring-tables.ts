import type { NetworkDB, Table, TableOptions } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';

export const LIFETIMES = ['owner', 'network'] as const;
export const PATH = '/data/tables';
/** A short retention, so that tests can outwait it. */
export const tables = { reapEntryMs: 30_000, reapPeriodMs: 1_000 };

export async function open(db: NetworkDB, options: TableOptions = {}): Promise<Table<string>> {
  const network = db.network('prod') ?? (await db.joinNetwork('prod'));
  return network.table('deny', utf8(), { lifetime: 'network', ttlMs: 5_000, ...options });
}

export async function openAll(world: World, options?: TableOptions): Promise<Table<string>[]> {
  return Promise.all(world.nodes.map(({ db }) => open(db, options)));
}

/** The checksum of a counter over some nodes. */
export function total(
  { nodes }: { readonly nodes: readonly { readonly db: NetworkDB }[] },
  counter: string,
): number {
  return nodes.reduce((sum, { db }) => sum + (db.stats().tables.counters[counter] ?? 0), 0);
}

import type { Network, NetworkDBOptions, Seeds, Table } from '../../../../src/index.ts';
import { NetworkDB, utf8 } from '../../../../src/index.ts';
import type { SimProcess, World } from '../../../../src/simulator/index.ts';

/** A process that has joined its seeds and the network `prod`. */
export interface Replica {
  readonly process: SimProcess;
  readonly db: NetworkDB;
  readonly network: Network;
  readonly settings: Table<string>;
  readonly warnings: readonly string[];
}

export function hostOf(at: number): string {
  return `10.1.0.${at}`;
}

/** Resolves once `joinNetwork()` has been called. Seeds that do not answer are no error. */
export async function startReplica(
  world: World,
  at: number,
  seeds: readonly string[] | Seeds,
  options: NetworkDBOptions = {},
  disk: Pick<Partial<SimProcess>, 'files'> = {},
): Promise<Replica> {
  return new Promise((resolve) => {
    const main = async (process: SimProcess): Promise<void> => {
      const { host: bindAddress, runtime } = process;
      const db = await NetworkDB.create({ nodeName: `r${at}`, bindAddress, runtime, ...options });
      const warnings: string[] = [];
      db.on('warning', ({ code }) => warnings.push(code));
      await db.join(seeds).catch(() => undefined);
      const network = await db.joinNetwork('prod', { waitForSync: false });
      const settings = network.table('settings', utf8(), { lifetime: 'network' });
      resolve({ process, db, network, settings, warnings });
    };
    world.start(`process ${options.nodeName ?? ''}${at}`, main, { host: hostOf(at), ...disk });
  });
}

export function reasonOf({ db }: Replica): string {
  return db.stats().tables.networks['prod']?.joiningReason ?? '';
}

export const SHARDS: readonly string[] = Array.from({ length: 64 }, (_, at) => `shard-${at}`);

/** The keys that a member's watch has reported, and the sizes of its changes. */
export function ownedBy(
  network: Network,
  majorityOf?: number,
): { readonly keys: ReadonlySet<string>; readonly changes: readonly string[] } {
  const [keys, changes] = [new Set<string>(), [] as string[]];
  const follow = async (): Promise<void> => {
    for await (const { gained, lost } of network.watchOwned(SHARDS, { majorityOf })) {
      for (const key of lost) keys.delete(key);
      for (const key of gained) keys.add(key);
      changes.push(`+${gained.length} -${lost.length}`);
    }
  };
  follow().catch(() => undefined);
  return { keys, changes };
}

/** Lets all nodes of a world join `prod`. */
export async function joinAll(world: World): Promise<Network[]> {
  for (const { db } of world.nodes) db.on('warning', () => undefined);
  return Promise.all(world.nodes.map(({ db }) => db.joinNetwork('prod')));
}

import type {
  JoinClusterOptions,
  Network,
  NetworkDBOptions,
  Seeds,
  Table,
} from '../../../../src/index.ts';
import { joinCluster, NetworkDB, utf8 } from '../../../../src/index.ts';
import { TransportError } from '../../../../src/runtime/index.ts';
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

let started = 0;

export const KEY: NetworkDBOptions = { encryption: { keys: ['ab'.repeat(32)] } };
export const OTHER_KEY: NetworkDBOptions = { encryption: { keys: ['cd'.repeat(32)] } };

interface Surroundings extends Pick<Partial<SimProcess>, 'files'> {
  /** The name of its service and network. */
  readonly service?: string;
  /** The names whose lookups fail for this process. The test may change the set. */
  readonly failingNames?: ReadonlySet<string>;
}

/** Like `startReplica`, through `joinCluster()` with a key and a short range of ports. `warnings` have their messages. */
export async function startService(
  world: World,
  at: number,
  options: JoinClusterOptions = {},
  { failingNames, service = 'prod', ...disk }: Surroundings = {},
): Promise<Replica> {
  const { promise, reject, resolve } = Promise.withResolvers<Replica>();
  const main = async (process: SimProcess): Promise<void> => {
    const { resolver } = process.runtime;
    const lookup: typeof resolver.lookup = (name, done) => {
      const cause = Object.assign(new Error('SERVFAIL'), { code: 'ESERVFAIL' });
      const error = new TransportError('ERR_NAME_LOOKUP', 'SERVFAIL', { cause });
      resolver.lookup(name, failingNames?.has(name) ? () => done(error, []) : done);
    };
    const warnings: string[] = [];
    const ignore = (): void => undefined;
    const warn = (fields: object, message: string): void => {
      if ('code' in fields) warnings.push(`${String(fields.code)} ${message}`);
    };
    const logger = { debug: ignore, info: ignore, warn, error: ignore };
    const { db, network } = await joinCluster(service, {
      ...KEY,
      ...(options.bindPort === undefined && { bindPorts: { from: 7946, to: 7951 } }),
      bindAddress: process.host,
      waitForReady: false,
      runtime: { ...process.runtime, logger, resolver: { lookup } },
      ...options,
    });
    const settings = network.table('settings', utf8(), { lifetime: 'network' });
    resolve({ process, db, network, settings, warnings });
  };
  const where = { host: hostOf(at), ...disk };
  world.start(`${service} on ${at} #${(started += 1)}`, (self) => main(self).catch(reject), where);
  return promise;
}

/** Starts replicas, and resolves once all are ready and have the setting `vat`. */
export async function startHolders(
  world: World,
  hosts: readonly number[],
  options: JoinClusterOptions = {},
): Promise<[Replica, ...Replica[]]> {
  const all = await Promise.all(hosts.map((at) => startService(world, at, options)));
  await Promise.all(all.map(({ network }) => network.ready()));
  all[0]!.settings.set('vat', '19');
  await world.sleep(5_000);
  return all as [Replica, ...Replica[]];
}

/** Drops all traffic between a host and the others, whether or not a process has run there. */
export function cutOff(world: World, at: number): void {
  const isCut = (from: string, to: string): boolean =>
    (from === hostOf(at)) !== (to === hostOf(at));
  world.network.dropDial = (from, to) => isCut(from, to.host);
  world.network.dropPacket = (from, to) => isCut(from.host, to.host);
}

/** The machines are gone, so none of their ports is closed. */
export function vanish(world: World, replicas: readonly Replica[]): void {
  world.partition(replicas.map(({ process }) => [process.host]));
  for (const { process } of replicas) process.crash();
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

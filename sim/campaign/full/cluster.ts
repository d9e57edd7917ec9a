import type { GossipError, Network, NetworkDBOptions, Table } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import type { MemoryFiles, SimNode } from '../../../src/simulator/index.ts';
import { TABLES_FILE } from '../run/disk.ts';
import type { Stage } from '../run/episodic.ts';
import type { Step } from '../run/script.ts';
import { LOW_LIMITS } from './plan.ts';

/**
 * The promise to a cluster at a limit:
 *
 *   settled  once nobody writes, it sends little more than an idle one
 */
export const FULL_PROMISES = ['settled'] as const;

const TTL_MS = 3_000;
const WRITES = 120;
/**
 * What each member may send per second, in packets and writes to connections. An idle one sends about three. Repairs
 * that cannot succeed need a minute to slow down. The first bound only ends a storm early, which is slow to simulate.
 */
const BOUNDS = [
  { afterMs: 5_000, forMs: 1_000, maxSends: 200 },
  { afterMs: 55_000, forMs: 30_000, maxSends: 8 },
];

interface Replica {
  readonly node: SimNode;
  readonly network: Network;
}

type Limits = NonNullable<NetworkDBOptions['limits']>;

/** Starts a cluster, takes it past a limit in every way that it can, and then listens to it. @throws BrokenPromise */
export async function fillCluster(stage: Stage, step: Step): Promise<void> {
  const { settings, world } = stage;
  const limits = LOW_LIMITS[step.other] as Limits;
  const [name] = Object.keys(limits) as [string];
  const random = new SeededRandom(step.key);
  world.note(`episode ${step.id}: limits.${name}`);
  const replicas: Replica[] = [];
  const warnings: string[] = [];
  const add = async (own: Limits, files?: MemoryFiles): Promise<Replica> => {
    const replica = await start(stage, own, replicas, files);
    replica.node.db.on('warning', ({ message }) => warnings.push(message));
    replicas.push(replica);
    await world.sleep(1_000);
    return replica;
  };
  const write = ({ network, node }: Replica, count: number): void => {
    const tables = tablesOn(network);
    for (let at = 0; at < count; at += 1) {
      const table = tables[at % tables.length] as Table<string>;
      const key = `${node.name} ${at}`;
      unlessFull(() => {
        table.set(key, 'x'.repeat(randomBelow(random, 8) === 0 ? 300 : 20));
        if (randomBelow(random, 4) === 0) table.delete(key);
      });
    }
  };

  // One member goes away with entries that expire, and that the others will have evicted when its file returns.
  while (replicas.length < settings.nodes) await add(limits);
  const away = replicas.pop() as Replica;
  write(away, 12);
  await world.sleep(1_000);
  await away.node.stop();
  await world.sleep(TTL_MS);
  // Each side of a partition fills up by itself.
  world.partition([replicas.slice(0, 1).map(({ node }) => node)]);
  for (const replica of replicas) write(replica, WRITES);
  await world.sleep(TTL_MS + step.ms);
  world.heal();
  await add(limits, away.node.files);
  // In half of the clusters, and wherever no other member could exceed it, one member does not have the limit.
  const isShared = ['maxTombstones', 'maxEntries', 'maxBytes'].includes(name);
  const last = await add(isShared && step.key % 2 === 0 ? limits : {});
  write(last, WRITES);
  for (const network of ['a', 'b', 'c'])
    await last.node.db.joinNetwork(network, { waitForSync: false });

  for (const { afterMs, forMs, maxSends } of BOUNDS) {
    await world.sleep(afterMs);
    const before = sends(stage);
    await world.sleep(forMs);
    const rate = (sends(stage) - before) / replicas.length / (forMs / 1_000);
    const breach = `at limits.${name}, a member still sends ${Math.round(rate)} times a second`;
    stage.check('settled', rate <= maxSends, breach);
  }
  if (warnings.some((it) => it.includes(`limits.${name}`)))
    stage.count(`full: reached limits.${name}`);
  for (const { node } of replicas) await node.db.close();
}

async function start(
  { settings, world }: Stage,
  limits: Limits,
  others: readonly Replica[],
  files: MemoryFiles | undefined,
): Promise<Replica> {
  const { batchMs, route, wire } = settings;
  const node = await world.spawn({
    ...(files !== undefined && { files }),
    join: others.length > 0 && others.map((other) => other.node),
    config: { limits, wire, tables: { batchMs, route, file: TABLES_FILE } },
  });
  return { node, network: await node.db.joinNetwork('shop', { waitForSync: false }) };
}

/** A table of each kind. */
function tablesOn(network: Network): Table<string>[] {
  return [
    network.table('settings', utf8(), { lifetime: 'network' }),
    network.table('sessions', utf8(), { lifetime: 'network', ttlMs: TTL_MS }),
    network.table('endpoints', utf8()),
    network.table('leases', utf8(), { ttlMs: TTL_MS }),
  ];
}

/** Makes a write, which a limit may refuse. */
function unlessFull(write: () => void): void {
  try {
    write();
  } catch (error) {
    // The error may be of an earlier release, and so not of today's class.
    const { code } = error as GossipError;
    if (code !== 'ERR_TABLES_FULL' && code !== 'ERR_VALUE_TOO_LARGE') throw error;
  }
}

function sends({ world }: Stage): number {
  const counters = world.network.counters();
  return (counters['packets.sent'] ?? 0) + (counters['streams.segments'] ?? 0);
}

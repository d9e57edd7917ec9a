import { utf8 } from '../../src/networkdb/index.ts';
import type { SpawnOptions } from '../../src/simulator/index.ts';
import type { MeteredCluster, Cost, Series } from './cluster.ts';
import { DEPLOYS } from './deploys.ts';

/*
 * The everyday events whose costs are recorded. Each waits for its effect, so none gets cheaper by doing less.
 * Small events are repeated, because the probes of the same seconds would hide a single one.
 */

const SESSION_BYTES = 200;
const WITH_FILE = { tables: { file: '/tables' } };

/** Events whose cost depends on the number of members. From 34 on, writes travel through forwarders. */
const MEMBERS: Series = {
  unit: 'members',
  sizes: [4, 40],
  config: { encryption: { keys: [new Uint8Array(32).fill(1)] } },
  async setUp(cluster, size) {
    await startMany(cluster, size);
    const { network, sessions } = cluster.at(0);
    for (let n = 0; n < 300; n += 1) sessions.set(cluster.text(32), '{}');
    await network.flush();
  },
  events: {
    '30 idle seconds': (cluster) => cluster.measure(() => cluster.world.sleep(30_000)),
    '20 writes': (cluster) => cluster.measure((n) => write(cluster, n, 1), 20, 50),
    'a burst of 300 writes': (cluster) => cluster.measure(() => write(cluster, 0, 300)),
    '20 flushed writes': (cluster) => cluster.measure(() => save(cluster, SESSION_BYTES), 20, 50),
    '10 flushed writes of 2 KB, busy': (cluster) =>
      cluster.measureBusy(async () => {
        for (let n = 0; n < 10; n += 1) await save(cluster, 2_000);
      }),
    '20 messages to all': publish,
    '100 calls': call,
    '20 users come online': track,
    'a join': (cluster) => cluster.measure(() => join(cluster)),
    'a stop, busy': stop,
    'a rotation of the key': (cluster) =>
      cluster.measure(() => cluster.at(0).node.db.rotateKey({ revoke: false })),
    'a kill': kill,
  },
};

/** Events whose cost may depend on the size of the table, among four members. Only the join should. */
const SESSIONS: Series = {
  unit: 'sessions',
  sizes: [1_000, 10_000],
  async setUp(cluster, size) {
    await startMany(cluster, 4);
    await cluster.fill(size, SESSION_BYTES);
  },
  events: {
    '120 idle seconds': (cluster) => cluster.measure(() => cluster.world.sleep(120_000)),
    '200 touches': touch,
    '50 flushed deletes': remove,
    'a join, busy': (cluster) => cluster.measureBusy(() => join(cluster)),
    'a stop, busy': stop,
    'a restart with a file, 6 new sessions': restartWithFile,
    '10 flushed writes beside a stop, busy': saveBesideStop,
    'a healed partition, 6 new sessions': heal,
  },
};

/** Eight members that hold 40 large values. */
const VALUES: Series = {
  unit: 'KB a value',
  sizes: [10, 100],
  async setUp(cluster, size) {
    await startMany(cluster, 8);
    await cluster.fill(40, size * 1_000);
  },
  events: {
    'a join, busy': (cluster) => cluster.measureBusy(() => join(cluster)),
    '5 flushed writes': (cluster, size) =>
      cluster.measure(() => save(cluster, size * 1_000), 5, 50),
  },
};

export const SERIES: Readonly<Record<string, Series>> = {
  members: MEMBERS,
  sessions: SESSIONS,
  values: VALUES,
  ...DEPLOYS,
};

async function startMany(cluster: MeteredCluster, count: number): Promise<void> {
  for (let n = 0; n < count; n += 1) await cluster.start({}, n);
  await untilListed(cluster);
}

/** Waits until the replicas list each other, and nobody else. */
async function untilListed(cluster: MeteredCluster): Promise<void> {
  await cluster.untilAll(({ network }) => network.peers().length === cluster.replicas.length);
}

/** Writes new sessions on one replica, and waits until all have them. */
async function write(cluster: MeteredCluster, writer: number, count: number): Promise<void> {
  const keys = Array.from({ length: count }, () => cluster.text(32));
  for (const key of keys) cluster.at(writer).sessions.set(key, cluster.text(SESSION_BYTES));
  for (const key of keys) await cluster.untilAll(({ sessions }) => sessions.has(key));
}

async function save(cluster: MeteredCluster, bytes: number): Promise<void> {
  const { network, sessions } = cluster.at(0);
  sessions.set(cluster.text(32), cluster.text(bytes));
  await network.flush();
}

async function touch(cluster: MeteredCluster): Promise<Cost> {
  const { network, sessions } = cluster.at(0);
  const keys = [...sessions.keys()].slice(0, 200);
  return cluster.measure(() => {
    for (const key of keys) sessions.touch(key, { ttlMs: 7 * 86_400_000 });
    return network.flush();
  });
}

async function remove(cluster: MeteredCluster): Promise<Cost> {
  const { network, sessions } = cluster.at(0);
  const keys = [...sessions.keys()];
  return cluster.measure((n) => {
    sessions.delete(keys[n] as string);
    return network.flush();
  }, 50);
}

async function publish(cluster: MeteredCluster, size: number): Promise<Cost> {
  let received = 0;
  for (const { network } of cluster.replicas.slice(1))
    network.channel('news', utf8()).subscribe(() => void (received += 1));
  await cluster.world.sleep(3_000);
  const channel = cluster.at(0).network.channel('news', utf8());
  const send = async (n: number): Promise<void> => {
    await channel.publish(cluster.text(100));
    await cluster.world.until(() => received === (n + 1) * (size - 1));
  };
  return cluster.measure(send, 20, 50);
}

async function call(cluster: MeteredCluster): Promise<Cost> {
  const { network, node } = cluster.at(1);
  network.service('echo', utf8()).serve((request) => request);
  await cluster.world.sleep(3_000);
  const service = cluster.at(0).network.service('echo', utf8());
  return cluster.measure(() => service.call(node.name, cluster.text(100)), 100, 5);
}

async function track(cluster: MeteredCluster): Promise<Cost> {
  const lists = cluster.replicas.map(({ network }) => network.presence('online', utf8()));
  const comeOnline = async (n: number): Promise<void> => {
    lists[n % lists.length]?.track(`user-${n}`, '/cart');
    await cluster.world.until(() => lists.every((list) => list.count() === n + 1));
  };
  return cluster.measure(comeOnline, 20, 50);
}

async function join(cluster: MeteredCluster, options?: SpawnOptions): Promise<void> {
  const { size } = cluster.at(0).sessions;
  const { node, sessions } = await cluster.start(options);
  if (sessions.size < size) throw new Error(`${node.name} is ready without all sessions`);
}

async function stop(cluster: MeteredCluster): Promise<Cost> {
  return cluster.measureBusy(() => cluster.retire().db.stop());
}

async function saveBesideStop(cluster: MeteredCluster): Promise<Cost> {
  let stopped: Promise<void> | undefined;
  const cost = await cluster.measureBusy(async () => {
    stopped = cluster.retire().db.stop();
    for (let n = 0; n < 10; n += 1) await save(cluster, SESSION_BYTES);
  });
  await stopped;
  return cost;
}

/** Measures until most replicas know of the failure. The time until the last one knows varies too much. */
async function kill(cluster: MeteredCluster): Promise<Cost> {
  const { replicas, world } = cluster;
  const informed = (): number =>
    replicas.filter(({ network }) => network.peers().length === replicas.length).length;
  const cost = await cluster.measure(() => {
    cluster.retire().crash();
    return world.until(() => informed() > replicas.length / 2);
  });
  await untilListed(cluster);
  return cost;
}

async function restartWithFile(cluster: MeteredCluster): Promise<Cost> {
  await cluster.start({ config: WITH_FILE });
  await cluster.world.sleep(3_000);
  const { db, files, host, name } = cluster.retire();
  await db.stop();
  await cluster.fill(6, SESSION_BYTES);
  await cluster.world.sleep(3_000);
  return cluster.measure(() => join(cluster, { config: WITH_FILE, files, host, name }));
}

/** Each replica also has a new presence entry, so the others must ask it for its own entries when it returns. */
async function heal(cluster: MeteredCluster): Promise<Cost> {
  const { replicas, world } = cluster;
  const lists = replicas.map(({ network }) => network.presence('online', utf8()));
  const expected = cluster.at(0).sessions.size + 6;
  for (const [n, list] of lists.entries()) list.track(`early-${n}`, '/');
  await world.sleep(1_000);
  world.partition([replicas.slice(0, 2).map(({ node }) => node)]);
  await world.sleep(30_000);
  for (const [n, list] of lists.entries()) list.track(`late-${n}`, '/');
  for (let n = 0; n < 6; n += 1)
    cluster.at(n).sessions.set(`new-${n}`, cluster.text(SESSION_BYTES));
  await world.sleep(3_000);
  return cluster.measure(async () => {
    world.heal();
    // Members redial after a random delay, which would hide the time of the repair.
    await Promise.all(replicas.map(({ node }, n) => node.db.join([cluster.at(n + 2).node.host])));
    await cluster.untilAll(({ sessions }) => sessions.size === expected);
    await world.until(() => lists.every((list) => list.count() === 2 * lists.length));
  });
}

import { utf8 } from '../../src/networkdb/index.ts';
import type { Cost, MeteredCluster, Replica, Series } from './cluster.ts';

/*
 * What a rolling deploy sends. A network that is down to one machine asks for a keeper at once, so a deploy that stops
 * one of two replicas first sends one more copy. No other deploy should.
 */

const SESSIONS = 1_000;
const VALUE_BYTES = 200;
/** Members of another service, which could become keepers. */
const BYSTANDERS = 2;
const HOSTS = 6;
const ENTRIES_PER_TENANT = 20;
/** From a stop to the start that replaces it, and between two replacements. */
const PAUSE_MS = 3_000;
/** A member is no newcomer after this long, and needless keepers have gone. */
const SETTLE_MS = 130_000;

const WITH_FILE = { tables: { file: '/tables' } };

/** Replaces each replica in turn. @param comesFirst - `restart` stops each, and starts it again with its disk */
function deploy(cluster: MeteredCluster, comesFirst: 'start' | 'stop' | 'restart'): Promise<Cost> {
  const { replicas, world } = cluster;
  const { size } = cluster.at(0).sessions;
  const replaceOldest = async (): Promise<void> => {
    if (comesFirst === 'start') await cluster.start();
    const { node } = replicas.shift() as Replica;
    const { files, host, name } = node;
    await node.stop();
    if (comesFirst !== 'start') {
      await world.sleep(PAUSE_MS);
      await cluster.start(comesFirst === 'restart' ? { files, host, name } : {});
    }
    if (cluster.at(-1).sessions.size < size)
      throw new Error(`a successor of ${name} lacks sessions`);
  };
  return cluster.measure(replaceOldest, replicas.length, PAUSE_MS);
}

/** A deploy after which the tenants must still have their entries. */
async function deployBesideTenants(
  cluster: MeteredCluster,
  tenants: number,
  comesFirst: Parameters<typeof deploy>[1],
): Promise<Cost> {
  const cost = await deploy(cluster, comesFirst);
  await cluster.world.sleep(SETTLE_MS);
  const kept = cluster.replicas.map(({ node }) => node.db.stats().tables.kept.entries);
  if (kept.reduce((sum, count) => sum + count) < 2 * tenants * ENTRIES_PER_TENANT)
    throw new Error(`after the deploy, the hosts keep only ${kept.join(' + ')} entries`);
  return cost;
}

async function startService(cluster: MeteredCluster, size: number): Promise<void> {
  for (let n = 0; n < size; n += 1) await cluster.start({}, n);
  for (const { db } of await cluster.world.spawnMany(BYSTANDERS)) await db.joinNetwork('billing');
  await cluster.fill(SESSIONS, VALUE_BYTES);
  await cluster.world.sleep(SETTLE_MS);
}

async function startHosts(cluster: MeteredCluster, tenants: number): Promise<void> {
  for (let n = 0; n < HOSTS; n += 1) await cluster.start({}, n);
  for (let n = 0; n < tenants; n += 1) {
    const network = await cluster.at(n).node.db.joinNetwork(`tenant-${n}`);
    const settings = network.table('settings', utf8(), { lifetime: 'network' });
    for (let at = 0; at < ENTRIES_PER_TENANT; at += 1)
      settings.set(cluster.text(32), cluster.text(VALUE_BYTES));
    await network.flush();
    network.leave();
  }
  await cluster.world.sleep(SETTLE_MS);
}

export const DEPLOYS: Readonly<Record<string, Series>> = {
  deploys: {
    unit: 'replicas',
    sizes: [2, 3, 20],
    setUp: startService,
    events: {
      'a deploy that starts first': (cluster) => deploy(cluster, 'start'),
      'a deploy that stops first': (cluster) => deploy(cluster, 'stop'),
    },
  },
  'deploys-with-files': {
    unit: 'replicas',
    sizes: [2, 3, 20],
    config: WITH_FILE,
    setUp: startService,
    events: { 'a deploy with files': (cluster) => deploy(cluster, 'restart') },
  },
  'deploys-of-tenants': {
    unit: 'idle tenants',
    sizes: [100],
    setUp: startHosts,
    events: {
      'a deploy that starts first': (cluster, size) => deployBesideTenants(cluster, size, 'start'),
      'a deploy that stops first': (cluster, size) => deployBesideTenants(cluster, size, 'stop'),
    },
  },
  'deploys-of-tenants-with-files': {
    unit: 'idle tenants',
    sizes: [100],
    config: WITH_FILE,
    setUp: startHosts,
    events: {
      'a deploy with files': (cluster, size) => deployBesideTenants(cluster, size, 'restart'),
    },
  },
};

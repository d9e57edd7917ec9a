import type { Step } from '../run/script.ts';
import type { LargeCluster, Replica } from './cluster.ts';
import { flushUnderFaults } from './flushes.ts';
import type { Episode } from './plan.ts';

/* What happens in a large run. Each episode starts with replicas that agree, so any can be left out. */

export const EPISODES: Readonly<
  Record<Episode, (cluster: LargeCluster, step: Step) => Promise<void>>
> = {
  flush: flushUnderFaults,

  /** A new replica starts, and an old one stops. */
  async deploy(cluster, { node }) {
    const old = cluster.at(node);
    await cluster.busyWith(() => cluster.start());
    await writeAndStop(cluster, old);
  },

  /** A replica stops, and returns with its name, its address and its disk. */
  async bounce(cluster, { ms, node }) {
    const old = cluster.at(node);
    const { files, host, name } = old.node;
    await writeAndStop(cluster, old);
    await cluster.busyWith(() => cluster.world.sleep(ms));
    await cluster.busyWith(() => cluster.start({ files, host, name }));
  },

  /** A majority confirms writes that one replica has missed. Their writer is killed, and replaced at once. */
  async crash(cluster, { node, other }) {
    const { replicas, size, world } = cluster;
    const killed = cluster.at(node);
    await cluster.retire(killed);
    if (replicas.length > 1) world.cut(killed.node, cluster.at(other).node);
    cluster.create(killed, size.burst);
    cluster.change(killed);
    await cluster.flush(killed, { members: 'majority', majorityOf: replicas.length + 1 });
    killed.node.crash();
    world.heal();
    await cluster.busyWith(() => cluster.start());
  },

  /** Both sides of a partition write, and go on while it heals. */
  async split(cluster, { ms, node, other }) {
    const { replicas, size, world } = cluster;
    const side = replicas.slice(0, other % 2 === 0 ? 1 : replicas.length >> 1);
    world.partition([side.map((it) => it.node)]);
    cluster.create(cluster.at(node), size.burst);
    await cluster.busyWith(() => world.sleep(ms));
    world.heal();
    // The join makes the sides meet now, during the rapid writes.
    const { host } = cluster.at(side.length).node;
    await cluster.busyWith(async () => {
      await cluster.at(0).node.db.join([host]);
      await world.sleep(1_000);
      await cluster.flush(cluster.at(node));
    });
  },

  /** A replica freezes, and misses a burst of writes. */
  async pause(cluster, { ms, node }) {
    const writer = cluster.at(node + 1);
    cluster.at(node).node.pause(ms);
    cluster.create(writer, cluster.size.burst);
    await cluster.busyWith(() => cluster.world.sleep(ms));
    await cluster.busyWith(() => cluster.flush(writer));
  },
};

async function writeAndStop(cluster: LargeCluster, replica: Replica): Promise<void> {
  await cluster.retire(replica);
  cluster.create(replica, cluster.size.burst);
  cluster.change(replica);
  await cluster.busyWith(() => cluster.stop(replica));
}

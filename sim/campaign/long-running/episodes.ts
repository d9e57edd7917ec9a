import { MemoryFiles } from '../../../src/simulator/index.ts';
import { losing } from '../../framework/loss.ts';
import type { Step } from '../run/script.ts';
import { nth } from '../service/caller.ts';
import { agree } from './checks.ts';
import type { OldCluster, Replica } from './cluster.ts';
import { MAX_ENTRIES, REAP_ENTRY_MS, SESSION_MS } from './cluster.ts';
import type { Episode } from './plan.ts';
import type { Users } from './users.ts';

/*
 * What happens to an old cluster. Each episode starts with members that agree, and ends its own faults. None loses
 * all members that know of a delete, because nothing could remember it then.
 */

interface Scene {
  readonly cluster: OldCluster;
  readonly users: Users;
  readonly step: Step;
}

const HOUR_MS = 3_600_000;

/** Long enough for an untouched session to expire and be freed. */
const LONG_ABSENCE_MS = SESSION_MS + 3 * REAP_ENTRY_MS;

/** The pause between a member's requests for its peers' version vectors. */
const ASKING_MS = 30_000;

export const EPISODES: Readonly<Record<Episode, (scene: Scene) => Promise<void>>> = {
  /** Everybody writes, while packets may be lost. */
  async setting(scene) {
    const { cluster, step, users } = scene;
    const { lossRate } = cluster.settings;
    if (lossRate > 0) beginFault(cluster, { isHealthy: false });
    cluster.world.setLinks(losing(lossRate));
    for (const [at, replica] of cluster.replicas.entries()) {
      users.visit(replica, step.key + at);
      await cluster.world.sleep(1_500);
    }
    await users.churn(pick(cluster.replicas, step.node), step.other);
    await cluster.world.sleep(1_000);
    cluster.world.setLinks(losing(0));
  },

  /** Every process is replaced, after users have deleted something. */
  async deploy(scene) {
    const { cluster, step } = scene;
    await work(scene, pick(cluster.replicas, step.node));
    for (const [at, old] of [...cluster.replicas].entries()) {
      if (step.key % 2 === 0) await replace(scene, old, others(cluster, old));
      else {
        await cluster.stop(old);
        const files = at % 2 === 0 ? old.files : null;
        await cluster.start({ seeds: [...cluster.replicas], files, after: old });
      }
    }
    cluster.count('old: deploys');
  },

  /** A spare replica saves the tables, writes a little, and is switched off. */
  async leave(scene) {
    const { cluster, step, users } = scene;
    const files = new MemoryFiles();
    const spare = await cluster.start({ seeds: [...cluster.replicas], files });
    users.visit(spare, step.other);
    await cluster.world.sleep(1_500);
    if (step.key % 3 === 0) cluster.crash(spare);
    else await cluster.stop(spare);
    cluster.parked.push(files);
    await work(scene, pick(cluster.replicas, step.node));
  },

  /** A replica starts from an old file, with its seeds or at first without them. */
  async start(scene) {
    const { cluster, step } = scene;
    const [files] = cluster.parked.splice(step.other % cluster.parked.length, 1);
    if (files === undefined) return;
    await cluster.world.sleep(step.ms % 2 === 0 ? LONG_ABSENCE_MS : 0);
    cluster.count('old: returns of files');
    if (step.key % 3 === 0) return mergeWith(scene, files);
    beginFault(cluster, { isHealthy: true });
    await cluster.start({ seeds: [...cluster.replicas], files });
    await retireOne(scene);
  },

  /** Both sides of a partition work, and one may be deployed. */
  async split(scene) {
    const { cluster, step } = scene;
    const { replicas, world } = cluster;
    const first = replicas.slice(0, 1 + (step.node % (replicas.length - 1)));
    const second = others(cluster, ...first);
    const hostsOf = (side: readonly Replica[]): string[] => side.map(({ node }) => node.host);
    beginFault(cluster, { isHealthy: false });
    for (const here of [...hostsOf(first), cluster.nextHost])
      for (const there of hostsOf(second)) world.network.cut(here, there);
    for (const side of [first, second]) await work(scene, pick(side, step.other));
    await world.sleep(LONG_ABSENCE_MS / 2);
    if (step.key % 2 === 0) await replace(scene, pick(first, 0), first);
    await world.sleep(step.ms);
    world.heal();
    cluster.isHealthy = true;
    // Two sides that have replaced their processes meet as through a common list of seeds.
    await pick(second, 0).node.db.join(hostsOf(others(cluster, ...second)));
    cluster.count('old: partitions');
  },

  /** A member is frozen. Meanwhile the others work, and a new one starts. */
  async pause(scene) {
    const { cluster, step } = scene;
    const frozen = pick(cluster.replicas, step.node);
    const rest = others(cluster, frozen);
    const forMs = 3_000 + step.ms;
    beginFault(cluster, { isHealthy: true });
    frozen.node.pause(forMs);
    const thawed = cluster.world.sleep(forMs);
    await work(scene, pick(rest, step.other));
    await cluster.world.sleep(forMs / 2);
    await cluster.start({ seeds: rest, files: cluster.newDisk(step.key) });
    await thawed;
    await retireOne(scene);
    cluster.count('old: freezes');
  },

  /** A new member starts alone, works, and then finds the others. */
  async lone(scene) {
    await mergeWith(scene, scene.cluster.newDisk(scene.step.key));
  },

  /** A member crashes, and another takes its place. */
  async crash({ cluster, step }) {
    const victim = pick(cluster.replicas, step.node);
    beginFault(cluster, { isHealthy: true });
    cluster.crash(victim);
    await cluster.world.sleep(10_000 + REAP_ENTRY_MS);
    const isRestart = step.key % 2 === 0;
    if (!isRestart && victim.files !== null) cluster.parked.push(victim.files);
    const files = isRestart ? victim.files : cluster.newDisk(step.other);
    await cluster.start({
      seeds: [...cluster.replicas],
      files,
      after: isRestart ? victim : undefined,
    });
  },

  /** All stop, and start again hours later. The first to start has the oldest file. */
  async blackout(scene) {
    const { cluster, step } = scene;
    const stopped = [...cluster.replicas];
    if (stopped.every(({ files }) => files === null)) return;
    beginFault(cluster, { isHealthy: true });
    for (const replica of stopped) await cluster.stop(replica);
    await cluster.world.sleep((step.key % 5) * HOUR_MS);
    const oldest = cluster.parked.splice(0, 1);
    for (const files of [...oldest, ...stopped.map((replica) => replica.files)])
      await cluster.start({ seeds: [...cluster.replicas], files });
    if (oldest.length > 0) await retireOne(scene);
    cluster.count('old: blackouts');
  },

  /** Hours or days pass. */
  async idle({ cluster, step }) {
    cluster.skip((step.key % 2 === 0 ? 1 : 24) * (1 + (step.other % 9)) * HOUR_MS);
    await cluster.world.sleep(2 * REAP_ENTRY_MS);
  },

  /** One member writes more than the others accept. A new member joins before the surplus is deleted. */
  async burst(scene) {
    const { cluster, step, users } = scene;
    const { settings } = pick(cluster.replicas, step.node);
    const keys = Array.from({ length: MAX_ENTRIES }, () => users.newKey('burst'));
    beginFault(cluster, { isHealthy: true });
    for (const key of keys) settings.set(key, 'x');
    await cluster.world.sleep(1_000);
    await cluster.start({ seeds: [...cluster.replicas], files: cluster.newDisk(step.key) });
    await cluster.world.sleep(2 * REAP_ENTRY_MS);
    for (const key of keys) users.delete(settings, key);
    // The new member could not hold all entries, so it got no memory of older deletes with them, and must still ask for it.
    await agree(cluster);
    await cluster.world.sleep(ASKING_MS);
    await retireOne(scene);
  },
};

function pick(replicas: readonly Replica[], draw: number): Replica {
  return nth(replicas, draw) as Replica;
}

function others({ replicas }: OldCluster, ...except: readonly Replica[]): readonly Replica[] {
  return replicas.filter((replica) => !except.includes(replica));
}

/** From now on, members may miss each other's writes. @param isHealthy - whether the network itself works */
function beginFault(cluster: OldCluster, { isHealthy }: { readonly isHealthy: boolean }): void {
  cluster.faultSince ??= cluster.world.now;
  cluster.isHealthy = isHealthy;
}

async function work({ cluster, step, users }: Scene, replica: Replica): Promise<void> {
  users.visit(replica, step.key);
  await users.churn(replica, step.other);
  await cluster.world.sleep(1_000);
}

/** Starts a new process, and then stops an old one. */
async function replace(
  { cluster, step }: Scene,
  old: Replica,
  seeds: readonly Replica[],
): Promise<void> {
  await cluster.start({ seeds, files: cluster.newDisk(step.other + cluster.replicas.length) });
  await cluster.stop(old);
}

async function mergeWith(scene: Scene, files: MemoryFiles | null): Promise<void> {
  const { cluster, step } = scene;
  const seed = pick(cluster.replicas, step.node);
  beginFault(cluster, { isHealthy: true });
  const lone = await cluster.start({ seeds: [], files });
  for (const replica of [lone, seed]) await work(scene, replica);
  await cluster.world.sleep(step.ms / 2);
  await lone.node.db.join([seed.node.host]);
  await retireOne(scene);
  cluster.count('old: merges');
}

/** Once all agree, stops the oldest process, so that the cluster has its usual size again. */
async function retireOne({ cluster }: Scene): Promise<void> {
  await agree(cluster);
  await cluster.stop(pick(cluster.replicas, 0));
}

import type { Habit } from './plan.ts';
import type { Pod, Site, Slot, Tenant } from './site.ts';
import { MACHINES } from './site.ts';

/* What a cluster lives through before its fault. None of it is a fault by the manual, so none excuses a loss. */

const DELETES = 400;
const SHORT_LIVES = 7;
/** The others notice an exit, and replace its copies, within this time. */
const HEALING_MS = 10_000;
/** A new keeper has its copy within this time. */
const COPY_MS = 3_000;

/** The network that each habit puts at risk. The fault aims at its holders. */
export const AT_RISK: Readonly<Record<Habit, string>> = {
  'mostly deletes': 'queue',
  jobs: 'queue',
  'a crash loop': 'queue',
  'a scale-down': 'shop',
  "a keeper's stop": 'tokens',
};

export const LIVE_THROUGH: Readonly<Record<Habit, (site: Site, ms: number) => Promise<void>>> = {
  /** A queue's few live entries stand among the tombstones of the jobs that are done. */
  async 'mostly deletes'(site) {
    const queue = site.tenant('queue');
    for (let job = 1; job <= DELETES; job += 1) {
      site.write(queue, `job-${job}`, 'due');
      site.write(queue, `job-${job}`, null);
      if (job % 100 === 0) await site.world.sleep(2_000);
    }
    await site.round();
  },

  /** Jobs without a tables file run one after the other, and exit without a stop. */
  jobs: (site) =>
    shortLives(site, (name, machine) => ({ ...site.newSlot(machine, name), files: null })),

  /** A pod crashes and restarts again and again, with its name, address and disk. */
  'a crash loop'(site) {
    let slot: Slot | undefined;
    return shortLives(site, (name, machine) => (slot ??= site.newSlot(machine, name)));
  },

  /** A service goes from two replicas to one. Nothing is flushed afterwards, so no flush asks for a keeper. */
  async 'a scale-down'(site, ms) {
    await site.world.sleep(HEALING_MS);
    await stop(site, site.tenant('shop').members[1] as Pod);
    await site.world.sleep(COPY_MS + ms);
  },

  /** The keeper of a network's only entry stops, and that entry is then deleted. */
  async "a keeper's stop"(site, ms) {
    await stopKeeper(site, site.tenant('tokens'));
    await site.world.sleep(ms);
    await site.round();
  },
};

/** Runs short-lived processes whose name comes right after a writer's, while that one looks for keepers and flushes. */
async function shortLives(
  site: Site,
  slotFor: (name: string, machine: string) => Slot,
): Promise<void> {
  const { world } = site;
  const queue = site.tenant('queue');
  const writer = queue.members[0] as Pod;
  const machines = MACHINES.filter((it) => it !== writer.machine);
  for (let life = 0; life < SHORT_LIVES; life += 1) {
    const pod = await site.run(slotFor(`${writer.name}-${life}`, site.oneOf(machines)));
    if (life === 0) await stopKeeper(site, queue);
    for (let round = 0; round < 2; round += 1) {
      await world.sleep(site.below(6_000));
      await site.round();
    }
    pod.process.crash();
    await world.sleep(site.below(2_000));
  }
  await world.sleep(HEALING_MS);
}

/** Stops a keeper of a network, unless all of them write elsewhere. */
async function stopKeeper(site: Site, { holders }: Tenant): Promise<void> {
  const writers = site.tenants.map(({ members }) => members[0]);
  const keeper = site.pods.find((it) => holders.includes(it.name) && !writers.includes(it));
  if (keeper !== undefined) await stop(site, keeper);
}

/** Stops a pod. If it writes for a tenant, its successor takes that over. */
async function stop(site: Site, pod: Pod): Promise<void> {
  const orphans = site.tenants.filter(({ members }) => members.length === 1 && members[0] === pod);
  await site.end(pod, 'stop');
  site.list([pod], false);
  site.stopped.push(pod);
  site.countsOnStoppedFile = site.hasFiles;
  for (const { members, name } of orphans) {
    members.push(site.oneOf(site.pods));
    await (members[0] as Pod).db.joinNetwork(name);
  }
}

import type { FileStore } from '../../../src/runtime/index.ts';
import type { SimProcess } from '../../../src/simulator/index.ts';
import { ONE_MESSAGE, perform } from '../service/acts.ts';
import { nth } from '../service/caller.ts';
import type { Fleet, Former, Start, Instance } from './fleet.ts';
import type { Step } from './script.ts';

/* Steps that start and replace processes. */

/** How many nodes a run may have beyond its initial count. */
const MORE_NODES = 2;
const MINUTE_MS = 60_000;
const YEAR_MS = 365 * 24 * 60 * MINUTE_MS;
const DATE_OFFSETS = [-3 * MINUTE_MS, 3 * MINUTE_MS, -40 * MINUTE_MS, 5_000, 0, YEAR_MS];
/** More processes than a member may have links at once. */
const MARATHON = 140;
/** How long a disk takes to answer a process that should not have been started. */
const SLOW_READ_MS = 2_500;

/** An offset for a date. */
export function wrongDate(fleet: Fleet, draw: number): number {
  fleet.count('wrong dates');
  return nth(DATE_OFFSETS, draw) as number;
}

/** Starts a new or returning node. A returning node may keep or change its name, address and disk. */
export async function startOne(fleet: Fleet, step: Step): Promise<void> {
  const instance = await startFormer(fleet, step);
  if (instance !== null) connect(fleet, instance, step);
}

/** Starts a node whose seeds do not answer for some seconds. It works alone meanwhile. */
export async function startAlone(fleet: Fleet, step: Step): Promise<void> {
  const instance = await startFormer(fleet, step);
  if (instance === null) return;
  fleet.count('lone starts');
  // A draw that waits for the first sync and then writes the default of a setting.
  for (const network of fleet.networks) fleet.enter(instance, network, step.other & ~0x31);
  fleet.begin(fleet.world.sleep(step.ms).then(() => fleet.join(instance, step.node)));
}

/** Starts a service a second time by mistake. It fails on the port, while the first goes on writing. */
export function startTwin(fleet: Fleet, { node, disk, service }: Instance, step: Step): void {
  const { world, programs } = fleet;
  const program = programs.find(({ release }) => release === service.caller.release);
  if (program === undefined || node.config.tables?.file === undefined) return;
  const main = async (self: SimProcess): Promise<void> => {
    const { host, runtime } = self;
    const read: FileStore['read'] = (path, done) => {
      runtime.files.read(path, (...result) =>
        runtime.clock.schedule(SLOW_READ_MS, () => done(...result)),
      );
    };
    const files = Object.assign(Object.create(runtime.files) as FileStore, { read });
    const { clock, random, entropy, transport, resolver } = runtime;
    const ports = { clock, random, entropy, transport, resolver, files };
    const stop = world.until(() => !node.isRunning || !self.isRunning, { mayOutlast: true });
    const options = { ...node.config, nodeName: node.name, bindAddress: host, runtime: ports };
    await Promise.race([program.create(options).catch(() => fleet.count('second starts')), stop]);
    if (self.isRunning) self.crash();
  };
  world.start(`twin ${step.id}`, main, { host: node.host, files: disk });
  fleet.begin(
    world.sleep(10).then(() => {
      if (fleet.awake.some((instance) => instance.node === node)) perform(service, 'setting', step);
    }),
  );
}

/** Replaces the members one after another, mostly under new names. Each works until its last moment. */
export async function deploy(fleet: Fleet, step: Step): Promise<void> {
  const { world, settings } = fleet;
  const vanishes = fleet.has('vanish') && step.key % 2 === 0;
  if (vanishes && step.key % 8 === 0 && fleet.instances.length <= 4) return marathon(fleet, step);
  fleet.count('deploys');
  for (let round = Math.min(fleet.instances.length, 5) - 1; round >= 0; round -= 1) {
    const [old] = fleet.awake;
    if (old === undefined) return;
    const draws = { ...step, key: step.key + 77 * round, other: step.other + 1_001 * round };
    const retire = async (): Promise<Former> => {
      perform(old.service, 'setting', draws);
      perform(old.service, 'publish', draws);
      if (!vanishes) return fleet.stop(old, true);
      await world.sleep(20 * settings.latencyMs);
      return fleet.crash(old, true);
    };
    // The new process starts before the old one stops, or after it and perhaps under its name.
    const overlaps = step.other % 3 !== 0 || fleet.instances.length === 1;
    const former = overlaps ? null : await retire();
    const sharesDisk = settings.variant.releases !== 'mixed' && !settings.hasKeyFile;
    const disk = step.node % 2 === 0 && (sharesDisk || !overlaps) ? old.disk : undefined;
    const name = step.node % 3 === 0 ? former?.name : undefined;
    const instance = await fleet.start({ name, disk });
    connect(fleet, instance, { ...draws, key: 0xffff, other: draws.other & ~1 });
    await world.sleep(200 + (step.ms % 2_000));
    if (overlaps) await retire();
  }
}

/** The members outlive a long line of processes. Each sends one message, and then its machine vanishes. */
async function marathon(fleet: Fleet, step: Step): Promise<void> {
  const { world, settings, networks } = fleet;
  fleet.count('deploys of more than 128 processes');
  for (let round = 0; round < MARATHON; round += 1) {
    const instance = await fleet.start();
    fleet.begin(fleet.join(instance));
    await world.sleep(20 * settings.latencyMs);
    // An odd draw does not wait for the first sync, which the machines that are gone would hold up.
    fleet.enter(instance, networks[0] as string, 1);
    await world.sleep(20 * settings.latencyMs);
    perform(instance.service, 'publish', { ...step, ...ONE_MESSAGE });
    await world.sleep(20 * settings.latencyMs);
    fleet.crash(instance, true);
    // Otherwise so many would be listed at once that the run gets slow.
    await world.sleep(3_000);
  }
  // Whoever comes afterwards must be heard too.
  connect(fleet, await fleet.start(), { ...step, key: 0xffff });
}

/** The whole cluster stops, and starts again in another order. */
export async function blackout(fleet: Fleet, step: Step): Promise<void> {
  const formers: Former[] = [];
  fleet.count('blackouts');
  for (const [i, instance] of [...fleet.instances].entries()) {
    const how = fleet.awake.includes(instance) ? (step.key >> (2 * i)) & 3 : 0;
    formers.push(how < 2 ? fleet.crash(instance) : await fleet.stop(instance, how === 3));
  }
  for (let i = 0; i < formers.length; i += 1) {
    await fleet.world.sleep(step.ms % 1_500);
    const instance = await fleet.start(nth(formers, step.other + i));
    connect(fleet, instance, { ...step, key: 0xffff, other: step.other >> i });
  }
}

/** Joins the cluster and most networks: one after the other as the guide shows, or both at once. */
export function connect(fleet: Fleet, instance: Instance, { node, other, key }: Step): void {
  const enter = (): void => {
    for (const [i, network] of fleet.networks.entries()) {
      if (((key >> (4 + 2 * i)) & 3) !== 0) fleet.enter(instance, network, other >> i);
    }
  };
  const joined = fleet.join(instance, node);
  const entersAtOnce = (node >> 8) % 2 === 0;
  if (entersAtOnce) enter();
  fleet.begin(entersAtOnce ? joined : joined.then(enter));
}

async function startFormer(fleet: Fleet, step: Step): Promise<Instance | null> {
  const { settings, instances, former } = fleet;
  if (instances.length >= settings.nodes + MORE_NODES) return null;
  const comesBack = fleet.has('return') && step.other % 6 !== 0;
  const at = step.node % 3 === 0 ? step.node % Math.max(1, former.length) : former.length - 1;
  const [before] = comesBack && at >= 0 ? former.splice(at, 1) : [];
  const isWrong = fleet.has('date') && step.ms % 3 === 0;
  const date: Start = isWrong ? { dateOffsetMs: wrongDate(fleet, step.ms >> 2) } : {};
  if (before === undefined) {
    fleet.count('newcomers');
    return fleet.start(date);
  }
  const [keepsName, keepsHost] = [step.key % 3 !== 1, step.key % 3 !== 2];
  const keepsDisk = (step.other >> 4) % 3 !== 0;
  fleet.count(`returns under ${keepsName ? 'the old name' : 'another name'}`);
  fleet.count(`returns at ${keepsHost ? 'the old host' : 'another host'}`);
  fleet.count(`returns with ${keepsDisk ? 'the old disk' : 'no disk'}`);
  return fleet.start({
    name: keepsName ? before.name : undefined,
    host: keepsHost ? before.host : undefined,
    disk: keepsDisk ? before.disk : undefined,
    ...date,
  });
}

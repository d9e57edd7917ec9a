import type { Network } from '../../../src/index.ts';
import type { Row } from './plan.ts';
import type { Pod, Site, Slot, Tenant } from './site.ts';
import { tableOf } from './site.ts';

/* The faults of the table in `docs/use/durability.md`. Each checks what its row says. */

/** The others declare a silent member failed within this time, and a join must wait no longer. */
const JOIN_MS = 30_000;
/** A join waits two minutes for a tables file that may return. */
const JOIN_WITHOUT_FILE_MS = 180_000;
/** After a power cut, the hosts are back within one of these times. */
const BOOTS_MS = [1, 5_000, 60_000];
/** All files have a write a second after its flush. */
const SAVED_MS = 1_500;
const HEAL_MS = 120_000;

export const SUFFER: Readonly<
  Record<Row, (site: Site, atRisk: Tenant, ms: number) => Promise<void>>
> = {
  async 'A process stops, or a rolling deploy replaces all.'(site, _, ms) {
    site.change();
    for (const old of [...site.pods]) {
      // A pod with a disk has to stop before its successor can start.
      if (!site.hasFiles) await site.start(site.newSlot(old.machine));
      await site.end(old, 'stop');
      if (site.hasFiles) await site.start(old);
      else site.list([old], false);
      await site.world.sleep(ms / 10);
    }
    await site.expect('written', JOIN_MS);
  },

  async 'One process is killed.'(site, atRisk) {
    const victim = victimOf(site, atRisk);
    site.change();
    await site.end(victim, 'kill');
    await bringBack(site, site.stopped);
    await site.expect('confirmed', site.countsOnStoppedFile ? JOIN_WITHOUT_FILE_MS : JOIN_MS);
  },

  async 'One machine is lost for good.'(site, atRisk) {
    const { machine } = victimOf(site, atRisk);
    site.change();
    await loseMachine(site, machine);
    await bringBack(
      site,
      site.stopped.filter((it) => it.machine !== machine),
    );
    await site.expect('confirmed', site.countsOnStoppedFile ? JOIN_WITHOUT_FILE_MS : JOIN_MS);
  },

  async 'All processes stop.'(site) {
    const all = [...site.pods];
    site.change();
    await Promise.all(
      all.map((pod) => site.world.sleep(site.below(1_000)).then(() => site.end(pod, 'stop'))),
    );
    await site.startAll([...all, ...site.stopped], site.oneOf(BOOTS_MS));
    await site.expect('written', JOIN_MS);
  },

  async 'All are killed, or the power fails.'(site) {
    site.change();
    await site.startAll(await cutPower(site), site.oneOf(BOOTS_MS));
    await site.expect('confirmed', JOIN_MS);
  },

  async 'The power fails, and one machine never returns.'(site, atRisk) {
    const { machine } = victimOf(site, atRisk);
    await site.world.sleep(SAVED_MS);
    site.change();
    const all = await cutPower(site);
    const lost = all.filter((it) => it.machine === machine);
    site.world.partition([lost.map(({ host }) => host)]);
    site.list(lost, false);
    await site.startAll(
      all.filter((it) => !lost.includes(it)),
      site.oneOf(BOOTS_MS),
    );
    await site.expect('confirmed', JOIN_WITHOUT_FILE_MS);
  },

  async 'The network splits.'(site, _, ms) {
    const { world } = site;
    const shop = site.tenant('shop');
    const near = shop.members[0] as Pod;
    const far = site.oneOf(site.pods.filter((it) => it.machine !== near.machine));
    const networks = [near.db.network('shop') as Network, await far.db.joinNetwork('shop')];
    const side = site.pods.filter((it) => it.machine === far.machine);
    world.partition([side.map(({ host }) => host)]);
    await world.sleep(ms);
    for (const writer of site.oneOf([
      [near, far],
      [far, near],
    ])) {
      for (const key of ['plan', writer.name]) site.write(shop, key, `by ${writer.name}`, writer);
      await (writer.db.network('shop') as Network).flush();
      await world.sleep(10);
    }
    world.heal();
    const hasAll = (network: Network): boolean =>
      shop.written.entries().every(([key, value]) => (tableOf(network).get(key) ?? null) === value);
    const endsAt = world.now + HEAL_MS;
    while (world.now < endsAt && !networks.every(hasAll)) await world.sleep(1_000);
    for (const pod of [near, far]) await site.expect('written', HEAL_MS, pod);
  },

  async 'Somebody writes a wrong value, or deletes the wrong key.'(site) {
    const { db } = site.tenant('shop').members[0] as Pod;
    // The last release makes its backups only with the command.
    if (!('export' in db)) return;
    const backup = (await Array.fromAsync(db.export({ network: 'shop' }))).join('');
    const network = db.network('shop') as Network;
    const table = tableOf(network);
    for (const key of [...table.keys()]) table.delete(key);
    for (const key of ['plan', 'order-1']) table.set(key, 'wrong');
    await network.flush();
    await db.import([backup], { network: 'shop', prune: true });
    await site.expect('written', JOIN_MS);
  },
};

/** A pod that writes for a tenant, or holds its second copy. */
function victimOf(site: Site, { holders, members }: Tenant): Pod {
  const second = site.pods.filter(({ name }) => holders.includes(name));
  return site.oneOf([members[0], members[0], ...second]) as Pod;
}

async function loseMachine(site: Site, machine: string): Promise<void> {
  const lost = site.pods.filter((it) => it.machine === machine);
  site.world.partition([lost.map(({ host }) => host)]);
  await Promise.all(lost.map((pod) => site.end(pod, 'kill')));
  site.list(lost, false);
}

/** With tables files, the disk of a pod that has just stopped counts as a copy, and one that is old must do no harm. */
async function bringBack(site: Site, slots: readonly Slot[]): Promise<void> {
  if (site.hasFiles) await site.startAll(slots);
}

/** @returns all slots, also those of the stopped pods */
async function cutPower(site: Site): Promise<Slot[]> {
  const all = [...site.pods, ...site.stopped];
  await Promise.all([...site.pods].map((pod) => site.end(pod, 'kill')));
  for (const { files } of all) files?.cutPower();
  return all;
}

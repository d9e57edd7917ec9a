import { utf8 } from '../../../src/networkdb/index.ts';
import { DEFAULT_STALL_TIMEOUT_MS } from '../../../src/networkdb/replica/peers/stall-timeout.ts';
import type { Step } from '../run/script.ts';
import { missDeletes } from './absences.ts';
import { claimApart } from './claims.ts';
import type { Dice } from './dice.ts';
import type { Member } from './member.ts';
import { deployWhileIdle, moveDuringFaults } from './moves.ts';
import type { Episode } from './plan.ts';
import type { Platform } from './platform.ts';
import { HUB, OUTLASTED_MS, WORKER } from './platform.ts';
import { loseHosts } from './losses.ts';

/* What happens to services and tenants. Each episode starts with members that agree, so any can be left out. */

/** The services that know nothing of tenants. A run has the first `nodes` of them. */
export const SERVICES: readonly string[] = ['shop', 'billing', 'mail'];

/** How many tenants an episode concerns, unless it concerns all. */
const WAVE = 25;
/** Longer than a start waits for a silent seed by default. */
const FROZEN_MS = 70_000;
/** Enough for a tables file to be written. */
const SAVE_MS = 3_000;

export const EPISODES: Readonly<
  Record<Episode, (platform: Platform, step: Step, dice: Dice) => Promise<void>>
> = {
  bounce: moveDuringFaults,
  blackout: deployWhileIdle,
  isolate: claimApart,
  vanish: loseHosts,
  lone: missDeletes,

  /** New tenants arrive. */
  async enter(platform, _, dice) {
    await addTenants(platform, WAVE, dice);
  },

  /** Tenants end. One hub leaves their networks some time after the others, and is then restarted. */
  async exit(platform, { ms }, dice) {
    const ended = dice.someOf(platform.tenants, WAVE);
    const last = dice.oneOf(platform.replicasOf(HUB));
    for (const tenant of ended) platform.tenants.splice(platform.tenants.indexOf(tenant), 1);
    platform.forget(without(platform.replicasOf(HUB), [last]), ended);
    await platform.world.sleep(ms);
    platform.forget([last], ended);
    await platform.world.sleep(SAVE_MS);
    await platform.join([await platform.restart(last, 0)], platform.tenants);
  },

  /** Workers do jobs for some tenants, twice. A hub writes and announces that just as they leave. */
  async call(platform, _, dice) {
    const [workers, hub] = [platform.replicasOf(WORKER), dice.oneOf(platform.replicasOf(HUB))];
    const tenants = dice.someOf(platform.tenants, WAVE / 2);
    const newsOf = (member: Member, tenant: string) =>
      member.on(tenant).channel('news', utf8(), { afterWrites: true });
    hub.waitedFor.length = 0;
    for (let visit = 0; visit < 2; visit += 1) {
      await platform.join(workers, tenants);
      // Subscriptions outlive a leave.
      for (const tenant of visit === 0 ? tenants : [])
        for (const member of platform.replicasOf(HUB).concat(workers))
          newsOf(member, tenant).subscribe(() => undefined);
      await change(platform, workers, tenants, dice);
      platform.forget(workers, tenants);
      for (const tenant of tenants) platform.write(hub, tenant, 'plan', platform.newName('plan'));
      await Promise.all(tenants.map((tenant) => newsOf(hub, tenant).publish('plan')));
      platform.count('tenants: messages to leavers', tenants.length * workers.length);
      await platform.world.sleep(DEFAULT_STALL_TIMEOUT_MS + 2_000);
      const [leaver] = hub.waitedFor;
      if (leaver !== undefined) platform.breach('leavers', `${hub.name} waited for ${leaver}`);
      // The workers have dropped what these changes replace, and must not bring it back or take it for deleted.
      await change(platform, platform.replicasOf(HUB), tenants, dice);
    }
  },

  /** A large tenant moves from one worker to another. The first leaves as soon as it sees the second, or once that is ready. */
  async leave(platform, { other }, dice) {
    const [from, to] = dice.someOf(platform.replicasOf(WORKER), 2) as [Member, Member];
    const tenant = platform.newName('tenant');
    await platform.join([from], [tenant]);
    for (let at = dice.oneOf([10, 1_500]); at > 0; at -= 1)
      platform.write(from, tenant, `order-${at}`, 'x'.repeat(200));
    await platform.world.sleep(SAVE_MS);
    from.warnings.length = to.warnings.length = 0;
    const joined = to.node.db.joinNetwork(tenant);
    await platform.world.until(() => from.on(tenant).peers().length === 2);
    const isPatient = other % 3 === 2;
    if (isPatient) await (await joined).ready();
    await from.on(tenant).flush();
    platform.forget([from], [tenant]);
    await (await joined).ready();
    await platform.world.sleep(SAVE_MS);
    const isTold = [from, to].some(({ warnings }) => warnings.includes('WARN_LASTING_LOST'));
    if (isPatient || !isTold) platform.expect('moves', to, tenant);
    if (platform.differenceAt(to, tenant) !== null) platform.count('tenants: moves that warned');
    platform.forget([to], [tenant]);
  },

  /** All hubs leave some tenants without `forget`. One is restarted, and its file brings them back. */
  async idle(platform, { ms }, dice) {
    const parked = dice.someOf(platform.tenants, WAVE);
    const hub = dice.oneOf(platform.replicasOf(HUB));
    const others = without(platform.replicasOf(HUB), [hub]);
    for (const member of [hub, ...others]) for (const tenant of parked) member.on(tenant).leave();
    await platform.world.sleep(SAVE_MS);
    const restarted = await platform.restart(hub, ms);
    await platform.join([restarted], without(platform.tenants, parked));
    await platform.join([restarted], parked, 'parked');
    await platform.join(others, parked, 'parked');
  },

  /** One hub is left, and three new ones with empty disks join all tenants at once. Then two of those stay. */
  async deploy(platform, _, dice) {
    const [last, ...others] = dice.someOf(platform.replicasOf(HUB), Infinity) as [Member];
    for (const hub of others) await platform.end(hub, 'stop');
    const fresh = await Promise.all([HUB, HUB, HUB].map((service) => platform.start(service)));
    await platform.join(fresh, platform.tenants);
    await platform.end(last, 'stop');
    const [surplus, how] = [dice.oneOf(fresh), dice.oneOf(['stop', 'crash'] as const)];
    await platform.end(surplus, how);
    if (how === 'crash') await platform.world.sleep(OUTLASTED_MS);
  },

  /** The only replica of a service freezes, and a deploy replaces it. The others carry on. */
  async pause(platform, { ms }, dice) {
    const { members, world } = platform;
    const candidates = members.filter(({ service }) => SERVICES.includes(service));
    const [frozen, other] = dice.someOf(candidates, 2) as [Member, Member];
    const wakesAt = world.now + FROZEN_MS;
    frozen.node.pause(FROZEN_MS);
    await world.sleep(dice.oneOf([ms, 20_000]));
    const carryOn = async (): Promise<void> => {
      await Promise.all([
        platform.start(other.service, other.release),
        addTenants(platform, 3, dice),
      ]);
      if (world.now >= wakesAt) platform.breach('unhindered', `others waited for ${frozen.name}`);
      await platform.end(other, 'stop');
    };
    const replace = async (): Promise<void> => {
      await platform.start(frozen.service, frozen.release);
      await platform.end(frozen, 'crash');
    };
    await Promise.all([carryOn(), replace()]);
    platform.count('tenants: frozen replicas replaced');
  },

  /** A worker is killed in the middle of its jobs, and finishes them after a restart. */
  async crash(platform, { ms }, dice) {
    // A kill loses the last second of changes to a tables file, which may include the last episode's `forget`.
    await platform.world.sleep(SAVE_MS);
    const worker = dice.oneOf(platform.replicasOf(WORKER));
    const tenants = dice.someOf(platform.tenants, WAVE);
    await platform.join([worker], tenants);
    await change(platform, [worker], tenants, dice);
    await platform.world.sleep(dice.oneOf([0, SAVE_MS]));
    const [restarted] = await Promise.all([
      platform.restart(worker, ms),
      change(platform, platform.replicasOf(HUB), tenants, dice),
    ]);
    await platform.join([restarted], tenants);
    platform.forget([restarted], tenants);
  },

  /** A hub and a worker are cut off. Both sides write, and the worker leaves its tenants before the others can hear of it. */
  async split(platform, { ms }, dice) {
    const { world } = platform;
    const [near, far] = dice.someOf(platform.replicasOf(HUB), 2) as [Member, Member];
    const worker = dice.oneOf(platform.replicasOf(WORKER));
    const tenants = dice.someOf(platform.tenants, WAVE);
    await platform.join([worker], tenants);
    world.partition([[far.node, worker.node]]);
    for (const tenant of tenants)
      for (const hub of [near, far])
        platform.write(hub, tenant, platform.newName('order'), hub.name);
    await world.sleep(ms);
    platform.forget([worker], tenants);
    await world.sleep(ms);
    world.heal();
  },
};

/** Creates tenants on all hubs. */
export async function addTenants(platform: Platform, count: number, dice: Dice): Promise<void> {
  const tenants = Array.from({ length: count }, () => platform.newName('tenant'));
  const hubs = platform.replicasOf(HUB);
  await platform.join(hubs, tenants);
  await Promise.all(
    tenants.map(async (tenant) => {
      const hub = dice.oneOf(hubs);
      for (const key of ['plan', 'quota']) platform.write(hub, tenant, key, platform.newName(key));
      await hub.on(tenant).flush();
    }),
  );
  platform.tenants.push(...tenants);
  platform.count('tenants: networks', count);
}

/** For each tenant, one of the members adds an entry, deletes another, and flushes. */
async function change(
  platform: Platform,
  members: readonly Member[],
  tenants: readonly string[],
  dice: Dice,
): Promise<void> {
  await Promise.all(
    tenants.map(async (tenant) => {
      const member = dice.oneOf(members);
      platform.write(member, tenant, dice.oneOf([...member.contentsOf(tenant).keys()]), null);
      platform.write(member, tenant, platform.newName('order'), member.name);
      await member.on(tenant).flush();
    }),
  );
}

function without<T>(items: readonly T[], excluded: readonly T[]): T[] {
  return items.filter((item) => !excluded.includes(item));
}

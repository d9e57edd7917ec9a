import { TODAY } from '../../../testkit/released-program.ts';
import type { Step } from '../run/script.ts';
import type { Dice } from './dice.ts';
import type { Member } from './member.ts';
import type { Platform } from './platform.ts';
import { HUB, OUTLASTED_MS, WORKER } from './platform.ts';

/* A tenant's keeper is sick or away while its only member deletes an entry, or wipes all. The next join must not find that entry. */

/** The others declare a silent member failed within this time, and a join must wait no longer. */
const FAILURE_MS = 30_000;
const SAVE_MS = 3_000;
const AGREEMENT_MS = 300_000;

interface Scene {
  readonly platform: Platform;
  readonly dice: Dice;
  readonly ms: number;
  readonly tenant: string;
  readonly member: Member;
  readonly keeper: Member;
  /** A member that holds nothing of the tenant. */
  readonly stranger: Member;
}

/** Each returns the member that has joined the tenant last. */
const ABSENCES: readonly ((scene: Scene) => Promise<Member>)[] = [
  /** The keeper is on the smaller side of a partition, and a join begins there. */
  async ({ dice, keeper, member, ms, platform, stranger, tenant }) => {
    const { world } = platform;
    world.partition([[keeper.node, stranger.node]]);
    await world.sleep(FAILURE_MS);
    platform.write(member, tenant, 'secret', null);
    await member.on(tenant).flush();
    const joiner = dice.oneOf([keeper, stranger]);
    const healed = world.sleep(ms).then(() => world.heal());
    await Promise.all([platform.join([joiner], [tenant], 'absences'), healed]);
    member.on(tenant).leave();
    return joiner;
  },

  /** The keeper stalls at each flush. Then the member vanishes, and another holder stalls. */
  async ({ keeper, member, platform, stranger, tenant }) => {
    const { members, world } = platform;
    let holders: readonly string[] = [];
    for (let round = 0; round < 6; round += 1) {
      keeper.node.pause(1_500);
      platform.write(member, tenant, 'secret', round < 5 ? String(round) : null);
      holders = await platform.flush(member, tenant);
      await world.sleep(1_600);
    }
    world.partition([[member.node]]);
    await platform.end(member, 'crash');
    for (const { name, node } of members)
      if (name === keeper.name || holders.includes(name)) node.pause(9_000);
    await world.sleep(FAILURE_MS);
    const since = world.now;
    await platform.join([stranger], [tenant], 'absences');
    if (world.now - since > FAILURE_MS) platform.breach('absences', `${stranger.name} waited`);
    world.heal();
    await platform.start(member.service, TODAY);
    await world.sleep(OUTLASTED_MS);
    return stranger;
  },

  /** The keeper has crashed, and returns with its file while the later holders are down. */
  async ({ keeper, member, platform, tenant }) => {
    const { members, world } = platform;
    await world.sleep(SAVE_MS);
    platform.kill(keeper);
    await world.sleep(FAILURE_MS);
    platform.write(member, tenant, 'secret', null);
    await platform.flush(member, tenant);
    await world.sleep(SAVE_MS);
    // All go down, so that nobody can tell it of those holders.
    const others = [...members];
    for (const it of others) platform.kill(it);
    const back = platform.revive(keeper).then(async (it) => {
      it.warnings.length = 0;
      await it.node.db.joinNetwork(tenant);
      if (!it.warnings.includes('WARN_READY_ALONE')) platform.expect('absences', it, tenant);
      return it;
    });
    back.catch(() => undefined);
    await Promise.race([back, world.sleep(2 * OUTLASTED_MS)]);
    await Promise.all(others.map((it) => platform.revive(it)));
    await platform.join(platform.replicasOf(HUB), platform.tenants);
    return back;
  },

  /** The keeper has crashed, and returns with its file after a wipe and a restart of the wiper. */
  async ({ keeper, member, platform, tenant }) => {
    const { world } = platform;
    await world.sleep(SAVE_MS);
    platform.kill(keeper);
    await world.sleep(FAILURE_MS);
    platform.wipe(member, [tenant]);
    await world.sleep(SAVE_MS);
    await platform.restart(member, 0);
    const back = await platform.revive(keeper);
    await platform.join([back], [tenant], 'wipes');
    if (back.service === HUB) await platform.join([back], platform.tenants);
    return back;
  },
];

/** Plays one kind of absence with a new tenant. */
export async function missDeletes(platform: Platform, { ms }: Step, dice: Dice): Promise<void> {
  const { world } = platform;
  const current = (): Member[] => platform.members.filter(({ release }) => release === TODAY);
  const isVisitor = ({ service }: Member): boolean => service !== HUB;
  // Without a file on every host, a power cut loses tables.
  for (const absence of ABSENCES.slice(0, platform.members.every((it) => it.hasFile) ? 4 : 2)) {
    while (current().filter(isVisitor).length < 3) await platform.start(WORKER, TODAY);
    const [member, tenant] = [dice.oneOf(current().filter(isVisitor)), platform.newName('missed')];
    await platform.join([member], [tenant]);
    for (const key of ['plan', 'secret']) platform.write(member, tenant, key, 'set');
    const holders = await platform.flush(member, tenant);
    const keeper = platform.members.find(({ name }) => name === holders[0]) as Member;
    const stranger = dice.oneOf(
      current().filter((it) => it !== member && !holders.includes(it.name)),
    );
    const last = await absence({ platform, dice, ms, tenant, member, keeper, stranger });
    await world.converge({ withinMs: AGREEMENT_MS });
    await world.sleep(SAVE_MS);
    platform.wipe(last, [tenant]);
    await world.sleep(SAVE_MS);
    platform.count('tenants: absent keepers');
  }
}

import { TODAY } from '../../../testkit/released-program.ts';
import type { Step } from '../run/script.ts';
import type { Dice } from './dice.ts';
import type { Member } from './member.ts';
import type { Platform } from './platform.ts';
import { HUB, OUTLASTED_MS, WORKER } from './platform.ts';

/*
 * Idle tenants get visitors, and lose one host at a time. Members of the last release only stand by, because beside
 * them a network has that release's promises.
 */

const TENANTS = 6;
const ROUNDS = 5;
/** The others declare a silent member failed within this time, and a join must wait no longer. */
const JOIN_MS = 30_000;
/** The time in which a lost copy is replaced, also if its holder has stopped. */
const HEALING_MS = 45_000;
/** Longer than a flush waits for a silent keeper. */
const STALL_MS = 1_500;
const NEWS_MS = 3_000;
const AGREEMENT_MS = 300_000;

/** Each visitor deletes, writes and flushes. Then it or a keeper is lost, and the next one must find all that. */
export async function loseHosts(platform: Platform, { ms }: Step, dice: Dice): Promise<void> {
  const { world } = platform;
  const hosts = (): Member[] =>
    platform.members.filter(({ release, service }) => release === TODAY && service !== HUB);
  while (hosts().length < 3) await platform.start(WORKER, TODAY);
  const tenants = Array.from({ length: TENANTS }, () => platform.newName('visited'));
  const visit = async (host: Member): Promise<void> => {
    const since = world.now;
    await platform.join([host], tenants, 'losses');
    if (world.now - since > JOIN_MS)
      platform.breach('losses', `${host.name} waited ${Math.round(world.now - since)} ms to join`);
  };
  for (let round = 0; round < ROUNDS; round += 1) {
    const visitor = dice.oneOf(hosts());
    await visit(visitor);
    for (const tenant of tenants) {
      const [key] = dice.someOf([...visitor.contentsOf(tenant).keys()], 1);
      if (key !== undefined) platform.write(visitor, tenant, key, null);
      for (const name of ['order', 'secret'])
        platform.write(visitor, tenant, platform.newName(name), visitor.name);
    }
    const others = platform.members.filter((it) => it !== visitor);
    dice.oneOf([null, ...others])?.node.pause(STALL_MS);
    await Promise.all(tenants.map((it) => platform.flush(visitor, it)));
    const keepers = hosts().filter((it) =>
      it.keptNetworks().some((name) => tenants.includes(name)),
    );
    const victim = dice.oneOf([visitor, dice.oneOf([visitor, ...keepers])]);
    if (victim !== visitor || dice.oneOf([true, false]))
      for (const tenant of tenants) visitor.on(tenant).leave();
    const how = dice.oneOf(['vanish', 'crash', 'stop'] as const);
    if (how === 'vanish') world.partition([[victim.node]]);
    await platform.end(victim, how === 'stop' ? how : 'crash');
    platform.count('tenants: hosts lost');
    await world.sleep(dice.oneOf([0, ms]));
    const reader = dice.oneOf(hosts());
    await visit(reader);
    for (const tenant of tenants) reader.on(tenant).leave();
    await world.sleep(HEALING_MS);
    world.heal();
    await platform.start(victim.service, TODAY);
  }
  const last = dice.oneOf(hosts());
  await visit(last);
  await world.converge({ withinMs: AGREEMENT_MS });
  await world.sleep(OUTLASTED_MS);
  platform.wipe(last, tenants);
  await world.sleep(NEWS_MS);
  const next = dice.oneOf(hosts());
  await platform.join([next], tenants, 'wipes');
  platform.forget([next], tenants);
}

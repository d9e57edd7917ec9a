import { TODAY } from '../../../testkit/released-program.ts';
import type { Step } from '../run/script.ts';
import type { Dice } from './dice.ts';
import type { Member } from './member.ts';
import type { Platform } from './platform.ts';
import { WORKER } from './platform.ts';

/* Two sides of a partition claim the same key of some tenants. */

const TENANTS = 8;
const AGREEMENT_MS = 300_000;
/** Enough for a notice whose first tries have failed. */
const NOTICE_MS = 20_000;

/**
 * The loser claims first. Before the heal it stays, or leaves with or without a member to hand its entries to. The winner
 * also updates a key that both have seen, which is no conflict.
 */
export async function claimApart(platform: Platform, { ms }: Step, dice: Dice): Promise<void> {
  const { members, world } = platform;
  const current = members.filter(({ release }) => release === TODAY);
  while (current.length < 3) current.push(await platform.start(WORKER, TODAY));
  const [loser, winner, neighbour] = dice.someOf(current, 3) as [Member, Member, Member];
  const third = dice.oneOf(members.filter((it) => ![loser, winner, neighbour].includes(it)));
  const tenants = Array.from({ length: TENANTS }, () => platform.newName('claimed'));
  const hosts = [loser, winner, third, ...dice.oneOf([[], [neighbour]])];
  await platform.join(hosts, tenants);
  await world.converge({ withinMs: AGREEMENT_MS });
  for (const tenant of tenants) loser.settingsOf(tenant).create('seen', 'created');
  await world.converge({ withinMs: AGREEMENT_MS });
  for (const host of hosts) host.conflicts.length = 0;
  world.partition([[loser.node, neighbour.node]]);
  for (const tenant of tenants) loser.settingsOf(tenant).create('address', loser.name);
  await world.sleep(ms);
  for (const tenant of tenants) {
    winner.settingsOf(tenant)[dice.oneOf(['create', 'set'] as const)]('address', winner.name);
    winner.settingsOf(tenant).set('seen', 'updated');
  }
  const left = dice.someOf(tenants, TENANTS / 2);
  for (const tenant of left) loser.on(tenant).leave();
  await world.sleep(ms);
  world.heal();
  await world.converge({ withinMs: AGREEMENT_MS });
  await world.sleep(NOTICE_MS);
  const told = hosts.flatMap((host) => host.conflicts.map((it) => `${host.name}: ${it}`));
  const due = tenants.map(
    (it) => `${loser.name}: ${winner.name} beat ${loser.name} at ${it}/address`,
  );
  const wrong = told.find((it, at) => !due.includes(it) || told.indexOf(it) < at);
  if (wrong !== undefined) platform.breach('claims', `needlessly told ${wrong}`);
  const untold = due.filter((it) => !told.includes(it));
  if (untold.length > 0) platform.breach('claims', `not told ${untold[0]}`);
  platform.count(`tenants: lost claims told beside ${third.release}`, due.length);
  for (const host of [loser, ...hosts.slice(2), winner]) {
    platform.forget([host], host === loser ? tenants.filter((it) => !left.includes(it)) : tenants);
    await world.sleep(1_000);
  }
}

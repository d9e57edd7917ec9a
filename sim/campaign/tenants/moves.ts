import type { Step } from '../run/script.ts';
import type { Dice } from './dice.ts';
import type { Member } from './member.ts';
import type { Platform } from './platform.ts';
import { HUB } from './platform.ts';

/*
 * Tenants that have one member at a time, or none, and move between all replicas but the hubs while faults strike.
 */

const TENANTS = 8;
const MOVES = 6;
/** The time in which all have heard who holds a network, and a tables file has been written. */
const NEWS_MS = 3_000;
const ARRIVAL_MS = 120_000;

/** What can happen during a move. Each resolves when the fault is over. */
const FAULTS: readonly ((platform: Platform, victim: Member, ms: number) => Promise<void>)[] = [
  async ({ world }, { node }, ms) => {
    world.partition([[node]]);
    await world.sleep(ms);
    world.heal();
  },
  async ({ world }, { node }, ms) => {
    node.pause(ms);
    await world.sleep(ms);
  },
];

/** The members of a tenant leave, and the next one joins before, at or after that moment, while one of the two is struck. */
export async function moveDuringFaults(
  platform: Platform,
  { ms }: Step,
  dice: Dice,
): Promise<void> {
  const { world } = platform;
  const [first, tenants] = await addRoamers(platform, dice);
  let from = first;
  for (let move = 0; move < MOVES; move += 1) {
    const to = dice.oneOf(hostsOf(platform).filter((it) => it !== from));
    const [strike, victim] = [dice.oneOf(FAULTS), dice.oneOf([from, to])];
    const fault = world.sleep(dice.oneOf([0, 2, 10, 50])).then(() => strike(platform, victim, ms));
    const [leaveMs, joinMs] = [dice.oneOf([0, 5, 30]), dice.oneOf([0, 5, 30, ms / 2])];
    const arrived = world.sleep(joinMs).then(() => platform.join([to], tenants, 'moves'));
    // A breach is thrown below, and must not count as unhandled until then.
    arrived.catch(() => undefined);
    await world.sleep(leaveMs);
    // A frozen process calls nothing.
    if (victim === from && strike === FAULTS[1]) await fault;
    depart(from, tenants);
    await Promise.all([arrived, fault]);
    await change(platform, to, tenants, dice);
    platform.count('tenants: moves during faults', tenants.length);
    from = to;
  }
  await wipe(platform, from, tenants, dice);
}

/** Tenants have no member while every replica is replaced or, if it has a tables file, killed and restarted. */
export async function deployWhileIdle(platform: Platform, { ms }: Step, dice: Dice): Promise<void> {
  const [last, tenants] = await addRoamers(platform, dice);
  depart(last, tenants);
  for (const host of dice.someOf(hostsOf(platform), Infinity)) {
    await platform.world.sleep(NEWS_MS);
    if (host.hasFile && dice.oneOf([true, false])) await platform.restart(host, ms);
    else {
      await platform.start(host.service, host.release);
      await platform.end(host, 'stop');
    }
  }
  await platform.world.sleep(NEWS_MS);
  const next = dice.oneOf(hostsOf(platform));
  await platform.join([next], tenants, 'moves');
  platform.count('tenants: deploys while idle');
  await wipe(platform, next, tenants, dice);
}

function hostsOf({ members }: Platform): Member[] {
  return members.filter(({ service }) => service !== HUB);
}

async function addRoamers(platform: Platform, dice: Dice): Promise<[Member, string[]]> {
  const host = dice.oneOf(hostsOf(platform));
  const tenants = Array.from({ length: TENANTS }, () => platform.newName('roamer'));
  await platform.join([host], tenants);
  for (const tenant of tenants)
    for (const key of ['plan', 'quota']) platform.write(host, tenant, key, platform.newName(key));
  await platform.world.sleep(NEWS_MS);
  return [host, tenants];
}

async function change(
  platform: Platform,
  host: Member,
  tenants: string[],
  dice: Dice,
): Promise<void> {
  for (const tenant of tenants) {
    platform.write(host, tenant, dice.oneOf([...host.contentsOf(tenant).keys()]), null);
    platform.write(host, tenant, platform.newName('order'), host.name);
  }
  // The fault may have hidden a leave from the others, or this member's join.
  await platform.world.converge({ withinMs: ARRIVAL_MS });
  await platform.world.sleep(NEWS_MS);
}

function depart(host: Member, tenants: readonly string[]): void {
  for (const tenant of tenants) host.on(tenant).leave();
}

/** The last member forgets the tenants, and new ones take their names. */
async function wipe(
  platform: Platform,
  last: Member,
  tenants: string[],
  dice: Dice,
): Promise<void> {
  await platform.world.converge({ withinMs: ARRIVAL_MS });
  await platform.world.sleep(NEWS_MS);
  platform.wipe(last, tenants);
  await platform.world.sleep(NEWS_MS);
  const next = dice.oneOf(hostsOf(platform));
  await platform.join([next], tenants, 'wipes');
  platform.forget([next], tenants);
}

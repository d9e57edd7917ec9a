import { GOSSIP_TYPE, wrapGossip } from '../../../src/codec/index.ts';
import { Memberlist } from '../../../src/cluster/index.ts';
import type { EntryAddress } from '../../../src/networkdb/index.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import type { SimProcess } from '../../../src/simulator/index.ts';
import { encodeTableEvent } from '../../../testkit/peers/messages.ts';
import { isPrivate } from '../promises/owned.ts';
import { nth } from '../service/caller.ts';
import type { Fleet } from './fleet.ts';
import type { Step } from './script.ts';

/**
 * A member without tables that imitates Docker 23 and older. When a node left a network, those versions sent tombstones
 * with the live entry's owner and time. Such a tombstone must never win over the live entry.
 */

const NAME = 'old-peer';

/** Starts the old peer. */
export function startForger(fleet: Fleet): void {
  const { world, instances, keys } = fleet;
  const { wire, profile, label } = fleet.settings;
  const encryption = keys.length > 0 ? { encryption: { keys } } : {};
  const seeds = instances.slice(0, 1).map(({ node }) => node.host);
  const main = async ({ host, runtime }: SimProcess): Promise<void> => {
    const own = { nodeName: NAME, bindAddress: host, runtime };
    const member = await Memberlist.create({ wire, profile, label, ...encryption, ...own });
    fleet.forger = member;
    await member.join(seeds).catch(() => undefined);
  };
  world.start(NAME, main, { host: fleet.nextHost() });
}

/**
 * Has the old peer join the members that do not know it, such as those that restarted together. Convergence does not
 * wait for it, so it could otherwise reach them at any later time.
 *
 * @returns whether it joined any
 */
export async function introduceForger({ forger, instances }: Fleet): Promise<boolean> {
  const strangers = instances.filter(({ node }) => node.db.member(NAME) === undefined);
  if (forger === null || strangers.length === 0) return false;
  await forger.join(strangers.map(({ node }) => node.host)).catch(() => undefined);
  return true;
}

/** The old peer sends a member a tombstone for another member's live key, often the newest. */
export function forge(fleet: Fleet, { node, key: draw }: Step): void {
  const { instances, forger, history, world } = fleet;
  const writes = history.of('wrote').filter((write) => isPrivate(write) && write.value !== null);
  const write = draw % 4 !== 0 ? writes.at(-1) : nth(writes, draw);
  const owner = instances.find(({ service }) => service.caller.life === write?.life);
  const victim = nth(
    instances.filter((instance) => instance !== owner),
    node,
  );
  if (forger === null || write === undefined || owner === undefined || victim === undefined) return;
  const { network, table, key } = write;
  const entry = owner.service
    .site(network)
    ?.network.table(table, utf8())
    .get(key, { detail: true });
  if (entry === undefined) return;
  if (!sendForged(forger, victim.node.name, { network, table, key }, entry)) return;
  history.add({ kind: 'forged', network, table, key, time: entry.time, life: '', atMs: world.now });
  fleet.count('forged tombstones');
  world.note(`forged for ${victim.node.name}: ${key} of ${entry.owner} is deleted`);
}

/** @returns whether the tombstone was sent */
function sendForged(
  forger: Memberlist,
  to: string,
  address: EntryAddress,
  entry: { readonly owner: string; readonly time: number; readonly value: string },
): boolean {
  const { owner, time } = entry;
  const value = new TextEncoder().encode(entry.value);
  const about = { ...address, owner, time, value, residualReapSeconds: 1800 };
  const message = wrapGossip(
    GOSSIP_TYPE.tableEvent,
    encodeTableEvent({ kind: 'delete', ...about }),
  );
  const isMember = forger.members().some(({ name }) => name === to);
  if (!isMember || message.length > forger.packetRoomBytes()) return false;
  forger.sendBestEffort(to, message);
  return true;
}

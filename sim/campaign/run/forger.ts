import { encodeTableEvent, GOSSIP_TYPE, wrapGossip } from '../../../src/codec/index.ts';
import { Memberlist } from '../../../src/memberlist/index.ts';
import type { EntryAddress } from '../../../src/networkdb/index.ts';
import type { SimProcess } from '../../../src/simulator/index.ts';
import type { Fleet } from './fleet.ts';

/**
 * A member without tables that imitates Docker 23 and older. When a node left a network, those versions sent tombstones
 * with the live entry's owner and time. Such a tombstone must never win over the live entry.
 */

const NAME = 'old-peer';

/** Starts the old peer and sets `fleet.forger` once it has joined. */
export function startForger(fleet: Fleet): void {
  const { world, vessels, keys } = fleet;
  const { wire, profile, label } = fleet.settings;
  const encryption = keys.length > 0 ? { encryption: { keys } } : {};
  const seeds = vessels.slice(0, 1).map(({ node }) => node.host);
  const main = async ({ host, runtime }: SimProcess): Promise<void> => {
    const own = { nodeName: NAME, bindAddress: host, runtime };
    const member = await Memberlist.create({ wire, profile, label, ...encryption, ...own });
    await member.join(seeds);
    fleet.forger = member;
  };
  world.start(NAME, main, { host: fleet.nextHost() });
}

/** Sends a member a tombstone of an entry that its owner still publishes. @returns whether it was sent */
export function sendForged(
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

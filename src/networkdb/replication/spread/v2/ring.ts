import type { DirectPacket } from '../../../../codec/index.ts';
import { encodeDirectPacket, NO_BYTES } from '../../../../codec/index.ts';
import type { Uses } from '../../../replica/context.ts';
import type { Audience } from '../audience.ts';
import { endsOf } from '../audience.ts';

/*
 * A member of 2.0 spreads its writes in two ways, and counts on this node in both. In a large network it gossips them
 * along a ring, in which each member must pass a write on to both of its neighbours. In a small one it sends each member
 * a direct packet, which must be acknowledged, or passed on to a member that the writer cannot reach.
 */

const known = new WeakMap<Audience, readonly string[]>();

/** This node's neighbours in the ring of 2.0, which is ordered by zone and then by name. Beside Go, by name alone. */
export function ringNeighbours(audience: Audience, localName: string): readonly string[] {
  return known.getOrInsertComputed(audience, ({ allCurrent, ownZone, peers, zones }) => {
    const byZone = [...zones.keys()].sort().flatMap((zone) => {
      const names = zones.get(zone) ?? [];
      return zone === ownZone ? [...names, localName].sort() : names;
    });
    const at = byZone.indexOf(localName);
    const ring = allCurrent ? [...byZone.slice(at + 1), ...byZone.slice(0, at)] : peers;
    return endsOf(ring);
  });
}

/** Acknowledges a direct packet, or passes it on. @returns the writes in it that are for this node */
export function receiveDirectPacket(
  { localName, membership: { sender }, nodes }: Uses<'localName' | 'membership' | 'nodes'>,
  packet: DirectPacket,
): Uint8Array {
  const post = (member: string, sent: DirectPacket): void => {
    if (member === localName || !nodes.isActive(member)) return;
    const message = encodeDirectPacket(sent);
    if (message.length <= sender.packetRoomBytes) sender.sendToMembers([member], message);
  };
  const { from, number, to, via } = packet;
  if (to !== '') {
    post(to, { ...packet, to: '', via: localName });
    return NO_BYTES;
  }
  const ack = { from: localName, via: '', number: 0, acknowledged: [number], writes: NO_BYTES };
  if (number !== 0 && via === '') post(from, { ...ack, to: '' });
  else if (number !== 0) post(via, { ...ack, to: from });
  return packet.writes;
}

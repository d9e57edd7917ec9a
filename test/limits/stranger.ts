import type { PacketMessage } from '../../src/codec/index.ts';
import { MESSAGE_TYPE } from '../../src/codec/index.ts';
import type { RawPeerOptions } from '../../testkit/peers/raw-peer.ts';
import { RawPeer } from '../../testkit/peers/raw-peer.ts';
import type { Member, Scene } from './scene.ts';

/** A simulated process that is no member, and sends whatever a walk needs. */
export function strangerIn({ world }: Scene, more: Partial<RawPeerOptions> = {}): Promise<RawPeer> {
  const cluster = { network: world.network, settle: <T>(work: Promise<T>) => work };
  return RawPeer.start(cluster, { host: '10.9.0.1', ...more });
}

/** Sends a message of the tables in a packet. */
export function sendToTables(stranger: RawPeer, { node }: Member, message: Uint8Array): void {
  stranger.sendMessage(node, Uint8Array.of(MESSAGE_TYPE.user, ...message));
}

/**
 * Announces members that do not exist. They cost far less than real ones.
 *
 * @returns a function that reports them all as failed, and waits until those members have dropped them
 */
export async function phantoms(
  { world }: Scene,
  stranger: RawPeer,
  to: readonly Member[],
  count: number,
): Promise<() => Promise<void>> {
  const sendAll = async (claim: (node: string, at: number) => PacketMessage): Promise<void> => {
    for (let at = 0; at < count; at += 1) {
      for (const { node } of to) stranger.send(node, claim(`phantom-${at}`, at));
      if (at % 100 === 99) await world.sleep(1);
    }
    await world.sleep(10);
  };
  await sendAll((node, at) =>
    stranger.alive({ node, address: Uint8Array.of(10, 99, at >> 8, at & 255) }),
  );
  return async () => {
    await sendAll((node) => ({ type: 'dead', incarnation: 1, node, from: stranger.name }));
    const listsOne = ({ node }: Member): boolean =>
      node.db.members().some(({ name }) => name.startsWith('phantom'));
    while (to.some(listsOne)) await world.sleep(1_000);
  };
}

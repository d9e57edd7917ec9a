import {
  asKeyspace,
  decodeGossip,
  decodeStraightPacket,
  encodeTableEventMessage,
  GOSSIP_TYPE,
} from '../../../../../src/codec/index.ts';
import { GoBridge } from '../../../../../src/networkdb/go/index.ts';
import type { TablesOptions } from '../../../../../src/networkdb/index.ts';
import type { Write } from '../../../../../src/networkdb/replica/write.ts';
import type { FreshList } from '../../../../../src/networkdb/replication/spread/gossip/broadcasts.ts';
import { GossipSender } from '../../../../../src/networkdb/replication/spread/gossip/gossip.ts';
import { StraightPackets } from '../../../../../src/networkdb/replication/spread/straight/straight.ts';
import { compoundParts, decodeTableEvent } from '../../../../../testkit/peers/messages.ts';
import { PLAIN } from '../../../../../testkit/plain-write.ts';
import type { Sent } from '../../bare-node.ts';
import { BareNode } from '../../bare-node.ts';

/** How a test's write differs from the usual one. */
export interface WriteOptions {
  /** The size of the whole event. */
  readonly bytes?: number;
  readonly time?: number;
  readonly network?: string;
}

/** A node with only the packet transport. Its peers answer nothing unless the test does so for them. */
export class BareGossip extends BareNode {
  readonly gossip: GossipSender;
  readonly straight: StraightPackets;
  /** Takes the writes of a backlog. While it is null, they stay in packets. */
  onBacklog: ((write: Write) => void) | null = null;

  constructor(options: Partial<TablesOptions> = {}, isStarted = true) {
    super(options);
    this.straight = new StraightPackets(this.state, this.audiences, () => undefined);
    this.gossip = new GossipSender(
      this.state,
      this.audiences,
      this.straight,
      () => this.onBacklog,
      new GoBridge(this.state, {} as never),
    );
    if (isStarted) this.gossip.start();
  }

  write(key: string, { bytes = 200, time = 1, network = 'prod' }: WriteOptions = {}): Write {
    const location = { keyspace: asKeyspace(network), table: 't', key };
    const event = {
      ...PLAIN,
      ...location,
      kind: 'create',
      time,
      owner: 'self',
      residualReapSeconds: 0,
    } as const;
    const withValue = (length: number): Uint8Array =>
      encodeTableEventMessage({ ...event, value: new Uint8Array(length) }).slice();
    const overheadBytes = withValue(bytes).length - bytes;
    return { ...location, message: withValue(bytes - overheadBytes), at: this.clock.now() };
  }

  /** Queues writes of which each needs its own packet. */
  fill(list: FreshList, count: number): void {
    for (let at = 0; at < count; at += 1)
      this.gossip.add(list, this.write(`k${at}`, { bytes: 1_000 }));
  }
}

/** A started gossip sender with default options, whose peers are of this release. */
export function among(...peers: string[]): BareGossip {
  const node = new BareGossip();
  node.add(peers);
  return node;
}

export const isStraight = ({ message }: Sent): boolean =>
  decodeGossip(message).type === GOSSIP_TYPE.straight;

/** The writes in a packet of any kind, each as `key@time`. */
export function writesIn({ message }: Pick<Sent, 'message'>): string[] {
  if (message.length === 0) return [];
  const { type, data } = decodeGossip(message);
  if (type === GOSSIP_TYPE.straight)
    return writesIn({ message: decodeStraightPacket(data).writes });
  if (type === GOSSIP_TYPE.compound)
    return [...compoundParts(data)].flatMap((part) => writesIn({ message: part }));
  const { key, time } = decodeTableEvent(data);
  return [`${key}@${time}`];
}

/** The different writes in some packets. */
export const distinctWrites = (sent: readonly Sent[]): string[] =>
  [...new Set(sent.flatMap(writesIn))].sort();

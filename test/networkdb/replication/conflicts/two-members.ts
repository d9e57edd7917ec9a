import { asKeyspace, GOSSIP_TYPE, wrapGossip } from '../../../../src/codec/index.ts';
import type { EntryLocation } from '../../../../src/networkdb/index.ts';
import type { FakeClusterOptions, FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { encode, FakeCluster } from '../../../../testkit/peers/fake-membership.ts';
import type { TableEvent } from '../../../../testkit/peers/messages.ts';
import { encodeTableEvent } from '../../../../testkit/peers/messages.ts';

export const at = (key: string): EntryLocation => ({
  keyspace: asKeyspace('prod'),
  table: 't',
  key,
});

export const count = (node: FakeNode, name: string): number =>
  node.engine.stats().counters[name] ?? 0;

/** The members `self` and `peer` on the network `prod`. No periodic repair runs. */
export function twoMembers(options: FakeClusterOptions = {}): {
  cluster: FakeCluster;
  self: FakeNode;
  peer: FakeNode;
} {
  const cluster = new FakeCluster({
    ...options,
    tables: { bulkSyncIntervalMs: false, ...options.tables },
  });
  const [self, peer] = cluster.startOn('prod', ['self', 'peer']);
  return { cluster, self: self!, peer: peer! };
}

/** Gives a node a packet with a write. By default, that is one of its own name to the key `k`. */
export function receiveWrite(node: FakeNode, event: Partial<TableEvent>): void {
  const location = { network: 'prod', table: 't', key: 'k' };
  const version = { time: 50, owner: node.localName, value: encode('v'), residualReapSeconds: 0 };
  const bytes = encodeTableEvent({ kind: 'create', ...location, ...version, ...event });
  node.engine.events.onUserMessage(wrapGossip(GOSSIP_TYPE.tableEvent, bytes));
}

// One node, and the messages that tests give it. Its peers exist only as names.
import type { NetworkEvent, NodeEvent } from '../../../../src/codec/index.ts';
import {
  encodeBulkSync,
  encodeCompoundMessage,
  encodeNetworkEvent,
  encodeNodeEvent,
  GOSSIP_TYPE,
  NO_BYTES,
  wrapGossip,
} from '../../../../src/codec/index.ts';
import type { TablesOptions } from '../../../../src/networkdb/index.ts';
import { encodeCapabilities } from '../../../../src/networkdb/index.ts';
import { LOCAL_FEATURES } from '../../../../src/networkdb/replica/peers/kinds.ts';
import { DEFAULT_TABLES_OPTIONS } from '../../../../testkit/default-options.ts';
import type { FakeClusterOptions, FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { encode, FakeCluster } from '../../../../testkit/peers/fake-membership.ts';
import type { TableEvent } from '../../../../testkit/peers/messages.ts';
import { encodeTableEvent } from '../../../../testkit/peers/messages.ts';

export const networkEvent = (event: NetworkEvent): Uint8Array =>
  wrapGossip(GOSSIP_TYPE.networkEvent, encodeNetworkEvent(event));
export const nodeEvent = (event: NodeEvent): Uint8Array =>
  wrapGossip(GOSSIP_TYPE.nodeEvent, encodeNodeEvent(event));
export const tableEvent = (event: Partial<TableEvent>): Uint8Array =>
  wrapGossip(
    GOSSIP_TYPE.tableEvent,
    encodeTableEvent({
      kind: 'create',
      time: 1,
      owner: 'peer',
      network: 'prod',
      table: 't',
      key: 'k',
      value: encode('v'),
      residualReapSeconds: event.kind === 'delete' ? 1_800 : 0,
      ...event,
    }),
  );
export const bulk = (parts: Uint8Array[], time = 1, isRequest = false): Uint8Array =>
  wrapGossip(
    GOSSIP_TYPE.bulkSync,
    encodeBulkSync({
      time,
      isRequest,
      node: 'peer',
      networks: ['prod'],
      payload: encodeCompoundMessage(parts),
    }),
  );

export const receive = (node: FakeNode, bytes: Uint8Array): void =>
  node.engine.events.onUserMessage(bytes);

export interface Bench {
  readonly cluster: FakeCluster;
  readonly self: FakeNode;
  readonly sent: { to: string; bytes: Uint8Array }[];
}

/**
 * A node on network `prod`, synced, with an active peer that is attached there at time 5.
 */
export function bench(options: FakeClusterOptions = {}): Bench {
  const tables = { bulkSyncIntervalMs: false, ...options.tables } as const;
  const cluster = new FakeCluster({ ...options, tables });
  const sent: { to: string; bytes: Uint8Array }[] = [];
  const self = cluster.start('self');
  cluster.packet = (_from, to, bytes) => {
    sent.push({ to, bytes: bytes.slice() });
  };
  cluster.stream = (_from, to, bytes, done) => {
    sent.push({ to: typeof to === 'string' ? to : to.host, bytes: bytes.slice() });
    cluster.clock.schedule(1, () => {
      done(null);
    });
  };
  self.engine.joinNetwork('prod');
  cluster.clock.runFor(1);
  joined(self, 'peer', 2, options.features);
  joined(self, 'other', 3, options.features);
  receive(self, networkEvent({ kind: 'join', time: 5, node: 'peer', network: 'prod' }));
  return { cluster, self, sent };
}

export function joined(
  self: FakeNode,
  name: string,
  host: number,
  features: number | 'go' = LOCAL_FEATURES,
): void {
  self.engine.events.nodeJoined({
    name,
    address: { host: `10.1.0.${host}`, port: 7946 },
    metadata: features === 'go' ? NO_BYTES : encodeCapabilities(features, NO_BYTES),
    hasLeft: false,
  });
}

export const gone = (self: FakeNode, name: string, hasLeft = false): void => {
  self.engine.events.nodeGone({
    name,
    address: { host: '10.1.0.2', port: 7946 },
    metadata: new Uint8Array(0),
    hasLeft,
  });
};

export const dropped = (self: FakeNode, reason: string): number =>
  self.engine.stats().counters[`tables.dropped.${reason}`] ?? 0;

export const warningCodes = (self: FakeNode): string[] => self.warnings.map(({ code }) => code);

export function withLimits(limits: Partial<TablesOptions['limits']>): Partial<TablesOptions> {
  return { limits: { ...DEFAULT_TABLES_OPTIONS.limits, ...limits } };
}

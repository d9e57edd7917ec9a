import {
  encodeBulkSync,
  encodeCompoundMessage,
  GOSSIP_TYPE,
  wrapGossip,
} from '../../src/codec/index.ts';
import type { Table } from '../../src/networkdb/index.ts';
import { Network } from '../../src/networkdb/index.ts';
import type { Address } from '../../src/runtime/index.ts';
import { FakeCluster } from '../../testkit/peers/fake-membership.ts';
import type { FakeNode } from '../../testkit/peers/fake-membership.ts';
import { encodeTableEvent } from '../../testkit/peers/messages.ts';
import { eventOf, NETWORK, nodeName, TABLE } from '../framework/workload.ts';

/** Two nodes on one network without sockets, to measure only the table layer. */

/** A cluster of two, and its first node. */
export interface Pair {
  readonly cluster: FakeCluster;
  readonly node: FakeNode;
  readonly other: FakeNode;
}

export function pairOnNetwork(): Pair {
  const cluster = new FakeCluster();
  const [node, other] = cluster.startOn(NETWORK, [nodeName(1), nodeName(2)]);
  if (node === undefined || other === undefined) throw new Error('expected two nodes');
  return { cluster, node, other };
}

/** Hands a received message to a node. */
export function receive(node: FakeNode, message: Uint8Array, from?: Address): void {
  node.engine.events.onUserMessage(message, from);
}

/** Opens an empty table on a network of two nodes. */
export function openTable(): Table<Uint8Array> {
  const { cluster, node, other } = pairOnNetwork();
  // Only joining gives a handle, so this needs a second network.
  const name = NETWORK.toUpperCase();
  other.engine.joinNetwork(name);
  const network = new Network(node.engine, name);
  cluster.clock.runFor(2_000);
  return network.table(TABLE);
}

/** Maps the numbers below `size` to themselves, in scattered order. */
export const scattered = (at: number, size: number): number => (at * 7919) % size;

/** A node's events, `perMessage` to a message. */
export function* packedEvents(
  owner: string,
  size: number,
  perMessage: number,
): Generator<Uint8Array, void> {
  let parts: Uint8Array[] = [];
  for (let at = 0; at < size; at += 1) {
    parts.push(wrapGossip(GOSSIP_TYPE.tableEvent, encodeTableEvent(eventOf(at, owner))));
    if (parts.length < perMessage && at < size - 1) continue;
    yield encodeCompoundMessage(parts);
    parts = [];
  }
}

/** A bulk sync from a node. @param isRequest - whether it wants an answer */
export function bulkSyncOf(node: string, payload: Uint8Array, isRequest = false): Uint8Array {
  const message = { time: 1_000_000, isRequest, node, networks: [NETWORK], payload };
  return wrapGossip(GOSSIP_TYPE.bulkSync, encodeBulkSync(message));
}

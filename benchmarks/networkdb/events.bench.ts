import { asKeyspace } from '../../src/codec/index.ts';
import type { FakeNode } from '../../testkit/peers/fake-membership.ts';
import type { AnyBench, Figures } from '../framework/bench.ts';
import { benchOf, check, checkSame } from '../framework/bench.ts';
import { cpuMs } from '../framework/timing.ts';
import { keyOf, NETWORK, nodeName, TABLE, valueOf } from '../framework/workload.ts';
import { bulkSyncOf, packedEvents, pairOnNetwork, receive } from './engine.ts';

/**
 * CPU time to apply `size` events from another node, received by bulk sync or by gossip. Gossiped events are also
 * queued for relay.
 */

const PER_PACKET = 5;
/** Untimed entries that warm up the JIT. */
const WARM_UP = 5_000;
const SLICES_MS = 60_000;

const intake = { take: receive };

const sizeOf = (node: FakeNode): number => node.engine.stats().networks[NETWORK]?.entries ?? 0;

function checkEntries(node: FakeNode, size: number): void {
  check(sizeOf(node) === size, 'number of entries');
  const last = node.get({ keyspace: asKeyspace(NETWORK), table: TABLE, key: keyOf(size - 1) });
  checkSame(last?.value, valueOf(size - 1), 'last value');
}

type Take = typeof receive;

function takeBulk(take: Take, size: number): Figures {
  const { cluster, node, other } = pairOnNetwork();
  const [payload = new Uint8Array(0)] = packedEvents(other.localName, size, size);
  const message = bulkSyncOf(other.localName, payload);
  other.kill();
  const before = cpuMs();
  take(node, message);
  cluster.clock.runUntil(() => node.engine.stats().waitingBytes === 0, SLICES_MS);
  const ms = cpuMs() - before;
  checkEntries(node, size);
  return { ms };
}

function takeGossip(take: Take, size: number): Figures {
  const { node, other } = pairOnNetwork();
  const messages = [...packedEvents(nodeName(2), size, PER_PACKET)];
  const before = cpuMs();
  for (const message of messages) take(node, message, other.address);
  const ms = cpuMs() - before;
  checkEntries(node, size);
  check(node.engine.stats().queued.relay === size, 'every event is queued for relay');
  return { ms };
}

export const bulkEvents: AnyBench = benchOf({
  name: 'bulk-events',
  subject: intake,
  play({ take }, { size }) {
    takeBulk(take, Math.min(size, WARM_UP));
    return takeBulk(take, size);
  },
});

export const gossipEvents: AnyBench = benchOf({
  name: 'gossip-events',
  subject: intake,
  play({ take }, { size }) {
    takeGossip(take, Math.min(size, WARM_UP));
    return takeGossip(take, size);
  },
});

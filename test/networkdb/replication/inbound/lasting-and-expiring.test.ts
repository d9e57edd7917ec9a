// What one node does with received writes to lasting and expiring tables.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  decodeBulkSync,
  decodeComparison,
  decodeGossip,
  encodeBulkSync,
  encodeCompoundMessage,
  GOSSIP_TYPE,
  wrapGossip,
} from '../../../../src/codec/index.ts';
import { withDeadline } from '../../../../src/networkdb/store/deadlines.ts';
import { keyspaceOf } from '../../../../src/networkdb/store/keyspaces.ts';
import { encode, view } from '../../../../testkit/peers/fake-membership.ts';
import type { TableEvent } from '../../../../testkit/peers/messages.ts';
import { compoundParts, decodeTableEvent } from '../../../../testkit/peers/messages.ts';
import type { Bench } from './bench.ts';
import { bench, networkEvent, receive, tableEvent, warningCodes, withLimits } from './bench.ts';

const LASTING = keyspaceOf('prod', 'network');
const LASTING_EXPIRING = keyspaceOf('prod', 'network', true);
const OWNED_EXPIRING = keyspaceOf('prod', 'owner', true);
const DATE = 1_800_000_000_000;
/** The default of `reapEntryMs`. */
const RETENTION_MS = 1_800_000;

/** The node has room for one tombstone. */
function start(): Bench {
  return bench({
    tables: withLimits({ maxTombstones: 1 }),
    dateOf: () => DATE,
  });
}

const lasting = (event: Partial<TableEvent>): Uint8Array =>
  tableEvent({ network: LASTING, residualReapSeconds: 0, ...event });

const endingIn = (ms: number): Uint8Array => withDeadline(encode('v'), DATE + ms);

/** The bodies of the messages of one type that the node has sent. */
const bodiesOf = ({ sent }: Bench, type: number): Uint8Array[] =>
  sent.map(({ bytes }) => decodeGossip(bytes)).flatMap((it) => (it.type === type ? [it.data] : []));

/** Lets a tick pass. @returns whether the node has asked a peer for its version vectors */
function asksForMemory(node: Bench): boolean {
  node.cluster.clock.runFor(6_000);
  return bodiesOf(node, GOSSIP_TYPE.comparison).some(
    (it) => decodeComparison(it).wantsMemory === true,
  );
}

test('a deleted entry does not return after its tombstone is evicted, in whichever order the two arrived', () => {
  const write = lasting({ time: 10, serial: 7 });
  const deletion = lasting({ kind: 'delete', time: 11 });
  for (const events of [
    [write, deletion],
    [deletion, write],
  ]) {
    const { self } = start();
    for (const event of events) receive(self, event);
    receive(self, lasting({ kind: 'delete', key: 'evicts', time: 20 }));
    assert.equal(self.engine.state.store.get(LASTING, 't', 'k'), undefined);
    receive(self, write);
    assert.deepEqual(view(self, LASTING), {});
    self.kill();
  }
});

test('an entry whose delete found no room is reported as possibly returned', () => {
  const { self } = start();
  receive(self, lasting({ kind: 'delete', key: 'fills', time: 20 }));
  receive(self, lasting({ kind: 'delete', time: 11 }));
  receive(self, lasting({ time: 10, serial: 7 }));
  assert.deepEqual(warningCodes(self), ['WARN_ENTRY_RETURNED']);
  self.kill();
});

test('a node that has missed a lasting write asks a peer for its version vectors', () => {
  const node = start();
  node.self.engine.state.versionVectors.see({ keyspace: LASTING, table: 't' }, 6);
  receive(node.self, lasting({ time: 10, serial: 7 }));
  assert.ok(!asksForMemory(node));
  receive(node.self, lasting({ time: 12, serial: 9 }));
  assert.ok(asksForMemory(node));
  node.self.kill();
});

test('a node that hears of a delete, but never held the entry, asks a peer which write was deleted', () => {
  const node = start();
  receive(node.self, lasting({ time: 10 }));
  receive(node.self, lasting({ kind: 'delete', time: 11 }));
  assert.ok(!asksForMemory(node));
  node.self.kill();
  const other = start();
  receive(other.self, lasting({ kind: 'delete', time: 11 }));
  assert.ok(asksForMemory(other));
  other.self.kill();
});

test('a blind write is reported whether it arrives before or after the value that it replaces', () => {
  const setting = lasting({ time: 10, value: encode('setting') });
  const blind = lasting({ time: 20, owner: 'other', seenBefore: 1, value: encode('default') });
  for (const events of [
    [setting, blind],
    [blind, setting],
  ]) {
    const { self } = start();
    for (const event of events) receive(self, event);
    assert.deepEqual(view(self, LASTING), { k: 'default' });
    assert.deepEqual(warningCodes(self), ['WARN_BLIND_OVERWRITE']);
    self.kill();
  }
});

test('a lasting write counts as accepted once, and is relayed for a while', () => {
  const { cluster, self } = start();
  receive(self, networkEvent({ kind: 'join', time: 6, node: 'other', network: 'prod' }));
  const arrivesFrom = (host: string): void =>
    self.engine.events.onUserMessage(lasting({ time: 10 }), { host, port: 7946 });
  arrivesFrom('10.1.0.2');
  cluster.clock.runFor(10);
  assert.equal(self.engine.stats().queued.relay, 1);
  arrivesFrom('10.1.0.3');
  cluster.clock.runFor(1_000);
  const { counters, queued } = self.engine.stats();
  assert.equal(queued.relay, 0);
  assert.equal(counters['tables.accepted'], 1);
  self.kill();
});

test('a write that expired longer ago than the retention is neither stored nor relayed', () => {
  for (const network of [OWNED_EXPIRING, LASTING_EXPIRING]) {
    const { self } = start();
    const held = (): number[] => [self.engine.stats().entries, self.engine.stats().queued.relay];
    receive(self, tableEvent({ network, value: endingIn(-RETENTION_MS) }));
    assert.deepEqual(held(), [0, 0]);
    receive(self, tableEvent({ network, value: endingIn(-1_000) }));
    assert.deepEqual(held(), [1, 1], 'one that has just expired leaves an expired stub');
    self.kill();
  }
});

test('an expired write whose stub is evicted at once is neither accepted nor relayed', () => {
  for (const network of [OWNED_EXPIRING, LASTING_EXPIRING]) {
    const { self } = start();
    receive(self, tableEvent({ network, key: 'fills', value: endingIn(-1_000) }));
    receive(self, tableEvent({ network, time: 2, value: endingIn(-5_000) }));
    const { counters, entries, queued } = self.engine.stats();
    assert.deepEqual([entries, queued.relay, counters['tables.accepted']], [1, 1, 1]);
    self.kill();
  }
});

test('a peer whose repair brings a replaced value is sent the expired stub that has left the checksums', () => {
  const node = start();
  const { cluster, self } = node;
  const network = LASTING_EXPIRING;
  receive(self, tableEvent({ network, time: 20, value: endingIn(20_000 - RETENTION_MS) }));
  cluster.clock.runFor(6_000);
  node.sent.length = 0;
  const payload = encodeCompoundMessage([
    tableEvent({ network, time: 10, value: endingIn(60_000) }),
  ]);
  const repair = { time: 30, isRequest: false, node: 'peer', networks: [], payload };
  receive(self, wrapGossip(GOSSIP_TYPE.bulkSync, encodeBulkSync(repair)));
  cluster.clock.runFor(10);
  const times = bodiesOf(node, GOSSIP_TYPE.bulkSync)
    .flatMap((body) => [...compoundParts(decodeGossip(decodeBulkSync(body).payload).data)])
    .map((part) => decodeTableEvent(decodeGossip(part).data).time);
  assert.deepEqual(times, [20]);
  self.kill();
});

test("an owner accepts and relays a peer's touch of its entry", () => {
  const { self } = start();
  const location = { keyspace: OWNED_EXPIRING, table: 't', key: 'k' };
  self.engine.writer.set(location, endingIn(10_000));
  const time = self.get(location)?.time ?? 0;
  receive(
    self,
    tableEvent({ network: OWNED_EXPIRING, owner: 'self', time, value: endingIn(60_000) }),
  );
  const { counters, queued } = self.engine.stats();
  assert.equal(counters['tables.accepted'], 1);
  assert.equal(queued.relay, 1);
  self.kill();
});

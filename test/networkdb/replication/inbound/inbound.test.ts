// The bounds on reading messages: nesting, waiting bytes, and the work of one turn of the event loop.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import {
  encodeCompoundMessage,
  encodeStraightPacket,
  STRAIGHT_KIND,
  GOSSIP_TYPE,
  wrapGossip,
} from '../../../../src/codec/index.ts';
import { view } from '../../../../testkit/peers/fake-membership.ts';
import { encodeNetworkPushPull } from '../../../../testkit/peers/messages.ts';
import { collectGarbage } from '../../../support/garbage.ts';
import { slow } from '../../../support/slow.ts';
import {
  bench,
  bulk,
  dropped,
  nodeEvent,
  receive,
  tableEvent,
  warningCodes,
  withLimits,
} from './bench.ts';

const straight = (writes: Uint8Array): Uint8Array =>
  encodeStraightPacket({ kind: STRAIGHT_KIND.writes, from: 'peer', writes });

test('a bulk sync or a straight packet inside another is dropped', () => {
  const wrappers = [straight, (message: Uint8Array): Uint8Array => bulk([message])];
  for (const outer of wrappers) {
    for (const inner of wrappers) {
      const { cluster, self } = bench();
      receive(self, outer(inner(tableEvent({ key: 'nested' }))));
      receive(self, outer(tableEvent({ key: 'plain' })));
      cluster.clock.runFor(1);
      assert.deepEqual(view(self), { plain: 'v' });
      assert.equal(dropped(self, 'depth'), 1);
      self.kill();
    }
  }
});

test('messages beyond maxWaitingBytes are dropped with a warning, and applied ones make room', () => {
  const { cluster, self } = bench({ tables: withLimits({ maxWaitingBytes: 10_000 }) });
  const arrives = (key: string): void =>
    receive(self, tableEvent({ key, value: new Uint8Array(6_000) }));
  arrives('first');
  arrives('too many');
  cluster.clock.runFor(1);
  arrives('later');
  cluster.clock.runFor(1);
  assert.deepEqual(Object.keys(view(self)), ['first', 'later']);
  assert.deepEqual(warningCodes(self), ['WARN_LIMIT']);
  self.kill();
});

test('a packet continues in a later turn after a leave, or after many malformed parts', () => {
  const malformed = wrapGossip(GOSSIP_TYPE.compound, new Uint8Array([0xff]));
  for (const parts of [
    [nodeEvent({ kind: 'leave', time: 9, node: 'other' })],
    Array.from({ length: 150 }, () => malformed),
  ]) {
    const { cluster, self } = bench();
    const packet = encodeCompoundMessage([...parts, tableEvent({})]);
    assert.ok(packet.length <= 2_048);
    receive(self, packet);
    assert.deepEqual(view(self), {});
    cluster.clock.runFor(1);
    assert.deepEqual(view(self), { k: 'v' });
    self.kill();
  }
});

test('the new events of a stream are relayed, although it ends with many known ones', () => {
  // Beside Go, every write is gossiped on.
  const { cluster, self } = bench({ features: 'go', tables: { batchMs: 0 } });
  receive(self, encodeCompoundMessage(Array.from({ length: 600 }, () => tableEvent({}))));
  cluster.clock.runFor(10);
  assert.equal(self.engine.stats().counters['tables.sent.events'], 1);
  self.kill();
});

test('a merge encodes the changed attachments, so that the next push/pull need not do it in one turn', () => {
  const { self } = bench();
  const networks = [{ network: 'prod', time: 8, node: 'other', isLeaving: false }];
  const body = encodeNetworkPushPull({ time: 50, node: 'other', networks });
  self.engine.events.mergeRemoteState(wrapGossip(GOSSIP_TYPE.pushPull, body));
  self.engine.state.attachments.encodedPeer('other', () => assert.fail('not encoded yet'));
  self.kill();
});

test('a stopped node drops its early events, and ignores further messages', () => {
  const { self } = bench();
  receive(self, tableEvent({ owner: 'other' }));
  self.kill();
  receive(self, tableEvent({}));
  assert.deepEqual(view(self), {});
  assert.equal(self.engine.early.size, 0);
  assert.equal(self.engine.early.mostOfOneNode(), 0);
});

const chunkFrom = (first: number): Uint8Array =>
  bulk(
    Array.from({ length: 300 }, (_, at) => tableEvent({ key: `k${first + at}`, time: first + at })),
  );

test('the chunks of a sync are applied one after the other', () => {
  const { cluster, self } = bench();
  const times: number[] = [];
  self.engine.state.store.watch({ stored: ({ time }) => times.push(time) });
  for (const first of [1, 301, 601]) receive(self, chunkFrom(first));
  cluster.clock.runFor(10);
  assert.deepEqual(
    times,
    Array.from({ length: 900 }, (_, at) => at + 1),
  );
});

slow('the last chunk of a sync is freed once it is applied', async () => {
  const { cluster, self } = bench();
  const arrives = (chunk: Uint8Array): WeakRef<object> => {
    receive(self, chunk);
    return new WeakRef(chunk.buffer);
  };
  const buffer = arrives(new Uint8Array(chunkFrom(1)));
  cluster.clock.runFor(10);
  await nextTurn();
  collectGarbage();
  assert.equal(buffer.deref(), undefined);
  assert.equal(Object.keys(view(self)).length, 300);
});

// What a member's straight packets can make this node send and keep.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { StraightPacket } from '../../../../../src/codec/index.ts';
import {
  asKeyspace,
  decodeGossip,
  deputyMark,
  encodeStraightPacket,
  NO_BYTES,
  STRAIGHT_KIND,
} from '../../../../../src/codec/index.ts';
import { EVERY_WRITER } from '../../../../../src/networkdb/replication/spread/straight/followers.ts';
import { MAX_RECENT_PACKETS } from '../../../../../src/networkdb/replication/spread/straight/recent-packets.ts';
import { atMost } from '../../../../support/costs.ts';
import type { BareGossip } from '../gossip/bare-gossip.ts';
import { among, distinctWrites } from '../gossip/bare-gossip.ts';

const { digest, follow, request } = STRAIGHT_KIND;
const PROD = asKeyspace('prod');

function receive(node: BareGossip, fields: Partial<StraightPacket>): void {
  const usual = { kind: 0, from: 'a', keyspace: PROD, ids: [], deputies: 0, writes: NO_BYTES };
  node.straight.receive(decodeGossip(encodeStraightPacket({ ...usual, ...fields })).data);
}

const receiveWrite = (node: BareGossip, id: number, deputies = 0): void =>
  receive(node, { ids: [id], deputies, writes: node.write(`k${id}`).message });

test('a packet is sent on request only to a holder of its keyspace, and only a few times', () => {
  const node = among('a', 'b');
  node.join('other');
  node.list('outsider');
  node.attach('outsider', 'other');
  receiveWrite(node, 1);
  for (const keyspace of [PROD, asKeyspace('other')])
    for (const from of ['outsider', 'stranger', 'self'])
      receive(node, { kind: request, from, keyspace, ids: [1] });
  assert.deepEqual(node.run(1_000), []);
  for (let at = 0; at < 100; at += 1) {
    receive(node, { kind: request, from: 'b', ids: [1, 1, 1] });
    node.clock.runFor(50);
  }
  const sent = node.run(5_000);
  assert.deepEqual(distinctWrites(sent), ['k1@1']);
  atMost(sent.length, 8 + 2 * 6, 'answers and digests');
});

test('any number of unknown ids draws a few requests, and then none', () => {
  const node = among('a', 'b');
  for (let first = 0; first < 100_000; first += 250)
    receive(node, { kind: digest, ids: Array.from({ length: 250 }, (_, at) => first + at) });
  atMost(node.run(1_000).length, 50, 'requests in a second');
  node.run(10_000);
  assert.equal(node.clock.pendingCount, 0);
});

test('nothing is asked or named for a network that this node is not on', () => {
  const node = among('a', 'b');
  const keyspace = asKeyspace('foreign');
  receive(node, { keyspace, ids: [1, 2], deputies: deputyMark('self') });
  receive(node, { kind: digest, keyspace, ids: [3] });
  assert.deepEqual(node.run(1_000), []);
});

test('a flood of packets for one deputy shares its digests, and only the newest are kept', () => {
  const node = among('a', 'b');
  const count = 5 * MAX_RECENT_PACKETS;
  for (let id = 1; id <= count; id += 1) receiveWrite(node, id, deputyMark('self'));
  atMost(node.run(2_000).length, 2 * 10, 'digests');
  receive(node, { kind: request, ids: [count - MAX_RECENT_PACKETS, count] });
  assert.deepEqual(distinctWrites(node.run(1)), [`k${count}@1`]);
});

test('only a few members are helped as deaf, and not for ever', () => {
  const names = Array.from({ length: 20 }, (_, at) => `m${at}`);
  const node = among(...names);
  const helped = (): readonly string[] => node.straight.followers.of(EVERY_WRITER) ?? [];
  for (const from of ['stranger', ...names]) receive(node, { kind: follow, from });
  assert.deepEqual(helped(), names.slice(0, 8));
  node.run(16_000);
  assert.deepEqual(helped(), []);
});

test("a writer's packets are passed on only to a few holders of their keyspace, and not for ever", () => {
  const names = Array.from({ length: 20 }, (_, at) => `m${at}`);
  const node = among('a', ...names);
  node.list('outsider');
  for (const from of ['stranger', 'outsider', ...names])
    receive(node, { kind: follow, from, writer: 'a' });
  for (const id of [1, 1]) receiveWrite(node, id);
  assert.deepEqual(
    node.run(61_000).map(({ to }) => to),
    names.slice(0, 7),
  );
  receiveWrite(node, 2);
  assert.deepEqual(node.run(1_000), []);
});

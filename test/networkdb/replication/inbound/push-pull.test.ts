import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { AttachmentEntry } from '../../../../src/codec/index.ts';
import {
  asKeyspace,
  decodeGossip,
  GOSSIP_TYPE,
  MAX_USER_STATE_BYTES,
  wrapGossip,
} from '../../../../src/codec/index.ts';
import { DEFAULT_TABLES_OPTIONS } from '../../../../testkit/default-options.ts';
import { DbCluster } from '../../../../testkit/cluster.ts';
import { encode, FakeCluster } from '../../../../testkit/peers/fake-membership.ts';
import type { FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import {
  decodeNetworkPushPull,
  encodeNetworkPushPull,
} from '../../../../testkit/peers/messages.ts';
import { fullOnly, slow } from '../../../support/slow.ts';

/*
 * In a large cluster, sending and merging attachments must not block the event loop or exceed the
 * size that peers accept.
 */

const NO_BYTES = new Uint8Array(0);

/** Registers `count` nodes that exist in name only. */
function introduceMany(node: FakeNode, count: number, nameLength = 0): string[] {
  return Array.from({ length: count }, (_, i) => {
    const name = `node ${i}`.padEnd(nameLength, '.');
    const address = { host: `10.9.${i >> 8}.${i & 255}`, port: 7946 };
    node.engine.events.nodeJoined({ name, address, metadata: NO_BYTES, hasLeft: false });
    return name;
  });
}

function stateOf(networks: readonly AttachmentEntry[]): Uint8Array {
  return wrapGossip(
    GOSSIP_TYPE.pushPull,
    encodeNetworkPushPull({ time: 9, node: 'node 0', networks }),
  );
}

function told(node: FakeNode): readonly AttachmentEntry[] {
  return decodeNetworkPushPull(decodeGossip(node.engine.events.localState(false)).data).networks;
}

slow('thousands of attachments are merged in slices, and a join waits for them', async () => {
  const cluster = new FakeCluster();
  const [self, seed] = cluster.startAll(['self', 'seed']);
  assert.ok(self !== undefined && seed !== undefined);
  seed.engine.joinNetwork('n3');
  seed.engine.writer.create({ keyspace: asKeyspace('n3'), table: 't', key: 'k' }, encode('v'));
  const names = [...introduceMany(self, 1_000), 'seed'];
  const entries = names.flatMap((node) =>
    ['n1', 'n2', 'n3'].map((network) => ({ network, time: 5, node, isLeaving: false })),
  );
  self.engine.events.mergeRemoteState(stateOf(entries));
  let isJoined = false;
  self.engine.joinNetwork('n3', {
    done: (reason) => {
      assert.equal(reason, null);
      isJoined = true;
    },
  });
  assert.ok(self.engine.peers('n3').length < 1_001);
  assert.ok(await cluster.until(() => self.engine.peers('n3').length === 1_002, 1_000));
  assert.ok(await cluster.until(() => isJoined, 1_000));
  assert.notEqual(self.get({ keyspace: asKeyspace('n3'), table: 't', key: 'k' }), undefined);
  const { slices, largestItems } = self.engine.stats().slices;
  assert.ok(slices >= 3_003 / 128 && largestItems <= 128, `${slices} of ${largestItems}`);
  assert.equal(told(self).length, 3_004);
});

test('the push/pull state reflects every attachment change', () => {
  const cluster = new FakeCluster();
  const self = cluster.start('self');
  introduceMany(self, 2);
  const entry = { network: 'prod', time: 5, node: 'node 1', isLeaving: false };
  self.engine.events.mergeRemoteState(stateOf([entry]));
  assert.deepEqual(told(self), [entry]);
  const later = { ...entry, time: 6, isLeaving: true };
  self.engine.events.mergeRemoteState(stateOf([later]));
  assert.deepEqual(told(self), [later]);
  const address = { host: '10.9.0.1', port: 7946 };
  const left = { name: 'node 1', address, metadata: NO_BYTES, hasLeft: true };
  self.engine.events.nodeGone(left);
  assert.deepEqual(told(self), []);
});

fullOnly('long names cannot make a push/pull larger than peers accept', () => {
  const cluster = new FakeCluster();
  const self = cluster.start('self');
  const names = introduceMany(self, 45, 250);
  for (const [i, node] of names.entries()) {
    const networks = Array.from({ length: 1_000 }, (_, j) => `${j}`.padEnd(250, 'x'));
    const entries = networks.map((network) => ({ network, time: 5 + i, node, isLeaving: false }));
    self.engine.events.mergeRemoteState(stateOf(entries));
    cluster.clock.runFor(100);
  }
  const state = self.engine.events.localState(false);
  assert.ok(state.length <= MAX_USER_STATE_BYTES, `${state.length} bytes`);
  assert.ok(state.length > MAX_USER_STATE_BYTES / 2);
  assert.ok(told(self).length >= 38_000);
  assert.equal(self.engine.stats().counters['tables.pushPull.truncated'], 2);
});

test('state above the buffer limit is dropped and counted, and does not delay a join', () => {
  const limits = { ...DEFAULT_TABLES_OPTIONS.limits, maxWaitingBytes: 4_096 };
  const cluster = new FakeCluster({ tables: { limits } });
  const self = cluster.start('self');
  const names = introduceMany(self, 300);
  const entries = names.map((node) => ({ network: 'prod', time: 5, node, isLeaving: false }));
  self.engine.events.mergeRemoteState(stateOf(entries));
  assert.equal(self.engine.stats().counters['tables.dropped.waiting'], 1);
  let isJoined = false;
  self.engine.joinNetwork('prod', { done: () => (isJoined = true) });
  assert.ok(isJoined);
});

test('truncated state is merged up to the cut, and does not block a join', () => {
  const cluster = new FakeCluster();
  const self = cluster.start('self');
  const names = introduceMany(self, 300);
  const entries = names.map((node) => ({ network: 'prod', time: 5, node, isLeaving: false }));
  const state = stateOf(entries);
  const { data } = decodeGossip(state);
  const cut = wrapGossip(GOSSIP_TYPE.pushPull, data.subarray(0, data.length - 40));
  self.engine.events.mergeRemoteState(cut);
  let isJoined = false;
  self.engine.joinNetwork('x', { done: () => (isJoined = true) });
  cluster.clock.runFor(10);
  assert.ok(isJoined);
  assert.equal(self.engine.stats().counters['tables.dropped.malformed'], 1);
  assert.ok(told(self).length > 290);
});

test('attachment checksums differ after a missed join or leave, and ignore failed nodes and old leaves', () => {
  const cluster = new FakeCluster();
  const [a, b, c] = cluster.startOn('prod', ['a', 'b', 'c']) as [FakeNode, FakeNode, FakeNode];
  const checksumOf = ({ engine }: FakeNode): string => engine.events.stateSum().join();
  for (const change of ['joinNetwork', 'leaveNetwork'] as const) {
    b.engine[change]('other');
    assert.notEqual(checksumOf(a), checksumOf(b));
    cluster.pushPull(a, b, false);
    assert.equal(checksumOf(a), checksumOf(b));
  }
  const withC = checksumOf(a);
  a.engine.events.nodeGone(c.asClusterNode());
  assert.notEqual(checksumOf(a), withC);
  a.engine.events.nodeJoined(c.asClusterNode());
  assert.equal(checksumOf(a), withC);
  cluster.crash(c);
  cluster.clock.runFor(3_000);
  const late = cluster.start('late');
  cluster.join(late);
  assert.equal(checksumOf(late), checksumOf(a));
});

slow('periodic push/pulls carry no attachments while members agree', async () => {
  const cluster = new DbCluster();
  const dbs = (await cluster.spawnJoinedDbs(3)).map(({ db }) => db);
  for (const db of dbs) await cluster.settle(db.joinNetwork('prod'));
  cluster.runFor(60_000);
  const repeats = () => dbs.map((db) => db.stats().tables.counters['tables.dropped.stale']);
  const before = repeats();
  cluster.runFor(120_000);
  assert.deepEqual(repeats(), before);
  await cluster.close();
});

// @shows saving-5
test('of many attachments, only those in buckets with different checksums are sent', () => {
  const cluster = new FakeCluster();
  const [a, b] = cluster.startAll(['a', 'b']) as [FakeNode, FakeNode];
  const entries = Array.from({ length: 200 }, (_, i) => {
    return { network: 'prod', time: 5, node: `peer${i}`, isLeaving: false };
  });
  const [ours, theirs] = [a.engine.events, b.engine.events];
  for (const [i, { node: name }] of entries.entries()) {
    const address = { host: `10.1.0.${i}`, port: 7946 };
    for (const events of [ours, theirs])
      events.nodeJoined({ name, address, metadata: a.metadata, hasLeft: false });
  }
  ours.mergeRemoteState(stateOf(entries));
  theirs.mergeRemoteState(stateOf(entries.slice(1)));
  cluster.clock.runFor(1);
  assert.notDeepEqual(ours.stateSum(), theirs.stateSum());
  const [whole, part] = [ours.localState(false), ours.differingState(theirs.stateSum())];
  assert.ok(part.length < whole.length / 8, `${part.length} of ${whole.length} bytes`);
  assert.deepEqual(ours.differingState(new Uint8Array(3)), whole);
  theirs.mergeRemoteState(part);
  assert.deepEqual(ours.stateSum(), theirs.stateSum());
});

test('a push/pull includes a network that a peer joined after the previous push/pull', () => {
  const cluster = new FakeCluster();
  const [self, peer] = cluster.startOn('first', ['self', 'peer']) as [FakeNode, FakeNode];
  const listed = (): string[] =>
    told(self)
      .map(({ network, node }) => `${node} ${network}`)
      .sort();
  assert.deepEqual(listed(), ['peer first', 'self first']);
  peer.engine.joinNetwork('second');
  cluster.clock.runFor(1_000);
  assert.deepEqual(listed(), ['peer first', 'peer second', 'self first']);
});

test('a push/pull that names an unknown node leaves no cached bytes for it', () => {
  const { engine } = new FakeCluster().start('self');
  engine.events.mergeRemoteState(
    stateOf([{ network: 'n', time: 5, node: 'ghost', isLeaving: true }]),
  );
  const fresh = new Uint8Array(0);
  assert.equal(
    engine.state.attachments.encodedPeer('ghost', () => fresh),
    fresh,
  );
});

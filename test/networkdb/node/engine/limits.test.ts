import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Keyspace } from '../../../../src/codec/index.ts';
import {
  asKeyspace,
  encodeCompoundMessage,
  encodeNetworkEvent,
  GOSSIP_TYPE,
  wrapGossip,
} from '../../../../src/codec/index.ts';
import type { TableLimits, TableStats } from '../../../../src/networkdb/index.ts';
import type { CountedLimit } from '../../../../src/networkdb/node/engine/stats.ts';
import { DEFAULT_TABLES_OPTIONS } from '../../../../testkit/default-options.ts';
import type { FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { encode, FakeCluster, view } from '../../../../testkit/peers/fake-membership.ts';
import { encodeTableEvent } from '../../../../testkit/peers/messages.ts';
import { slow } from '../../../support/slow.ts';

/* Table limits and the warnings they cause. */

const at = (key: string, network = 'prod'): { keyspace: Keyspace; table: string; key: string } => ({
  keyspace: asKeyspace(network),
  table: 't',
  key,
});

function clusterWith(limits: Partial<TableLimits>): FakeCluster {
  return new FakeCluster({
    tables: { limits: { ...DEFAULT_TABLES_OPTIONS.limits, ...limits } },
  });
}

/** Returns the sorted option names from a node's limit warnings. */
function warnedOf(node: FakeNode): string[] {
  const options = node.warnings.map(({ code, message, fields }) => {
    assert.equal(code, 'WARN_LIMIT');
    assert.ok(message.startsWith(`${String(fields['option'])}: the limit of `), message);
    return String(fields['option']);
  });
  return options.sort();
}

const uses = (node: FakeNode): TableStats['limits'] => node.engine.stats().limits;

slow('tombstones have their own limit and do not count as live entries', () => {
  const cluster = clusterWith({ maxEntries: 20, maxTombstones: 100 });
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  for (let i = 0; i < 300; i += 1) {
    a.engine.writer.create(at(`job${i}`), encode('running'));
    if (i >= 10) a.engine.writer.delete(at(`job${i - 10}`));
    cluster.clock.runFor(10);
    if (i === 50) assert.deepEqual([...warnedOf(a), ...warnedOf(b)], []);
  }
  cluster.clock.runFor(1_000);
  for (const node of [a, b]) {
    assert.equal(Object.keys(view(node)).length, 10);
    assert.deepEqual(uses(node).maxEntries, { used: 10, allowed: 20 });
    assert.deepEqual(uses(node).maxTombstones, { used: 100, allowed: 100 });
    // A comparison that meets the limit adds a second warning about it.
    const options = new Set(node.warnings.map(({ fields }) => fields['option']));
    assert.deepEqual([...options], ['limits.maxTombstones']);
  }
  // Members must not resend evicted tombstones to each other forever.
  cluster.clock.runFor(60_000);
  const sent = [a, b].map((node) => node.engine.stats().counters['tables.sent.events']);
  cluster.clock.runFor(120_000);
  assert.deepEqual(
    [a, b].map((node) => node.engine.stats().counters['tables.sent.events']),
    sent,
  );
  a.kill();
  b.kill();
});

test('at the tombstone limit, the one closest to expiry is evicted', () => {
  const cluster = clusterWith({ maxTombstones: 2 });
  const [a] = cluster.startOn('prod', ['a']);
  assert.ok(a);
  const isRemembered = (key: string): boolean => {
    const held = a.engine.stats().entries;
    a.engine.writer.create(at(key), encode('v'));
    const isNew = a.engine.stats().entries > held;
    a.engine.writer.delete(at(key));
    return !isNew;
  };
  for (const key of ['first', 'second', 'third']) {
    a.engine.writer.create(at(key), encode('v'));
    a.engine.writer.delete(at(key));
    cluster.clock.runFor(10_000);
  }
  assert.equal(isRemembered('third'), true);
  assert.equal(isRemembered('second'), true);
  assert.equal(isRemembered('first'), false);
  a.kill();
});

test('a delete applies even if its tombstone cannot be kept', () => {
  const cluster = clusterWith({ maxTombstones: 1 });
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  for (const key of ['x', 'y', 'z']) a.engine.writer.create(at(key), encode('v'));
  cluster.clock.runFor(100);
  for (const key of ['x', 'y', 'z']) a.engine.writer.delete(at(key));
  cluster.clock.runFor(100);
  assert.deepEqual(view(b), {});
  a.kill();
  b.kill();
});

test('peers reject entries above the limit, and both sides warn', () => {
  const cluster = clusterWith({ maxEntries: 5 });
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  for (let i = 0; i < 8; i += 1) a.engine.writer.create(at(`k${i}`), encode('v'));
  cluster.clock.runFor(100);
  assert.equal(a.tableSize('prod', 't'), 8);
  assert.equal(b.tableSize('prod', 't'), 5);
  assert.deepEqual([warnedOf(a), warnedOf(b)], [['limits.maxEntries'], ['limits.maxEntries']]);
  // A delete frees exactly one slot.
  a.engine.writer.delete(at('k0'));
  a.engine.writer.create(at('late'), encode('v'));
  cluster.clock.runFor(100);
  assert.equal(b.tableSize('prod', 't'), 5);
  a.kill();
  b.kill();
});

test('networks that a node has left do not count towards its limits', () => {
  const cluster = clusterWith({ maxNetworks: 4, maxNetworksPerNode: 3 });
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  for (let i = 0; i < 20; i += 1) {
    a.engine.joinNetwork(`room${i}`);
    cluster.clock.runFor(50);
    assert.ok(b.engine.state.attachments.populatedNetworks().includes(`room${i}`));
    a.engine.leaveNetwork(`room${i}`);
    cluster.clock.runFor(50);
  }
  assert.deepEqual([...warnedOf(a), ...warnedOf(b)], []);
  for (const name of ['x', 'y']) a.engine.joinNetwork(name);
  assert.throws(() => a.engine.joinNetwork('z'), { code: 'ERR_TABLES_FULL' });
  cluster.clock.runFor(1_000);
  assert.equal(b.engine.state.attachments.populatedNetworks().length, 3);
  assert.deepEqual([warnedOf(a), warnedOf(b)], [[], []]);
  assert.deepEqual(uses(b).maxNetworksPerNode, { used: 3, allowed: 3 });
  a.kill();
  b.kill();
});

slow('a node on two thousand networks at once is seen on all of them', () => {
  const cluster = new FakeCluster({ tables: { bulkSyncIntervalMs: false } });
  const [a, b] = cluster.startAll(['a', 'b']);
  assert.ok(a && b);
  for (let i = 0; i < 2_000; i += 1) a.engine.joinNetwork(`n${i}`);
  cluster.clock.runFor(60_000);
  assert.equal(b.engine.state.attachments.populatedNetworks().length, 2_000);
  assert.deepEqual([...warnedOf(a), ...warnedOf(b)], []);
  a.kill();
  b.kill();
});

/** A write from before its owner's join would be refused as late. */
const AFTER_JOINS = 10 ** 12;

/** Builds `count` create events from `owner`, one per message. */
const writes = (owner: string, count: number): Uint8Array[] =>
  Array.from({ length: count }, (_, i) =>
    wrapGossip(
      GOSSIP_TYPE.tableEvent,
      encodeTableEvent({
        ...{
          kind: 'create',
          time: AFTER_JOINS,
          owner,
          network: 'prod',
          table: 't',
          key: `${owner}${i}`,
        },
        ...{ value: encode('0123456789'), residualReapSeconds: 0 },
      }),
    ),
  );

const join = (node: string, network: string): Uint8Array =>
  wrapGossip(
    GOSSIP_TYPE.networkEvent,
    encodeNetworkEvent({ kind: 'join', time: 1, node, network }),
  );

/** How each limit is reached at `self`, which is on `prod` with `peer`. */
const WAYS: Readonly<
  Record<
    Exclude<keyof TableLimits, 'maxBytes' | 'maxKeptBytes' | 'maxBatchBytes'>,
    (self: FakeNode, cluster: FakeCluster) => void
  >
> = {
  maxEntries: (self) =>
    writes('peer', 3).forEach((event) => self.engine.events.onUserMessage(event)),
  maxTombstones: (self) => {
    for (const key of ['1', '2', '3']) {
      self.engine.writer.create(at(key), encode('v'));
      self.engine.writer.delete(at(key));
    }
  },
  maxNetworks: (self) => {
    for (const name of ['x', 'y']) self.engine.events.onUserMessage(join('peer', name));
  },
  maxNetworksPerNode: (self) => {
    for (const name of ['x', 'y']) self.engine.events.onUserMessage(join('peer', name));
  },
  maxNodes: (_self, cluster) => void cluster.startAll(['third']),
  maxValueBytes: (self) =>
    writes('peer', 1).forEach((event) => self.engine.events.onUserMessage(event)),
  maxQueuedEvents: (self) => {
    for (const key of ['1', '2', '3']) self.engine.writer.create(at(key), encode('v'));
  },
  maxEarlyEventsPerOwner: (self) =>
    writes('unknown', 3).forEach((event) => self.engine.events.onUserMessage(event)),
  maxEarlyEvents: (self) =>
    ['u', 'v', 'w']
      .flatMap((o) => writes(o, 1))
      .forEach((e) => self.engine.events.onUserMessage(e)),
  maxWaitingBytes: (self) =>
    self.engine.events.onUserMessage(encodeCompoundMessage(writes('peer', 100))),
  maxWaitingAnswers: (self, cluster) => {
    const late = ['p', 'q', 'r'].map((name) => cluster.start(name));
    for (const node of late) {
      node.engine.events.nodeJoined(self.asClusterNode());
      node.known.add('self');
      node.engine.events.onUserMessage(join('self', 'prod'));
      node.engine.joinNetwork('prod');
    }
    cluster.clock.runFor(200);
    for (const node of late) node.kill();
  },
};

for (const [name, reach] of Object.entries(WAYS)) {
  test(`reaching limits.${name} warns, and stats() shows the usage and the limit`, () => {
    const cluster = clusterWith({ [name]: 2 });
    const [self, peer] = cluster.startOn('prod', ['self', 'peer']);
    assert.ok(self && peer);
    assert.deepEqual(warnedOf(self), []);
    reach(self, cluster);
    assert.deepEqual(warnedOf(self), [`limits.${name}`]);
    if (name !== 'maxValueBytes') {
      const use = uses(self)[name as CountedLimit];
      assert.equal(use.allowed, 2);
      assert.ok(use.used <= 2, `${use.used}`);
    }
    self.kill();
    peer.kill();
  });
}

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Keyspace } from '../../../../src/codec/index.ts';
import {
  asKeyspace,
  decodeBulkSync,
  decodeGossip,
  encodeBulkSync,
  encodeCompoundMessage,
  encodeNetworkEvent,
  encodeTableEventMessage,
  GOSSIP_TYPE,
  wrapGossip,
} from '../../../../src/codec/index.ts';
import type { TablesOptions } from '../../../../src/networkdb/index.ts';
import { utf8 } from '../../../../src/networkdb/index.ts';
import { randomBelow, SeededRandom, StateError } from '../../../../src/runtime/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { DEFAULT_TABLES_OPTIONS } from '../../../../testkit/default-options.ts';
import type { FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { encode, FakeCluster } from '../../../../testkit/peers/fake-membership.ts';
import { encodeNetworkPushPull } from '../../../../testkit/peers/messages.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { seedsUpTo, slow, smallOr } from '../../../support/slow.ts';
import { joinAll } from '../../copies/readiness/replicas.ts';

/* The initial sync on joining a network: peer selection, completeness and chunking. */

const OFF = { bulkSyncIntervalMs: false } as const;
const EMPTY = encodeCompoundMessage([]);

const at = (key: string): { keyspace: Keyspace; table: string; key: string } => ({
  keyspace: asKeyspace('prod'),
  table: 't',
  key,
});

const entries = (node: FakeNode): number => node.engine.stats().networks['prod']?.entries ?? 0;

const killAll = (cluster: FakeCluster): void => {
  for (const node of cluster.nodes.values()) if (node.isUp) node.kill();
};

/** Records a node's bulk sync requests. @returns a function that gives the latest one's number, as an answer names it */
function watchRequests(node: FakeNode): () => readonly number[] {
  let numbers: readonly number[] = [];
  const send = node.sendStream.bind(node);
  node.sendStream = (to, bytes, done) => {
    const { type, data } = decodeGossip(bytes);
    if (type === GOSSIP_TYPE.bulkSync) numbers = decodeBulkSync(data).numbers ?? numbers;
    send(to, bytes, done);
  };
  return () => numbers;
}

/** Joins and runs until the join is done. */
async function joinWhole(cluster: FakeCluster, node: FakeNode): Promise<void> {
  let isDone = false;
  node.engine.joinNetwork('prod', {
    done: () => {
      isDone = true;
    },
  });
  assert.ok(await cluster.until(() => isDone, 120_000));
}

slow('a joiner receives entries that only their writer has', async () => {
  await simulate({ seed: 1, nodes: 5, config: { tables: OFF } }, async (world) => {
    const writers = [...world.nodes];
    const tables = (await joinAll(world)).map((network) => network.table('t', utf8()));
    const late = await world.spawn();
    await world.until(() => world.hasOneView());
    for (const [i, writer] of writers.entries())
      for (const other of writers.slice(0, i)) world.cut(writer, other);
    for (const [i, table] of tables.entries()) table.set(`k${i}`, 'v');
    await world.sleep(100);
    assert.ok(tables.every(({ size }) => size === 1));
    assert.equal((await late.db.joinNetwork('prod')).table('t', utf8()).size, 5);
  });
});

slow('a failed full sync is retried with another member', async () => {
  for (const failing of [0, 1, 2, 3]) {
    const cluster = new FakeCluster({ tables: OFF });
    const nodes = cluster.startOn('prod', ['a', 'b', 'c', 'd', 'far']);
    nodes[4]?.engine.writer.create(at('of the far'), encode('v'));
    cluster.clock.runFor(5_000);
    const late = cluster.start('late');
    cluster.join(late);
    const real = cluster.stream.bind(cluster);
    let refused = 0;
    cluster.stream = (from, to, bytes, done) => {
      const { type, data } = decodeGossip(bytes);
      const isWhole = type === GOSSIP_TYPE.bulkSync && decodeBulkSync(data).ownOnly !== true;
      const isRefused = to === 'far' || (isWhole && refused < failing);
      if (from !== late || !isRefused) {
        real(from, to, bytes, done);
        return;
      }
      if (to !== 'far') refused += 1;
      cluster.clock.schedule(1, () => {
        done(new StateError('ERR_DIAL_FAILED', 'nobody answers'));
      });
    };
    await joinWhole(cluster, late);
    assert.equal(refused, failing);
    assert.equal(entries(late), 1, `after ${failing} failures`);
    killAll(cluster);
  }
});

// @shows joins-4
test('a joiner receives every write of live members despite crashes and packet loss', async () => {
  for (const seed of seedsUpTo(8)) {
    const config = { tables: { bulkSyncTimeoutMs: 3_000 } };
    await simulate({ seed, nodes: 7, config }, async (world) => {
      const random = new SeededRandom(seed);
      const writers = [...world.nodes];
      const tables = (await joinAll(world)).map((network) => network.table('t', utf8()));
      const late = await world.spawn();
      late.db.on('warning', () => undefined);
      await world.until(() => world.hasOneView());
      world.setLinks({ lossRate: 0.3 });
      const writerOf = Array.from({ length: 100 }, () => randomBelow(random, writers.length));
      for (const [key, writer] of writerOf.entries()) tables[writer]!.set(`k${key}`, 'v');
      await world.sleep(randomBelow(random, 20));
      const victims = new Set([randomBelow(random, 7), randomBelow(random, 7)]);
      const missing = late.db.joinNetwork('prod').then((network) => {
        const copy = network.table('t', utf8());
        return writerOf.filter((writer, key) => !victims.has(writer) && !copy.has(`k${key}`));
      });
      await world.sleep(randomBelow(random, 6));
      for (const victim of victims) writers[victim]!.crash();
      assert.deepEqual(await missing, [], `seed ${seed}`);
    });
  }
});

test('each chunk of a reply restarts the sync timeout', async () => {
  const cluster = new FakeCluster({ tables: { ...OFF, bulkSyncTimeoutMs: 1_000 } });
  const self = cluster.start('self');
  let asked = 0;
  cluster.stream = (_from, _to, bytes, done) => {
    if (decodeGossip(bytes).type === GOSSIP_TYPE.bulkSync) asked += 1;
    cluster.clock.schedule(1, () => {
      done(null);
    });
  };
  const latest = watchRequests(self);
  const address = { host: '10.1.0.2', port: 7946 };
  self.engine.events.nodeJoined({ name: 'p', address, metadata: self.metadata, hasLeft: false });
  const event = { kind: 'join', time: 5, node: 'p', network: 'prod' } as const;
  self.engine.events.onUserMessage(wrapGossip(GOSSIP_TYPE.networkEvent, encodeNetworkEvent(event)));
  let isDone = false;
  self.engine.joinNetwork('prod', {
    done: () => {
      isDone = true;
    },
  });
  const send = (time: number): void => {
    const numbers = time > 0 ? latest() : [];
    const message = {
      time,
      numbers,
      isRequest: false,
      node: 'p',
      networks: ['prod'],
      payload: EMPTY,
    };
    self.engine.events.onUserMessage(wrapGossip(GOSSIP_TYPE.bulkSync, encodeBulkSync(message)));
  };
  for (let chunk = 0; chunk < 5; chunk += 1) {
    await cluster.sleep(900);
    send(0);
    await cluster.sleep(0);
    assert.equal(isDone, false);
  }
  await cluster.sleep(900);
  send(1_000);
  await cluster.sleep(0);
  assert.equal(isDone, true);
  assert.equal(asked, 1);
  assert.equal(self.engine.stats().counters['tables.sync.ok'], 1);
  killAll(cluster);
});

/** Starts a node with a pending sync request to `p`. The test supplies the reply through `answer`. */
function asking(tables: Partial<TablesOptions> = {}) {
  const cluster = new FakeCluster({ tables: { ...OFF, ...tables } });
  const [self, peer] = cluster.startOn('prod', ['self', 'p']);
  assert.ok(self && peer);
  self.engine.leaveNetwork('prod');
  cluster.stream = (_from, _to, _bytes, done) => {
    cluster.clock.schedule(1, () => {
      done(null);
    });
  };
  const latest = watchRequests(self);
  const ends: number[] = [];
  self.engine.joinNetwork('prod', { done: () => ends.push(entries(self)) });
  cluster.clock.runFor(10);
  const answer = (time: number, keys: readonly string[], numbers = time > 0 ? latest() : []) => {
    const base = {
      time: 500,
      owner: 'p',
      keyspace: asKeyspace('prod'),
      table: 't',
      residualReapSeconds: 0,
    };
    const parts = keys.map((key) =>
      encodeTableEventMessage({ ...PLAIN, ...base, kind: 'create', key, value: encode('v') }),
    );
    const payload = encodeCompoundMessage(parts);
    const message = { time, numbers, isRequest: false, node: 'p', networks: ['prod'], payload };
    self.engine.events.onUserMessage(wrapGossip(GOSSIP_TYPE.bulkSync, encodeBulkSync(message)));
  };
  return { cluster, self, ends, answer };
}

slow(
  'a join waits until all chunks are applied, even if the last one is the shortest',
  async () => {
    const { cluster, ends, answer } = asking();
    answer(
      0,
      Array.from({ length: 2_000 }, (_, i) => `k${i}`),
    );
    answer(1_000, ['last']);
    await cluster.sleep(10);
    assert.deepEqual(ends, [2_001]);
    killAll(cluster);
  },
);

test('only the answer that names a request ends it, however late its time', async () => {
  const { cluster, ends, answer } = asking();
  answer(1_000_000, ['a'], []);
  answer(2_000_000, ['b'], [7]);
  await cluster.sleep(10);
  assert.deepEqual(ends, []);
  answer(1, ['c']);
  await cluster.sleep(0);
  assert.deepEqual(ends, [3]);
  killAll(cluster);
});

test('a sync fails if one of its chunks exceeds the buffer limit', () => {
  const limits = { ...DEFAULT_TABLES_OPTIONS.limits, maxWaitingBytes: 4_096 };
  const { cluster, self, answer } = asking({ limits });
  const before = self.engine.stats().counters['tables.sync.ok'];
  answer(
    0,
    Array.from({ length: 2_000 }, (_, i) => `k${i}`),
  );
  answer(1_000, ['last']);
  cluster.clock.runFor(10);
  const { counters } = self.engine.stats();
  assert.deepEqual([counters['tables.sync.ok'], counters['tables.sync.failed']], [before, 1]);
  killAll(cluster);
});

test('a reply with endless chunks times out', async () => {
  const cluster = new FakeCluster({ tables: { ...OFF, bulkSyncTimeoutMs: 1_000 } });
  const [self, peer] = cluster.startAll(['self', 'p']);
  assert.ok(self && peer);
  peer.engine.joinNetwork('prod');
  cluster.clock.runFor(1_000);
  cluster.stream = (_from, _to, _bytes, done) => {
    cluster.clock.schedule(1, () => {
      done(null);
    });
  };
  let isDone = false;
  self.engine.joinNetwork('prod', {
    done: () => {
      isDone = true;
    },
  });
  const chunk = { time: 0, isRequest: false, node: 'p', networks: ['prod'], payload: EMPTY };
  const message = wrapGossip(GOSSIP_TYPE.bulkSync, encodeBulkSync(chunk));
  for (let i = 0; i < 38; i += 1) {
    await cluster.sleep(500);
    self.engine.events.onUserMessage(message);
  }
  assert.equal(isDone, false);
  await cluster.sleep(500);
  self.engine.events.onUserMessage(message);
  // Less than the per-chunk timeout.
  await cluster.sleep(600);
  assert.equal(isDone, true);
  assert.equal(self.engine.stats().counters['tables.sync.timedOut'], 1);
  killAll(cluster);
});

slow('a periodic sync skips a peer that is still receiving a reply', async () => {
  const cluster = new FakeCluster({ tables: { bulkSyncIntervalMs: 2_000 } });
  const [holder] = cluster.startOn('prod', ['holder']);
  assert.ok(holder);
  for (let i = 0; i < 3_000; i += 1)
    holder.engine.writer.create(at(`k${i}`), new Uint8Array(1_000));
  cluster.clock.runFor(1_000);
  const real = cluster.stream.bind(cluster);
  const asked: string[] = [];
  // On this slow link the reply outlasts the sync interval.
  cluster.stream = (from, to, bytes, done) => {
    const { type, data } = decodeGossip(bytes);
    if (type === GOSSIP_TYPE.bulkSync && decodeBulkSync(data).isRequest) asked.push(from.localName);
    cluster.clock.schedule(bytes.length / 300, () => {
      real(from, to, bytes, done);
    });
  };
  const late = cluster.start('late');
  cluster.join(late);
  const before = cluster.clock.now();
  await joinWhole(cluster, late);
  assert.ok(cluster.clock.now() - before > 4_000, 'two rounds were due');
  assert.deepEqual(asked, ['late']);
  killAll(cluster);
});

test('a peer that joins the network right after its empty reply is asked again without delay', async () => {
  const cluster = new FakeCluster({ tables: OFF });
  const [self, peer] = cluster.startAll(['self', 'p']);
  assert.ok(self && peer);
  cluster.clock.runFor(1_000);
  // The peer misses the questions by packet, and so is asked by stream.
  cluster.packet = () => undefined;
  const askedForOwn: boolean[] = [];
  cluster.stream = (from, _to, bytes, done) => {
    const { type, data } = decodeGossip(bytes);
    if (from === self && type === GOSSIP_TYPE.bulkSync) {
      askedForOwn.push(decodeBulkSync(data).ownOnly === true);
    }
    cluster.clock.schedule(1, () => {
      done(null);
    });
  };
  const latest = watchRequests(self);
  let isDone = false;
  self.engine.joinNetwork('prod', {
    done: () => {
      isDone = true;
    },
  });
  await cluster.sleep(200);
  assert.deepEqual([isDone, askedForOwn], [false, [true]]);
  const event = { kind: 'join', time: 500, node: 'p', network: 'prod' } as const;
  self.engine.events.onUserMessage(wrapGossip(GOSSIP_TYPE.networkEvent, encodeNetworkEvent(event)));
  const answer = { time: 1_000, isRequest: false, node: 'p', networks: ['prod'], payload: EMPTY };
  const inner = encodeBulkSync({ ...answer, ownOnly: true, numbers: latest() });
  self.engine.events.onUserMessage(wrapGossip(GOSSIP_TYPE.bulkSync, inner));
  await cluster.sleep(10);
  // The peer is now a known member, so it gets a full request.
  assert.deepEqual([isDone, askedForOwn], [false, [true, false]]);
  const all = { ...answer, time: 2_000, numbers: latest() };
  self.engine.events.onUserMessage(wrapGossip(GOSSIP_TYPE.bulkSync, encodeBulkSync(all)));
  await cluster.sleep(10);
  assert.equal(isDone, true);
  killAll(cluster);
});

// @shows saving-31
slow(
  'requests that arrive during an answer share the next one, because they may have missed its start',
  () => {
    const cluster = new FakeCluster({ tables: OFF });
    const [holder] = cluster.startOn('prod', ['holder']);
    assert.ok(holder);
    for (let i = 0; i < 2_000; i += 1)
      holder.engine.writer.create(at(`k${i}`), new Uint8Array(1_000));
    const asker = cluster.start('asker');
    cluster.join(asker);
    const ends: (readonly number[])[] = [];
    cluster.stream = (from, _to, bytes, done) => {
      const { type, data } = decodeGossip(bytes);
      const numbers = type === GOSSIP_TYPE.bulkSync ? decodeBulkSync(data).numbers : undefined;
      if (from === holder && numbers !== undefined) ends.push(numbers);
      cluster.clock.schedule(100, () => {
        done(null);
      });
    };
    const ask = (time: number): void => {
      const base = { time, isRequest: true, node: 'asker', networks: ['prod'], payload: EMPTY };
      const request = encodeBulkSync({ ...base, numbers: [time] });
      holder.engine.events.onUserMessage(wrapGossip(GOSSIP_TYPE.bulkSync, request));
    };
    ask(10_000);
    cluster.clock.runFor(150);
    assert.deepEqual(ends, [], 'the answer is on its way');
    ask(20_000);
    ask(30_000);
    cluster.clock.runFor(5_000);
    assert.deepEqual(ends, [[10_000], [20_000, 30_000]]);
    killAll(cluster);
  },
);

test('peers that appear while a lone node catches up are each asked once', () => {
  const cluster = new FakeCluster({ tables: { ...OFF, bulkSyncTimeoutMs: 60_000 } });
  const [self] = cluster.startOn('prod', ['self']);
  assert.ok(self);
  const asked: string[] = [];
  // No peer answers during this test.
  cluster.stream = (_from, to, bytes, done) => {
    if (decodeGossip(bytes).type === GOSSIP_TYPE.bulkSync) asked.push(to as string);
    cluster.clock.schedule(1, () => {
      done(null);
    });
  };
  const names = ['p', 'q', 'r', 's', 't', 'u'];
  for (const [i, name] of names.entries()) {
    const address = { host: `10.1.0.${i + 2}`, port: 7946 };
    self.engine.events.nodeJoined({ name, address, metadata: self.metadata, hasLeft: false });
    const event = { kind: 'join', time: 5, node: name, network: 'prod' } as const;
    self.engine.events.onUserMessage(
      wrapGossip(GOSSIP_TYPE.networkEvent, encodeNetworkEvent(event)),
    );
    cluster.clock.runFor(200);
  }
  assert.deepEqual(asked, names);
  killAll(cluster);
});

// @shows saving-31
slow('a lone node with many entries waits for the newcomer to request the sync', async () => {
  const count = 5_000;
  const cluster = new FakeCluster({ tables: OFF });
  const [holder] = cluster.startOn('prod', ['holder']);
  assert.ok(holder);
  for (let i = 0; i < count; i += 1) holder.engine.writer.create(at(`k${i}`), encode('v'));
  const real = cluster.stream.bind(cluster);
  const carried = { holder: 0, late: 0 };
  cluster.stream = (from, to, bytes, done) => {
    const { type, data } = decodeGossip(bytes);
    if (type === GOSSIP_TYPE.bulkSync) {
      const { payload } = decodeBulkSync(data);
      carried[from === holder ? 'holder' : 'late'] += payload.length;
    }
    // The newcomer's announcement arrives before its request.
    cluster.clock.schedule(120, () => {
      real(from, to, bytes, done);
    });
  };
  const late = cluster.start('late');
  cluster.join(late);
  await joinWhole(cluster, late);
  cluster.clock.runFor(5_000);
  assert.equal(entries(late), count);
  assert.equal(holder.engine.stats().counters['tables.sync.ok'] ?? 0, 0, 'it asked nobody');
  assert.ok(carried.late < 1_000, `${carried.late} bytes back`);
  assert.ok(carried.holder < count * 60, `${carried.holder} bytes for ${count} entries`);
  killAll(cluster);
});

// @shows bounds-3
test('large tables on either side are exchanged in slices', () => {
  const count = smallOr(5_000, 100_000);
  const cluster = new FakeCluster({ tables: OFF });
  const a = cluster.start('a');
  const b = cluster.start('b');
  for (const node of [a, b]) {
    node.engine.joinNetwork('prod');
    for (let i = 0; i < count; i += 1) {
      node.engine.writer.create(at(`${node.localName}${i}`), encode('v'));
    }
  }
  // Drop streamed gossip, since only bulk syncs matter here.
  const real = cluster.stream.bind(cluster);
  cluster.stream = (from, to, bytes, done) => {
    if (decodeGossip(bytes).type === GOSSIP_TYPE.bulkSync) real(from, to, bytes, done);
    else
      cluster.clock.schedule(1, () => {
        done(null);
      });
  };
  cluster.join(b);
  assert.ok(cluster.clock.runUntil(() => entries(a) + entries(b) === 4 * count, 20_000));
  for (const { engine } of [a, b]) {
    const { slices } = engine.stats();
    assert.ok(slices.largestItems <= 128, `${slices.largestItems} items`);
    assert.ok(slices.largestBytes <= 65_536 + 1_024, `${slices.largestBytes} bytes`);
    assert.ok(slices.items >= 2 * count);
    assert.ok(slices.slices >= (2 * count) / 128);
  }
  killAll(cluster);
});

slow('leaving with thousands of entries hides them immediately and deletes them in slices', () => {
  const count = smallOr(5_000, 100_000);
  const cluster = new FakeCluster({ tables: OFF });
  const [a] = cluster.startOn('prod', ['a']);
  assert.ok(a);
  for (let i = 0; i < count; i += 1) a.engine.writer.create(at(`k${i}`), encode('v'));
  a.engine.writer.delete(at('k7'));
  const before = a.engine.stats();
  a.engine.leaveNetwork('prod');
  assert.equal([...a.entries('prod', 't')].length, 0);
  assert.ok(a.engine.stats().tombstones <= 128);
  // Rejoin before the leave has finished. New writes must survive.
  a.engine.joinNetwork('prod');
  a.engine.writer.create(at(`k${count - 1}`), encode('again'));
  cluster.clock.runFor(100);
  const after = a.engine.stats();
  assert.equal(after.entries, count);
  assert.equal(after.tombstones, count - 1);
  assert.deepEqual(a.get(at(`k${count - 1}`))?.value, encode('again'));
  assert.equal(after.slices.largestItems, 128);
  assert.ok(after.slices.slices - before.slices.slices >= (count - 128) / 128);
  killAll(cluster);
});

slow('many push/pull attachments are merged in slices, and a join waits for them', async () => {
  const cluster = new FakeCluster({ tables: OFF });
  const self = cluster.start('self');
  const peers = Array.from({ length: 300 }, (_, i) => `peer${i}`);
  cluster.stream = (_from, _to, _bytes, done) => {
    cluster.clock.schedule(1, () => {
      done(new StateError('ERR_DIAL_FAILED', 'nobody answers'));
    });
  };
  for (const [i, name] of peers.entries()) {
    const address = { host: `10.1.${i >> 8}.${i & 255}`, port: 7946 };
    const metadata = new Uint8Array(0);
    self.engine.events.nodeJoined({ name, address, metadata, hasLeft: false });
  }
  const networks = peers.map((node) => ({ network: 'prod', time: 5, node, isLeaving: false }));
  const view = encodeNetworkPushPull({ time: 9, node: 'peer0', networks });
  self.engine.events.mergeRemoteState(wrapGossip(GOSSIP_TYPE.pushPull, view));
  assert.ok(self.engine.peers('prod').length <= 128);
  await joinWhole(cluster, self);
  assert.equal(self.engine.stats().counters['tables.sync.failed'], 300);
  assert.equal(self.engine.peers('prod').length, 301);
  killAll(cluster);
});

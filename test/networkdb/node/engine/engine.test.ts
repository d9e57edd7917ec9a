import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace } from '../../../../src/codec/index.ts';
import type { Keyspace } from '../../../../src/codec/index.ts';
import {
  MAX_PEER_SYNCS,
  PeerSyncs,
} from '../../../../src/networkdb/replication/sync/sync-stats.ts';
import { encode, FakeCluster, view } from '../../../../testkit/peers/fake-membership.ts';
import { slow } from '../../../support/slow.ts';

/*
 * Several engines exchange encoded messages in virtual time. The tests cover the guarantees that
 * users rely on, and cases where Go's NetworkDB loses data.
 */

const at = (key: string, network = 'prod'): { keyspace: Keyspace; table: string; key: string } => ({
  keyspace: asKeyspace(network),
  table: 't',
  key,
});

test('a write reaches the other member within a few milliseconds', () => {
  const cluster = new FakeCluster();
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  a.engine.writer.create(at('k'), encode('one'));
  cluster.clock.runFor(8);
  assert.deepEqual(view(b), { k: 'one' });
  a.engine.writer.update(at('k'), encode('two'));
  cluster.clock.runFor(8);
  assert.deepEqual(view(b), { k: 'two' });
  a.engine.writer.delete(at('k'));
  cluster.clock.runFor(8);
  assert.deepEqual(view(b), {});
});

// @shows convergence-13
test('a node that is not on the network is sent none of its entries', () => {
  const cluster = new FakeCluster();
  const [a, b, c] = cluster.startAll(['a', 'b', 'c']);
  assert.ok(a && b && c);
  a.engine.joinNetwork('prod');
  b.engine.joinNetwork('prod');
  c.engine.joinNetwork('other');
  cluster.clock.runFor(1_000);
  a.engine.writer.create(at('k'), encode('v'));
  cluster.clock.runFor(60_000);
  assert.deepEqual(view(b), { k: 'v' });
  assert.deepEqual(view(c), {});
  // An entry that arrived would be dropped, and counted.
  assert.equal(c.engine.stats().counters['tables.dropped.notAttached'] ?? 0, 0);
});

// @shows convergence-17
test('a write from before the node joined the cluster reaches every member', () => {
  const cluster = new FakeCluster({ tables: { bulkSyncIntervalMs: false } });
  const nodes = cluster.startOn('prod', ['a', 'b', 'c']);
  const lone = cluster.start('lone');
  lone.engine.joinNetwork('prod');
  lone.engine.writer.create(at('k'), encode('early'));
  cluster.clock.runFor(10_000);
  cluster.join(lone);
  cluster.clock.runFor(3_000);
  for (const node of nodes) assert.deepEqual(view(node), { k: 'early' });
});

slow('a write right after joining is not lost, even if it overtakes the join', () => {
  const cluster = new FakeCluster({ tables: { bulkSyncIntervalMs: false } });
  const nodes = cluster.startOn('prod', ['a', 'b', 'c', 'd', 'e']);
  const late = cluster.start('late');
  cluster.join(late);
  late.engine.joinNetwork('prod');
  late.engine.writer.create(at('k'), encode('early bird'));
  cluster.clock.runFor(1_000);
  for (const node of nodes) assert.deepEqual(view(node), { k: 'early bird' });
});

test('an event is buffered until its attachment is known, then applied', () => {
  const cluster = new FakeCluster({ tables: { bulkSyncIntervalMs: false } });
  const [a, b] = cluster.startAll(['a', 'b']);
  assert.ok(a && b);
  b.engine.joinNetwork('prod');
  cluster.clock.runFor(500);
  // Only the write gets through at first: the attachment is lost with its packets and its sync.
  const taken: Uint8Array[] = [];
  b.engine.joinNetwork('lost');
  const realPacket = cluster.packet.bind(cluster);
  const realStream = cluster.stream.bind(cluster);
  cluster.packet = (from, to, bytes) => {
    if (from === a && bytes[1] === 1) taken.push(bytes.slice());
    else realPacket(from, to, bytes);
  };
  cluster.stream = (_from, _to, _bytes, done) => {
    cluster.clock.schedule(1, () => {
      done(new Error('cut'));
    });
  };
  a.engine.joinNetwork('prod');
  a.engine.writer.create(at('k'), encode('v'));
  cluster.clock.runFor(100);
  assert.deepEqual(view(b), {});
  assert.equal(b.engine.stats().earlyEvents, 1);
  assert.ok(taken.length > 0);
  for (const bytes of taken) b.engine.events.onUserMessage(bytes);
  assert.deepEqual(view(b), { k: 'v' });
  assert.equal(b.engine.stats().earlyEvents, 0);
  cluster.stream = realStream;
});

// @shows convergence-7
test('writes with equal Lamport times converge and raise one conflict', () => {
  const cluster = new FakeCluster();
  const nodes = cluster.startOn('prod', ['a', 'b', 'c', 'd']);
  const [a, b] = nodes;
  assert.ok(a && b);
  const gap = b.engine.stats().clocks.table - a.engine.stats().clocks.table;
  for (let i = 0; i < Math.abs(gap); i += 1) {
    (gap > 0 ? a : b).engine.writer.set(at('filler'), encode(`${i}`));
  }
  assert.equal(a.engine.stats().clocks.table, b.engine.stats().clocks.table);
  a.engine.writer.create(at('k'), encode('from a'));
  b.engine.writer.create(at('k'), encode('from b'));
  cluster.clock.runFor(5_000);
  for (const node of nodes) assert.equal(view(node)['k'], 'from b');
  assert.equal(a.conflicts.length, 1);
  assert.equal(b.conflicts.length, 1);
});

test('networks whose names share a prefix stay separate', () => {
  const cluster = new FakeCluster();
  const [a, b] = cluster.startAll(['a', 'b']);
  assert.ok(a && b);
  for (const node of [a, b]) {
    node.engine.joinNetwork('n1');
    node.engine.joinNetwork('n10');
  }
  cluster.clock.runFor(500);
  a.engine.writer.create(at('k', 'n1'), encode('one'));
  a.engine.writer.create(at('k', 'n10'), encode('ten'));
  cluster.clock.runFor(500);
  a.engine.leaveNetwork('n1');
  cluster.clock.runFor(500);
  assert.deepEqual(view(b, 'n1'), {});
  assert.deepEqual(view(b, 'n10'), { k: 'ten' });
  b.engine.leaveNetwork('n1');
  assert.deepEqual(view(b, 'n10'), { k: 'ten' });
});

// @shows convergence-19
test('the entries of a failed node are hidden and come back with it', () => {
  const cluster = new FakeCluster();
  const [a, b, c] = cluster.startOn('prod', ['a', 'b', 'c']);
  assert.ok(a && b && c);
  a.engine.writer.create(at('k'), encode('v'));
  cluster.clock.runFor(500);
  cluster.partition(['a']);
  cluster.clock.runFor(3_000);
  assert.deepEqual(view(b), {});
  assert.equal(b.engine.stats().hidden, 1);
  assert.deepEqual(b.engine.peers('prod'), ['b', 'c']);
  cluster.heal();
  cluster.clock.runFor(15_000);
  assert.deepEqual(view(b), { k: 'v' });
  assert.equal(b.engine.stats().hidden, 0);
  assert.deepEqual(b.engine.peers('prod'), ['a', 'b', 'c']);
});

// @shows convergence-19 deletes-2
test('changes made during a partition reach every member after it heals', () => {
  const cluster = new FakeCluster();
  const nodes = cluster.startOn('prod', ['a', 'b', 'c', 'd']);
  const [a, b, c] = nodes;
  assert.ok(a && b && c);
  a.engine.writer.create(at('gone'), encode('v'));
  cluster.clock.runFor(500);
  cluster.partition(['a', 'b']);
  cluster.clock.runFor(3_000);
  a.engine.writer.delete(at('gone'));
  b.engine.writer.create(at('left'), encode('l'));
  c.engine.writer.create(at('right'), encode('r'));
  cluster.clock.runFor(10_000);
  cluster.heal();
  cluster.clock.runFor(45_000);
  for (const node of nodes) assert.deepEqual(view(node), { left: 'l', right: 'r' });
});

test('a graceful leave removes the entries of that node everywhere', () => {
  const cluster = new FakeCluster();
  const [a, b, c] = cluster.startOn('prod', ['a', 'b', 'c']);
  assert.ok(a && b && c);
  a.engine.writer.create(at('k'), encode('v'));
  cluster.clock.runFor(500);
  cluster.leave(a);
  cluster.clock.runFor(6_000);
  for (const node of [b, c]) {
    assert.deepEqual(view(node), {});
    assert.equal(node.engine.stats().entries, 0);
    assert.deepEqual(node.engine.state.nodes.names('left'), ['a']);
    assert.deepEqual(node.engine.state.nodes.names('failed'), []);
  }
});

// @shows lifetimes-5
test('a restart under the same name leaves no old entries and its first writes win', () => {
  const cluster = new FakeCluster();
  const [a, b, c] = cluster.startOn('prod', ['a', 'b', 'c']);
  assert.ok(a && b && c);
  for (let i = 0; i < 50; i += 1) a.engine.writer.set(at('kept'), encode(`old ${i}`));
  a.engine.writer.create(at('ghost'), encode('boo'));
  a.engine.joinNetwork('old');
  cluster.clock.runFor(500);
  cluster.crash(a);
  cluster.clock.runFor(3_000);
  const again = cluster.start('a', a.address);
  cluster.join(again);
  again.engine.joinNetwork('prod');
  again.engine.writer.set(at('kept'), encode('new'));
  cluster.clock.runFor(40_000);
  for (const node of [again, b, c]) {
    assert.deepEqual(view(node), { kept: 'new' });
    assert.deepEqual(node.engine.peers('old'), []);
    assert.deepEqual(node.engine.peers('prod'), ['a', 'b', 'c']);
  }
});

test('a new name at the address of a failed node replaces that node', () => {
  const cluster = new FakeCluster();
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  a.engine.writer.create(at('k'), encode('v'));
  cluster.clock.runFor(500);
  cluster.crash(a);
  cluster.clock.runFor(3_000);
  const next = cluster.start('a2', a.address);
  cluster.nodes.delete('a');
  cluster.join(next);
  cluster.clock.runFor(100);
  assert.deepEqual(b.engine.state.nodes.names('left'), ['a']);
  assert.equal(b.engine.stats().entries, 0);
});

test('leaving and rejoining a network immediately keeps only the later writes', () => {
  const cluster = new FakeCluster({ seed: 5 });
  const nodes = cluster.startOn('prod', ['a', 'b', 'c']);
  const [a] = nodes;
  assert.ok(a);
  a.engine.writer.create(at('k'), encode('first'));
  a.engine.writer.create(at('dropped'), encode('x'));
  cluster.clock.runFor(500);
  a.engine.leaveNetwork('prod');
  a.engine.joinNetwork('prod');
  a.engine.writer.create(at('k'), encode('second'));
  cluster.clock.runFor(40_000);
  for (const node of nodes) assert.deepEqual(view(node), { k: 'second' });
});

slow('five nodes converge at 10 % packet loss', () => {
  const cluster = new FakeCluster({ loss: 0.1, seed: 7 });
  const nodes = cluster.startOn('prod', ['a', 'b', 'c', 'd', 'e']);
  for (const node of nodes) {
    for (let i = 0; i < 40; i += 1) {
      node.engine.writer.create(at(`${node.localName}-${i}`), encode(`${i}`));
    }
  }
  cluster.clock.runFor(5_000);
  for (const node of nodes) assert.equal(Object.keys(view(node)).length, 200);
});

slow('a burst of 2,500 entries reaches five nodes within about a second', () => {
  const cluster = new FakeCluster();
  const nodes = cluster.startOn('prod', ['a', 'b', 'c', 'd', 'e']);
  const [a] = nodes;
  assert.ok(a);
  const value = new Uint8Array(200);
  for (let i = 0; i < 2_500; i += 1) a.engine.writer.create(at(`key-${i}`), value);
  const counts = (): number[] => nodes.map((node) => node.engine.stats().entries);
  const isDone = cluster.clock.runUntil(() => counts().every((count) => count === 2_500), 1_200);
  assert.ok(isDone, `entries after 1.2 s: ${counts().join(' ')}`);
  for (const node of nodes) assert.ok(node.engine.stats().slices.largestItems <= 128);
});

slow('a late joiner gets 5,000 entries in slices of at most 128', async () => {
  const cluster = new FakeCluster();
  const [a] = cluster.startOn('prod', ['a']);
  assert.ok(a);
  for (let i = 0; i < 5_000; i += 1) a.engine.writer.create(at(`key-${i}`), encode(`value ${i}`));
  cluster.clock.runFor(3_000);
  const late = cluster.start('late');
  cluster.join(late);
  let reason: unknown = 'not yet';
  late.engine.joinNetwork('prod', {
    done: (given) => {
      reason = given;
    },
  });
  await cluster.sleep(1_000);
  assert.equal(reason, null);
  assert.equal(Object.keys(view(late)).length, 5_000);
  for (const node of [a, late]) {
    const { slices, items, largestItems, largestBytes } = node.engine.stats().slices;
    assert.ok(
      largestItems <= 128 && largestBytes <= 65_536 + 2_048,
      `${largestItems} ${largestBytes}`,
    );
    assert.ok(slices >= items / 128 && items >= 5_000, `${slices} ${items}`);
  }
});

slow('a multi-chunk sync arrives completely before the join finishes', async () => {
  const cluster = new FakeCluster({ tables: { oversize: 'bulk-only' } });
  const a = cluster.start('a');
  a.engine.joinNetwork('prod');
  for (let i = 0; i < 12; i += 1) {
    a.engine.writer.create(at(`key-${i}`), new Uint8Array(1_000_000).fill(i));
  }
  const late = cluster.start('late');
  cluster.join(late);
  let seen = -1;
  cluster.clock.runFor(10);
  late.engine.joinNetwork('prod', {
    done: () => {
      seen = late.engine.stats().entries;
    },
  });
  await cluster.sleep(1_000);
  assert.equal(seen, 12);
  assert.equal(late.get(at('key-11'))?.value[0], 11);
});

slow('no packet exceeds the size limit', () => {
  const cluster = new FakeCluster({ tables: { route: 'gossip' } });
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  for (let size = 0; size < 1_400; size += 7) {
    a.engine.writer.create(at(`s${size}`), new Uint8Array(size));
    if (size % 70 === 0) cluster.clock.runFor(20);
  }
  cluster.clock.runFor(2_000);
  assert.equal(b.engine.stats().entries, 200);
  assert.ok(a.sent.largestPacket > 1_300 && a.sent.largestPacket <= 1_398);
});

test('a write from before there was a peer reaches the first one at once', () => {
  const cluster = new FakeCluster();
  const a = cluster.start('a');
  a.engine.joinNetwork('prod');
  a.engine.writer.create(at('k'), encode('v'));
  cluster.clock.runFor(20_000);
  assert.equal(a.engine.stats().queued.own, 0);
  const b = cluster.start('b');
  b.engine.joinNetwork('prod');
  cluster.join(b);
  cluster.clock.runFor(100);
  assert.deepEqual(view(b), { k: 'v' });
});

slow('nodes that joined a network alone catch up when they meet', () => {
  const cluster = new FakeCluster({ tables: { bulkSyncIntervalMs: false } });
  const [a, b] = ['a', 'b'].map((name) => {
    const node = cluster.start(name);
    node.engine.joinNetwork('prod');
    node.engine.writer.create(at(name), encode(name));
    return node;
  });
  assert.ok(a && b);
  cluster.clock.runFor(1_000);
  cluster.join(b);
  cluster.clock.runFor(1_000);
  for (const node of [a, b]) assert.deepEqual(view(node), { a: 'a', b: 'b' });
});

slow('a sync that is not answered is a failure, and the next peer is tried', () => {
  const cluster = new FakeCluster({
    features: 'go',
    tables: { bulkSyncTimeoutMs: 1_000 },
  });
  const [a, b, c] = cluster.startOn('prod', ['a', 'b', 'c']);
  assert.ok(a && b && c);
  // Streams to b vanish after they were written.
  const real = cluster.stream.bind(cluster);
  cluster.stream = (from, to, bytes, done) => {
    if (from === a && to === 'b')
      cluster.clock.schedule(1, () => {
        done(null);
      });
    else real(from, to, bytes, done);
  };
  const before = a.engine.stats().counters['tables.sync.ok'] ?? 0;
  cluster.clock.runFor(600_000);
  const { counters, pendingSyncs, peerSyncs } = a.engine.stats();
  assert.ok((counters['tables.sync.timedOut'] ?? 0) > 3);
  assert.ok((counters['tables.sync.ok'] ?? 0) - before >= 19);
  assert.ok(pendingSyncs <= 1);
  const ofB = peerSyncs['b'];
  const ofC = peerSyncs['c'];
  assert.ok(ofB && ofC);
  assert.equal(ofB.timedOut, counters['tables.sync.timedOut'], 'the one that is silent is named');
  assert.equal(ofC.timedOut + ofC.failed + ofB.failed, 0);
  assert.ok(ofC.ok >= 10);
  assert.ok(ofC.lastMs !== null && ofC.lastMs > 0 && ofC.lastMs < 100);
  assert.equal(ofB.answered + ofC.answered, counters['tables.sync.answered']);
});

test('sync statistics are kept for the 1,024 most recent peers', () => {
  const syncs = new PeerSyncs();
  for (let i = 0; i < 3_000; i += 1) {
    syncs.note(`n${i}`, 'failed', null);
    syncs.note('known', 'answered', null);
  }
  const kept = syncs.snapshot();
  assert.equal(Object.keys(kept).length, MAX_PEER_SYNCS);
  assert.equal(kept['known']?.answered, 3_000);
  assert.equal(kept['n2999']?.failed, 1);
  assert.equal(kept['n0'], undefined);
});

test('tombstones and hidden entries are reaped after reapEntryMs', () => {
  const cluster = new FakeCluster({ tables: { reapEntryMs: 30_000 } });
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  a.engine.writer.create(at('k'), encode('v'));
  a.engine.writer.create(at('hidden'), encode('v'));
  cluster.clock.runFor(100);
  a.engine.writer.delete(at('k'));
  cluster.clock.runFor(1_000);
  assert.equal(b.engine.stats().tombstones, 1);
  cluster.clock.runFor(40_000);
  assert.equal(a.engine.stats().tombstones, 0);
  assert.equal(b.engine.stats().tombstones, 0);
  cluster.crash(a);
  cluster.clock.runFor(10_000);
  assert.equal(b.engine.stats().hidden, 1);
  cluster.clock.runFor(40_000);
  assert.equal(b.engine.stats().entries, 0);
});

slow('frequent syncs do not keep reaped entries alive', () => {
  const tables = { reapEntryMs: 30_000, bulkSyncIntervalMs: 1_000 };
  const cluster = new FakeCluster({ tables });
  const nodes = cluster.startOn('prod', ['a', 'b', 'c', 'd', 'e']);
  const [a, b] = nodes;
  assert.ok(a && b);
  a.engine.writer.create(at('hidden'), encode('v'));
  b.engine.writer.create(at('k'), encode('v'));
  cluster.clock.runFor(100);
  b.engine.writer.delete(at('k'));
  cluster.crash(a);
  cluster.clock.runFor(10_000);
  for (const node of nodes.slice(1)) {
    const { tombstones, hidden } = node.engine.stats();
    assert.deepEqual([tombstones, hidden], [1, 1]);
  }
  cluster.clock.runFor(40_000);
  for (const node of nodes.slice(1)) assert.equal(node.engine.stats().entries, 0);
});

test('a leave announcement completes once sent, or immediately without peers', () => {
  const cluster = new FakeCluster();
  const [a] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a);
  let isTold: boolean | null = null;
  a.engine.announceLeave(() => {
    isTold = true;
  });
  assert.equal(isTold, null);
  cluster.clock.runFor(3_000);
  assert.equal(isTold, true);
  const alone = cluster.start('alone');
  let isAloneTold = false;
  alone.engine.announceLeave(() => {
    isAloneTold = true;
  });
  assert.ok(isAloneTold);
});

test('stop cancels all timers, and later calls are rejected', () => {
  const cluster = new FakeCluster();
  const node = cluster.start('a');
  node.engine.joinNetwork('prod');
  node.engine.writer.create(at('k'), encode('v'));
  node.kill();
  cluster.clock.runFor(1_000);
  assert.equal(cluster.clock.pendingCount, 0);
  assert.throws(
    () => {
      node.engine.writer.set(at('k'), encode('w'));
    },
    { code: 'ERR_CLOSED' },
  );
  node.engine.stop();
});

slow('the same seed gives the same run', () => {
  const run = (): string => {
    const cluster = new FakeCluster({ seed: 99, loss: 0.2 });
    const nodes = cluster.startOn('prod', ['a', 'b', 'c', 'd']);
    for (const node of nodes) node.engine.writer.create(at(node.localName), encode('x'));
    cluster.clock.runFor(30_000);
    return JSON.stringify(nodes.map((node) => [node.sent, node.engine.stats()]));
  };
  assert.equal(run(), run());
});

slow(
  'leaving a network with many own entries is done in slices, and a quick return is consistent',
  () => {
    const cluster = new FakeCluster();
    const [a, b] = cluster.startOn('prod', ['a', 'b']);
    assert.ok(a !== undefined && b !== undefined);
    for (let i = 0; i < 2_000; i += 1) a.engine.writer.create(at(`k${i}`), encode('v'));
    cluster.clock.runFor(5_000);
    assert.equal(Object.keys(view(b)).length, 2_000);
    a.engine.leaveNetwork('prod');
    assert.deepEqual(view(a), {});
    cluster.clock.runFor(10);
    assert.equal(a.engine.stats().tombstones, 2_000);
    a.engine.joinNetwork('prod');
    cluster.clock.runFor(2_000);
    for (let i = 0; i < 2_000; i += 1) a.engine.writer.create(at(`k${i}`), encode('w'));
    a.engine.leaveNetwork('prod');
    a.engine.joinNetwork('prod');
    assert.deepEqual(view(a), {});
    a.engine.writer.create(at('k1'), encode('x'));
    cluster.clock.runFor(65_000);
    assert.deepEqual(view(a), { k1: 'x' });
    assert.deepEqual(view(b), { k1: 'x' });
  },
);

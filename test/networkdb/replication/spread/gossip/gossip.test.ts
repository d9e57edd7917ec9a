import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Keyspace } from '../../../../../src/codec/index.ts';
import { asKeyspace, decodeGossip, GOSSIP_TYPE } from '../../../../../src/codec/index.ts';
import { StateError } from '../../../../../src/runtime/index.ts';
import type { FakeNode } from '../../../../../testkit/peers/fake-membership.ts';
import { encode, FakeCluster } from '../../../../../testkit/peers/fake-membership.ts';
import { atMost } from '../../../../support/costs.ts';
import { slow, smallOr } from '../../../../support/slow.ts';

/* Writes in packets: retransmits, relaying by stream, and failures. */

const NAMES = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i'];
const MANY = [...NAMES, ...'jklmnopq'.split('')];
const OFF = { bulkSyncIntervalMs: false } as const;

const at = (key: string): { keyspace: Keyspace; table: string; key: string } => ({
  keyspace: asKeyspace('prod'),
  table: 't',
  key,
});

const entries = (node: FakeNode): number => node.engine.stats().networks['prod']?.entries ?? 0;

const sent = (nodes: readonly FakeNode[]): number =>
  nodes.reduce((sum, { engine }) => sum + (engine.stats().counters['tables.sent.events'] ?? 0), 0);

const killAll = (nodes: readonly FakeNode[]): void => {
  for (const node of nodes) node.kill();
};

for (const { members, options, most } of [
  { members: 'of this library', options: {}, most: 1 },
  { members: 'of Go', options: { features: 'go' }, most: 7.5 },
] as const) {
  // @shows saving-10
  slow(
    `a write reaches many members ${members} at once, in few copies, and then traffic ends`,
    () => {
      const cluster = new FakeCluster({ ...options, tables: OFF });
      const nodes = cluster.startOn('prod', MANY);
      const [a] = nodes;
      assert.ok(a);
      a.engine.writer.create(at('first'), encode('v'));
      cluster.clock.runFor(10_000);
      const before = sent(nodes);
      a.engine.writer.create(at('later'), encode('v'));
      assert.ok(cluster.clock.runUntil(() => nodes.every((node) => entries(node) === 2), 50));
      cluster.clock.runFor(30_000);
      atMost((sent(nodes) - before) / (nodes.length - 1), most, 'copies for each receiver');
      killAll(nodes);
    },
  );
}

slow('gossip reaches the member after its writer, although the path between them is cut', () => {
  const cluster = new FakeCluster({ features: 'go', tables: OFF });
  const nodes = cluster.startOn('prod', NAMES.slice(0, 5));
  const real = cluster.packet.bind(cluster);
  cluster.packet = (from, to, bytes) => {
    if (from.localName !== 'a' || to !== 'b') real(from, to, bytes);
  };
  for (let count = 1; count <= 100; count += 1) {
    nodes[0]?.engine.writer.create(at(`k${count}`), encode('v'));
    cluster.clock.runFor(100);
    assert.ok(nodes.every((node) => entries(node) === count));
  }
  killAll(nodes);
});

slow('a write arrives although all packets of its first second are lost', () => {
  const cluster = new FakeCluster({ links: false, tables: OFF });
  const nodes = cluster.startOn('prod', MANY);
  cluster.clock.runFor(10_000);
  const real = cluster.packet.bind(cluster);
  cluster.packet = () => undefined;
  nodes[0]?.engine.writer.create(at('k'), encode('v'));
  cluster.clock.runFor(1_000);
  cluster.packet = real;
  assert.ok(cluster.clock.runUntil(() => nodes.every((node) => entries(node) === 1), 2_000));
  killAll(nodes);
});

test('while members arrive, a write reaches one that its writer has not heard of', () => {
  const cluster = new FakeCluster({ tables: OFF });
  const nodes = cluster.startOn('prod', ['a', 'b', 'unheard']);
  const [a, , unheard] = nodes;
  assert.ok(a && unheard);
  const newcomer = cluster.start('newcomer');
  cluster.join(newcomer);
  newcomer.engine.joinNetwork('prod');
  assert.ok(cluster.clock.runUntil(() => a.engine.peers('prod').includes('newcomer'), 1_000));
  cluster.clock.runFor(500);
  a.engine.events.nodeGone(unheard.asClusterNode());
  a.engine.writer.create(at('k'), encode('v'));
  assert.ok(cluster.clock.runUntil(() => entries(unheard) === 1, 50));
  killAll([...nodes, newcomer]);
});

// @shows saving-8
test('the first write after a pause arrives at once, and the next ones share a packet', () => {
  const cluster = new FakeCluster({ tables: OFF });
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  const before = a.sent.packets;
  const arrived = ['1', '2', '3', '4', '5'].map((key) => {
    a.engine.writer.create(at(key), encode('v'));
    cluster.clock.runFor(1);
    return entries(b);
  });
  assert.equal(arrived[1], 1);
  assert.ok(cluster.clock.runUntil(() => entries(b) === 5, 5));
  atMost(a.sent.packets - before, 2, 'packets');
  killAll([a, b]);
});

// @shows convergence-2
slow('at 25 % packet loss every member gets every write, at under two copies each', () => {
  // Without links, so that packets alone must do it.
  for (const [seed, names] of [NAMES.slice(0, 3), NAMES, MANY].entries()) {
    const cluster = new FakeCluster({ seed, links: false, loss: 0.25, tables: OFF });
    const nodes = cluster.startOn('prod', names);
    cluster.clock.runFor(3_000);
    for (let i = 0; i < 50; i += 1) {
      nodes[i % nodes.length]?.engine.writer.create(at(`k${i}`), encode('v'));
      cluster.clock.runFor(60);
    }
    cluster.clock.runFor(5_000);
    assert.deepEqual(
      nodes.map(entries),
      names.map(() => 50),
      `seed ${seed}`,
    );
    const copies = sent(nodes) / (50 * (nodes.length - 1));
    assert.ok(copies < 2, `${copies} copies, seed ${seed}`);
    killAll(nodes);
  }
});

slow('a newer write replaces one that is still queued', () => {
  const cluster = new FakeCluster({ tables: OFF });
  const nodes = cluster.startOn('prod', NAMES);
  const [a, b] = nodes;
  assert.ok(a && b);
  a.engine.writer.create(at('k'), encode('one'));
  cluster.clock.runFor(3);
  b.engine.writer.update(at('k'), encode('two'));
  cluster.clock.runFor(3_000);
  for (const node of nodes) {
    assert.deepEqual(node.get(at('k'))?.value, encode('two'));
    assert.equal(node.engine.stats().queued.own + node.engine.stats().queued.relay, 0);
  }
  killAll(nodes);
});

slow('a burst reaches every member of Go, and its writer sends it once to each', () => {
  const cluster = new FakeCluster({ features: 'go', tables: OFF });
  const nodes = cluster.startOn('prod', NAMES);
  for (let i = 0; i < 500; i += 1) nodes[0]?.engine.writer.create(at(`k${i}`), new Uint8Array(200));
  cluster.clock.runFor(2_000);
  for (const node of nodes) assert.equal(entries(node), 500, node.localName);
  atMost(sent(nodes.slice(0, 1)), 500 * (nodes.length - 1), 'copies from the writer');
  killAll(nodes);
});

slow('entries that leave their writer only by bulk sync reach every member of Go', () => {
  const cluster = new FakeCluster({ features: 'go', tables: { bulkSyncIntervalMs: 5_000 } });
  const nodes = cluster.startOn('prod', NAMES);
  const [a, ...others] = nodes;
  assert.ok(a);
  const real = { packet: cluster.packet.bind(cluster), stream: cluster.stream.bind(cluster) };
  cluster.packet = (from, to, bytes) => {
    if (from !== a) real.packet(from, to, bytes);
  };
  cluster.stream = (from, to, bytes, done) => {
    if (from !== a || decodeGossip(bytes).type === GOSSIP_TYPE.bulkSync)
      real.stream(from, to, bytes, done);
  };
  // 37 KiB, which is below the threshold for streaming a backlog.
  for (let i = 0; i < 150; i += 1) a.engine.writer.create(at(`k${i}`), new Uint8Array(200));
  assert.ok(cluster.clock.runUntil(() => others.some((node) => entries(node) === 150), 20_000));
  // The others do not wait for a sync of their own.
  assert.ok(cluster.clock.runUntil(() => others.every((node) => entries(node) === 150), 500));
  killAll(nodes);
});

slow('a burst reaches the members of Go, by packet where streams fail', () => {
  const cluster = new FakeCluster({ features: 'go', tables: OFF });
  const nodes = cluster.startOn('prod', NAMES);
  const [a] = nodes;
  assert.ok(a);
  const real = cluster.stream.bind(cluster);
  let failures = 0;
  cluster.stream = (from, to, bytes, done) => {
    if (to !== 'b' && to !== 'f') {
      real(from, to, bytes, done);
      return;
    }
    failures += 1;
    cluster.clock.schedule(5, () => {
      done(new StateError('ERR_DIAL_FAILED', 'nobody answers'));
    });
  };
  for (let i = 0; i < 500; i += 1) a.engine.writer.create(at(`k${i}`), new Uint8Array(200));
  cluster.clock.runFor(2_000);
  for (const node of nodes) assert.equal(entries(node), 500, node.localName);
  assert.ok(failures > 0);
  killAll(nodes);
});

test('a queued relay is delivered and cleared when a network shrinks from three members to two', () => {
  const cluster = new FakeCluster({ features: 'go', tables: OFF });
  const nodes = cluster.startOn('prod', ['a', 'b', 'c']);
  const [a, b, c] = nodes;
  assert.ok(a && b && c);
  const real = cluster.packet.bind(cluster);
  let isCut = true;
  cluster.packet = (from, to, bytes) => {
    // At first `a` receives nothing, neither from `c` nor relayed by `b`.
    if (!(isCut && to === 'a')) real(from, to, bytes);
  };
  c.engine.writer.create(at('k'), encode('v'));
  cluster.clock.runFor(20);
  assert.equal(b.engine.stats().queued.relay, 1);
  assert.equal(entries(a), 0);
  isCut = false;
  for (const node of [a, b]) node.engine.events.nodeGone(c.asClusterNode());
  c.kill();
  cluster.clock.runFor(5_000);
  assert.equal(entries(a), 1, 'the one that is left gets it');
  assert.equal(b.engine.stats().queued.relay, 0, 'and it waits no longer');
  killAll([a, b]);
});

slow('comparison repairs the gap that a relay leaves when it crashes', () => {
  for (let seed = 1; seed <= 12; seed += 1) {
    const cluster = new FakeCluster({ seed, features: 'go', detectMs: 1_000 });
    const nodes = cluster.startOn('prod', NAMES);
    const [a] = nodes;
    const victim = nodes[1 + (seed % 8)];
    assert.ok(a && victim);
    for (let i = 0; i < 500; i += 1) a.engine.writer.create(at(`k${i}`), new Uint8Array(200));
    cluster.clock.runFor(2 + (seed % 4));
    cluster.crash(victim);
    cluster.clock.runFor(5_000);
    for (const node of nodes) {
      if (node !== victim) assert.equal(entries(node), 500, `${node.localName}, seed ${seed}`);
    }
    killAll(nodes.filter((node) => node !== victim));
  }
});

slow('a batch that was delivered is not sent again when its receiver fails', () => {
  const cluster = new FakeCluster({ features: 'go', tables: OFF });
  const [a, b, c] = cluster.startOn('prod', ['a', 'b', 'c']);
  assert.ok(a && b && c);
  for (let i = 0; i < 500; i += 1) a.engine.writer.create(at(`k${i}`), new Uint8Array(200));
  cluster.clock.runFor(5_000);
  assert.deepEqual([b, c].map(entries), [500, 500]);
  const before = sent([a, c]);
  cluster.crash(b);
  cluster.clock.runFor(5_000);
  assert.equal(sent([a, c]), before);
  killAll([a, c]);
});

slow('a backlog stuck on a hung stream is rerouted when the receiver fails', () => {
  const cluster = new FakeCluster({ features: 'go', tables: OFF });
  const nodes = cluster.startOn('prod', ['a', 'b', 'c']);
  const [a, b, c] = nodes;
  assert.ok(a && b && c);
  const real = cluster.stream.bind(cluster);
  cluster.stream = (from, to, bytes, done) => {
    if (to === 'b') return;
    if (a.engine.peers('prod').includes('b')) {
      // Keep `c` from receiving the backlog by random peer choice.
      cluster.clock.schedule(1, () => {
        done(new StateError('ERR_DIAL_FAILED', 'nobody answers'));
      });
    } else real(from, to, bytes, done);
  };
  for (let i = 0; i < 500; i += 1) a.engine.writer.create(at(`k${i}`), new Uint8Array(200));
  cluster.clock.runFor(1_000);
  assert.equal(entries(c), 0);
  cluster.crash(b);
  cluster.clock.runFor(2_500);
  assert.equal(entries(c), 500);
  killAll([a, c]);
});

slow('a backlog falls back to packets when all streams fail', () => {
  const cluster = new FakeCluster({ links: false, tables: OFF });
  const nodes = cluster.startOn('prod', ['a', 'b', 'c']);
  const [a] = nodes;
  assert.ok(a);
  cluster.stream = (_from, _to, _bytes, done) => {
    cluster.clock.schedule(1, () => {
      done(new StateError('ERR_DIAL_FAILED', 'nobody answers'));
    });
  };
  for (let i = 0; i < 400; i += 1) a.engine.writer.create(at(`k${i}`), new Uint8Array(200));
  cluster.clock.runFor(20_000);
  assert.deepEqual(nodes.map(entries), [400, 400, 400]);
  assert.equal(a.engine.stats().queued.own, 0);
  killAll(nodes);
});

slow('local writes are sent before a backlog of relayed ones', () => {
  const cluster = new FakeCluster({
    features: 'go',
    tables: { ...OFF, maxBytesPerSecond: 100_000 },
  });
  const nodes = cluster.startOn('prod', ['a', 'b', 'c', 'd']);
  const [a, b] = nodes;
  assert.ok(a && b);
  const order: string[] = [];
  const real = cluster.packet.bind(cluster);
  cluster.packet = (from, to, bytes) => {
    if (from === b && to === 'c') order.push(new TextDecoder().decode(bytes));
    real(from, to, bytes);
  };
  for (let i = 0; i < 200; i += 1) a.engine.writer.create(at(`relayed${i}`), new Uint8Array(100));
  cluster.clock.runFor(3);
  order.length = 0;
  b.engine.writer.create(at('mine'), encode('v'));
  cluster.clock.runFor(4_000);
  const mine = order.findIndex((text) => text.includes('mine'));
  const last = order.findLastIndex((text) => text.includes('relayed'));
  assert.ok(mine >= 0 && mine < last, `${mine} of ${last}`);
  assert.ok(mine <= 1, `own news in packet ${mine}`);
  killAll(nodes);
});

test('each oversize policy behaves as documented', () => {
  const large = new Uint8Array(5_000);
  const write = (oversize: 'reliable' | 'bulk-only' | 'reject') => {
    const cluster = new FakeCluster({ tables: { oversize, bulkSyncIntervalMs: 30_000 } });
    const nodes = cluster.startOn('prod', ['a', 'b', 'c']);
    const [a] = nodes;
    assert.ok(a);
    return { cluster, nodes, a, create: () => a.engine.writer.create(at('large'), large) };
  };

  const reliable = write('reliable');
  reliable.create();
  reliable.cluster.clock.runFor(100);
  assert.deepEqual(reliable.nodes.map(entries), [1, 1, 1]);
  killAll(reliable.nodes);

  const bulkOnly = write('bulk-only');
  bulkOnly.create();
  bulkOnly.cluster.clock.runFor(100);
  assert.deepEqual(bulkOnly.nodes.map(entries), [1, 0, 0]);
  assert.equal(bulkOnly.a.engine.stats().counters['tables.oversize.bulkOnly'], 1);
  assert.equal(bulkOnly.a.engine.stats().queued.own, 0);
  bulkOnly.cluster.clock.runFor(61_000);
  assert.deepEqual(bulkOnly.nodes.map(entries), [1, 1, 1]);
  killAll(bulkOnly.nodes);

  const reject = write('reject');
  assert.throws(reject.create, { code: 'ERR_VALUE_TOO_LARGE' });
  assert.equal(entries(reject.a), 0);
  reject.a.engine.writer.create(at('small'), encode('v'));
  reject.cluster.clock.runFor(100);
  assert.deepEqual(reject.nodes.map(entries), [1, 1, 1]);
  killAll(reject.nodes);
});

slow('the queue stays bounded at any event rate that the link can carry', () => {
  for (const [count, perSecond] of [
    [2, 400],
    [2, 4_000],
    [9, 1_000],
  ] as const) {
    const cluster = new FakeCluster({ tables: OFF });
    const nodes = cluster.startOn('prod', NAMES.slice(0, count));
    const [a] = nodes;
    assert.ok(a);
    const value = new Uint8Array(100);
    const lengths: number[] = [];
    for (let tenth = 0; tenth < smallOr(40, 100); tenth += 1) {
      const written = perSecond / 20;
      for (let i = 0; i < written; i += 1) {
        a.engine.writer.create(at(`${tenth} ${i}`), value);
        if (tenth > 0) a.engine.writer.delete(at(`${tenth - 1} ${i}`));
      }
      cluster.clock.runFor(100);
      lengths.push(a.engine.stats().queued.own);
    }
    const most = Math.max(...lengths);
    assert.ok(most <= perSecond, `${most} at ${perSecond} events a second to ${count} members`);
    killAll(nodes);
  }
});

slow('a network that uses up the packets for a peer does not hold back another network', () => {
  const cluster = new FakeCluster({ tables: OFF });
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  for (const { engine } of [a, b]) engine.joinNetwork('quiet');
  cluster.clock.runFor(3_000);
  const quiet = { ...at('k'), keyspace: asKeyspace('quiet') };
  // One packet each: more than a window allows, and too few bytes for a stream.
  for (let ms = 0; ms < 50; ms += 1) {
    for (let i = 0; i < 40; i += 1) a.engine.writer.set(at(`k${i}`), new Uint8Array(700).fill(ms));
    if (ms === 0) a.engine.writer.create(quiet, encode('v'));
    cluster.clock.runFor(1);
  }
  assert.ok(b.get(quiet) !== undefined);
  killAll([a, b]);
});

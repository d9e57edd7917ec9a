// Members compare checksums and fetch missing entries, without gossip or full table transfers.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  asKeyspace,
  decodeGossip,
  encodeComparison,
  GOSSIP_TYPE,
  wrapGossip,
} from '../../../../src/codec/index.ts';
import { DEFAULT_TABLES_OPTIONS } from '../../../../testkit/default-options.ts';
import type { FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { encode, FakeCluster, view } from '../../../../testkit/peers/fake-membership.ts';
import { encodeTableEvent } from '../../../../testkit/peers/messages.ts';
import { fullOnly, slow } from '../../../support/slow.ts';

const at = (key: string) => ({ keyspace: asKeyspace('prod'), table: 't', key });

/** A link would deliver what these tests make a member miss. */
const NO_LINKS = { links: false };

function counter(nodes: readonly FakeNode[], name: string): number {
  return nodes.reduce((sum, { engine }) => sum + (engine.stats().counters[name] ?? 0), 0);
}

/** Drops all traffic to `nodes` while `act` runs and until its gossip has ended. */
function deaf(cluster: FakeCluster, nodes: readonly FakeNode[], act: () => void): void {
  const names = new Set(nodes.map(({ localName }) => localName));
  const real = { packet: cluster.packet.bind(cluster), stream: cluster.stream.bind(cluster) };
  cluster.packet = (from, to, bytes) => {
    if (!names.has(to)) real.packet(from, to, bytes);
  };
  cluster.stream = (from, to, bytes, done) => {
    if (typeof to === 'string' && names.has(to)) cluster.clock.schedule(1, () => done(null));
    else real.stream(from, to, bytes, done);
  };
  act();
  cluster.clock.runFor(20_000);
  Object.assign(cluster, real);
}

function agree(nodes: readonly FakeNode[]): boolean {
  const [first, ...others] = nodes.map((node) => JSON.stringify(view(node)));
  return others.every((other) => other === first);
}

/** Polls only ten times a second, because each check reads all entries. */
function agreeWithin(cluster: FakeCluster, nodes: readonly FakeNode[], ms: number): boolean {
  for (let passed = 0; passed < ms; passed += 100) {
    if (agree(nodes)) return true;
    cluster.clock.runFor(100);
  }
  return agree(nodes);
}

function killAll(nodes: readonly FakeNode[]): void {
  for (const node of nodes) node.kill();
}

slow('a member fetches only the entries it lacks', () => {
  for (const count of [1, 40, 300]) {
    const cluster = new FakeCluster({ ...NO_LINKS, seed: count });
    const nodes = cluster.startOn('prod', ['a', 'b', 'c']);
    const [a, b, c] = nodes as [FakeNode, FakeNode, FakeNode];
    for (let i = 0; i < 900; i += 1) {
      (nodes[i % 3] as FakeNode).engine.writer.set(at(`old ${i}`), encode('x'));
    }
    cluster.clock.runFor(20_000);
    assert.ok(agree(nodes));
    const exchanges = counter(nodes, 'tables.sync.ok');
    deaf(cluster, [c], () => {
      for (let i = 0; i < count; i += 1)
        (i % 2 ? a : b).engine.writer.set(at(`new ${i}`), encode('y'));
      a.engine.writer.delete(at('old 0'));
    });
    assert.ok(!agree(nodes));
    const streams = c.sent.streams;
    assert.ok(agreeWithin(cluster, nodes, 60_000), `${count} entries`);
    cluster.clock.runFor(10_000);
    assert.equal(counter(nodes, 'tables.comparisons.fetched'), count + 1);
    assert.ok(c.sent.streams - streams < 5);
    assert.equal(counter(nodes, 'tables.sync.ok'), exchanges, 'no whole tables');
    killAll(nodes);
  }
});

slow('writes on both sides of a partition reach every member', () => {
  const cluster = new FakeCluster(NO_LINKS);
  const nodes = cluster.startOn('prod', ['a', 'b', 'c', 'd', 'e']);
  const [a, , , d] = nodes;
  assert.ok(a && d);
  for (let i = 0; i < 400; i += 1) a.engine.writer.set(at(`k${i}`), encode('x'));
  cluster.clock.runFor(10_000);
  cluster.partition(['d', 'e']);
  cluster.clock.runFor(10_000);
  for (let i = 0; i < 400; i += 1) a.engine.writer.set(at(`k${i}`), encode('y'));
  for (let i = 0; i < 50; i += 1) d.engine.writer.set(at(`d${i}`), encode('z'));
  cluster.clock.runFor(10_000);
  cluster.heal();
  assert.ok(agreeWithin(cluster, nodes, 60_000));
  assert.equal(Object.keys(view(a)).length, 450);
  assert.equal(Object.values(view(d)).filter((value) => value === 'y').length, 400);
  killAll(nodes);
});

slow('expiring tombstones cause no traffic', () => {
  const cluster = new FakeCluster({ ...NO_LINKS, tables: { reapEntryMs: 120_000 } });
  const nodes = cluster.startOn('prod', ['a', 'b', 'c', 'd', 'e', 'f']);
  for (const { engine, localName } of nodes) {
    for (let i = 0; i < 40; i += 1) engine.writer.set(at(`${localName}${i}`), encode('x'));
  }
  cluster.clock.runFor(5_000);
  for (const { engine, localName } of nodes) {
    for (let i = 0; i < 20; i += 1) engine.writer.delete(at(`${localName}${i}`));
  }
  cluster.clock.runFor(5_000);
  const before = counter(nodes, 'tables.comparisons.sent');
  cluster.clock.runFor(200_000);
  assert.equal(counter(nodes, 'tables.comparisons.sent') - before, 0);
  for (const { engine } of nodes) assert.equal(engine.stats().tombstones, 0);
  killAll(nodes);
});

slow('a missed delete is repaired even after its tombstone has left the checksums', () => {
  for (const onlyOwnerKnows of [false, true]) {
    const cluster = new FakeCluster({ ...NO_LINKS, tables: { reapEntryMs: 120_000 } });
    const nodes = cluster.startOn('prod', ['a', 'b', 'c']);
    const [a, b, c] = nodes as [FakeNode, FakeNode, FakeNode];
    a.engine.writer.set(at('k'), encode('x'));
    cluster.clock.runFor(5_000);
    deaf(cluster, onlyOwnerKnows ? [b, c] : [c], () => {
      a.engine.writer.delete(at('k'));
      cluster.clock.runFor(85_000);
    });
    assert.equal(view(c)['k'], 'x');
    assert.ok(cluster.clock.runUntil(() => view(c)['k'] === undefined, 12_000));
    killAll(nodes);
  }
});

// @shows saving-33
slow('entries that a member rejects are offered less and less often', () => {
  const { limits } = DEFAULT_TABLES_OPTIONS;
  const limited = new FakeCluster({
    ...NO_LINKS,
    tables: { limits: { ...limits, maxEntries: 10 } },
  });
  const [c, d] = limited.startOn('prod', ['c', 'd']) as [FakeNode, FakeNode];
  // The limit applies only to remote writes.
  for (let i = 0; i < 30; i += 1) c.engine.writer.set(at(`c${i}`), encode('x'));
  limited.clock.runFor(300_000);
  const begun = counter([c, d], 'tables.comparisons.begun');
  limited.clock.runFor(300_000);
  assert.ok(counter([c, d], 'tables.comparisons.begun') - begun <= 2 * 11);
  assert.ok(counter([d], 'tables.comparisons.limited') > 10);
  const warnings = d.warnings.filter((warning) =>
    JSON.stringify(warning).includes('limits.maxEntries: tables will differ from those of c'),
  );
  assert.equal(warnings.length, 1);
  killAll([c, d]);
});

slow('constant writes do not trigger constant comparisons', () => {
  const cluster = new FakeCluster({ ...NO_LINKS, delayMs: 20 });
  const nodes = cluster.startOn('prod', ['a', 'b', 'c']);
  const write = (seconds: number): void => {
    for (let i = 0; i < seconds * 100; i += 1) {
      (nodes[i % 3] as FakeNode).engine.writer.set(at(`k${i % 500}`), encode(`${i}`));
      cluster.clock.runFor(10);
    }
  };
  write(60);
  const begun = counter(nodes, 'tables.comparisons.begun');
  const sent = counter(nodes, 'tables.comparisons.sent');
  write(60);
  assert.ok(counter(nodes, 'tables.comparisons.begun') - begun < 30);
  assert.ok(counter(nodes, 'tables.comparisons.sent') - sent < 10);
  killAll(nodes);
});

test('entries fetched by a comparison are gossiped to Go members', () => {
  const cluster = new FakeCluster({ ...NO_LINKS, tables: { bulkSyncIntervalMs: 3_600_000 } });
  const nodes = cluster.startAll(['a', 'b', 'c', 'old']);
  const [a, b, , old] = nodes as [FakeNode, FakeNode, FakeNode, FakeNode];
  old.metadata = new Uint8Array(0);
  for (const { engine } of nodes) engine.events.nodeUpdated(old.asClusterNode());
  for (const { engine } of nodes) engine.joinNetwork('prod');
  cluster.clock.runFor(2_000);
  deaf(cluster, [b, old], () => a.engine.writer.set(at('k'), encode('x')));
  assert.ok(cluster.clock.runUntil(() => view(old)['k'] === 'x', 30_000));
  assert.equal(old.engine.stats().counters['tables.comparisons.begun'], undefined);
  killAll(nodes);
});

test('checksums are compared over streams when probes do not carry them', () => {
  const cluster = new FakeCluster(NO_LINKS);
  const nodes = cluster.startOn('prod', ['a', 'b']);
  const [a, b] = nodes as [FakeNode, FakeNode];
  for (const { engine } of nodes) engine.events.probedBy = () => new Uint8Array(0);
  deaf(cluster, [b], () => a.engine.writer.set(at('k'), encode('x')));
  cluster.packet = () => undefined;
  assert.ok(cluster.clock.runUntil(() => view(b)['k'] === 'x', 65_000));
  killAll(nodes);
});

test('unordered ranges, unknown senders and unsolicited answers change nothing', () => {
  const cluster = new FakeCluster(NO_LINKS);
  const nodes = cluster.startOn('prod', ['a', 'b']);
  const [a] = nodes as [FakeNode, FakeNode];
  const end = { owner: '', time: Number.MAX_SAFE_INTEGER, hash: 0xffff_ffff };
  const range = { ...end, kind: 'ids', hashes: [], late: [] } as const;
  const message = {
    node: 'b',
    isAnswer: false,
    number: 3,
    settled: 0,
    keyspaces: [{ name: asKeyspace('prod'), ranges: [range, range] }],
  };
  const tell = (told: Parameters<typeof encodeComparison>[0]): void => {
    a.engine.events.onUserMessage(wrapGossip(GOSSIP_TYPE.comparison, encodeComparison(told)));
  };
  tell(message);
  assert.equal(a.engine.stats().counters['tables.dropped.malformed'], 1);
  const sent = a.sent.packets + a.sent.streams;
  tell({ ...message, node: 'nobody', keyspaces: [] });
  tell({ ...message, isAnswer: true, keyspaces: [] });
  assert.equal(a.sent.packets + a.sent.streams, sent);
  killAll(nodes);
});

// @shows saving-13
test('fetched entries are not gossiped if all members compare', () => {
  const cluster = new FakeCluster(NO_LINKS);
  const [a, , c] = cluster.startOn('prod', ['a', 'b', 'c']) as [FakeNode, FakeNode, FakeNode];
  deaf(cluster, [c], () => a.engine.writer.set(at('k'), encode('x')));
  assert.ok(cluster.clock.runUntil(() => view(c)['k'] === 'x', 60_000));
  const types = new Set<number>();
  cluster.packet = cluster.stream = (from: FakeNode, _to: unknown, bytes: Uint8Array) => {
    if (from === c) types.add(decodeGossip(bytes).type);
  };
  assert.equal(c.engine.stats().queued.relay, 0);
  cluster.clock.runFor(400);
  assert.deepEqual([...types], [GOSSIP_TYPE.comparison]);
});

test('false checksums cost one comparison at a time and change no entry', () => {
  const cluster = new FakeCluster({ ...NO_LINKS, tables: { bulkSyncIntervalMs: false } });
  const nodes = cluster.startOn('prod', ['a', 'b', 'c']);
  const [a] = nodes as [FakeNode];
  a.engine.writer.set(at('k'), encode('x'));
  cluster.clock.runFor(5_000);
  for (const peer of ['b', 'c', 'b']) a.engine.events.probeAnswered(peer, new Uint8Array(8));
  cluster.clock.runFor(499);
  assert.equal(counter(nodes, 'tables.comparisons.begun'), 0);
  cluster.clock.runFor(5_000);
  assert.equal(counter(nodes, 'tables.comparisons.begun'), 1);
  assert.equal(counter(nodes, 'tables.comparisons.sent'), 0);
  for (const node of nodes) assert.deepEqual(view(node), { k: 'x' });
});

// @shows saving-28
slow('a joiner receives one copy of the tables, plus the ranges that the copy lacked', async () => {
  for (const hasUnspreadWrites of [false, true]) {
    const cluster = new FakeCluster({ ...NO_LINKS, tables: { bulkSyncIntervalMs: false } });
    const nodes = cluster.startOn('prod', ['a', 'b', 'c', 'd']);
    for (const { engine, localName } of nodes) {
      // Up to 16 KiB of a member's entries are sent again, without a comparison.
      const value = encode('x'.repeat(100));
      for (let i = 0; i < 200; i += 1) engine.writer.set(at(`${localName}${i}`), value);
      engine.writer.set({ ...at(localName), keyspace: asKeyspace('prod\0') }, encode('lasting'));
    }
    cluster.clock.runFor(5_000);
    deaf(cluster, nodes, () => {
      if (!hasUnspreadWrites) return;
      for (const { engine, localName } of nodes)
        engine.writer.set(at(`${localName}7`), encode('y'));
    });
    const late = cluster.start('late');
    cluster.join(late);
    let isSynced = false;
    late.engine.joinNetwork('prod', { done: () => (isSynced = true) });
    assert.ok(await cluster.until(() => isSynced, 500));
    assert.equal(late.engine.stats().entries, 804);
    const updated = Object.values(view(late)).filter((value) => value === 'y');
    assert.equal(updated.length, hasUnspreadWrites ? 4 : 0);
    // Repeated attachments count as stale too.
    const repeats = counter([late], 'tables.dropped.stale');
    assert.ok(repeats <= (hasUnspreadWrites ? 110 : 15), `${repeats}`);
  }
});

test('a joiner asks the other members when the full copy stalls', () => {
  const cluster = new FakeCluster(NO_LINKS);
  for (const { engine, localName } of cluster.startOn('prod', ['a', 'b', 'c']))
    engine.writer.set(at(localName), encode('x'));
  cluster.clock.runFor(20_000);
  const late = cluster.start('late');
  cluster.join(late);
  const send = late.sendStream.bind(late);
  late.sendStream = () => {
    late.sendStream = send;
  };
  late.engine.joinNetwork('prod');
  cluster.clock.runFor(1_100);
  assert.equal(Object.keys(view(late)).length, 2);
});

fullOnly(
  'tables that exceed one comparison are fetched whole if more than a third is missing',
  () => {
    // Each network takes 17 ranges, and one comparison has room for 2,048.
    const networks = Array.from({ length: 130 }, (_, i) => `n${i}`);
    for (const [size, wholeRequests] of [
      [512, 1],
      [300, 0],
    ] as const) {
      const cluster = new FakeCluster(NO_LINKS);
      const nodes = cluster.startAll(['a', 'b']);
      const [a, b] = nodes as [FakeNode, FakeNode];
      for (const { engine } of nodes) for (const network of networks) engine.joinNetwork(network);
      cluster.clock.runFor(2_000);
      deaf(cluster, nodes, () => {
        for (let time = 1; time <= size; time += 1) {
          const holders = (time * 256) % size < 256 ? nodes : [a];
          for (const network of networks) storeLasting(holders, network, time);
        }
      });
      cluster.clock.runFor(40_000);
      assert.equal(b.engine.stats().entries, size * networks.length);
      assert.equal(counter(nodes, 'tables.comparisons.whole'), wholeRequests);
    }
  },
);

function storeLasting(nodes: readonly FakeNode[], network: string, time: number): void {
  const write = {
    ...at(`${time}`),
    network: `${network}\0`,
    owner: 'gone',
    time,
    value: encode('x'),
  };
  const event = encodeTableEvent({ ...write, kind: 'create', residualReapSeconds: 0 });
  for (const { engine } of nodes)
    engine.events.onUserMessage(wrapGossip(GOSSIP_TYPE.tableEvent, event));
}

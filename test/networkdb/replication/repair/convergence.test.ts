// The `converged` event and the lag per member.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace } from '../../../../src/codec/index.ts';
import type { Converged } from '../../../../src/networkdb/index.ts';
import { utf8 } from '../../../../src/networkdb/index.ts';
import { DEFAULT_TABLES_OPTIONS } from '../../../../testkit/default-options.ts';
import { DbCluster } from '../../../../testkit/cluster.ts';
import type { FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { encode, FakeCluster } from '../../../../testkit/peers/fake-membership.ts';
import { slow } from '../../../support/slow.ts';

const at = (key: string) => ({ keyspace: asKeyspace('prod'), table: 't', key });

function listen({ engine }: FakeNode): Converged[] {
  const events: Converged[] = [];
  engine.convergence.start((event) => events.push(event));
  return events;
}

slow(
  'converged comes once per change, and costs traffic only while it has a listener',
  async () => {
    const cluster = new DbCluster();
    const dbs = (await cluster.spawnJoinedDbs(3)).map(({ db }) => db);
    for (const db of dbs) await cluster.settle(db.joinNetwork('prod'));
    const tables = dbs.map((db) => db.network('prod')?.table('t', utf8()));
    const [db] = dbs;
    assert.ok(db);
    const sentBytes = () => db.stats().tables.counters['tables.comparisons.bytes'];
    const seen: string[] = [];
    const listener = ({ network, confirmed }: Converged): void => {
      seen.push(`${network} ${confirmed.length} ${tables.map((table) => table?.size).join()}`);
    };
    db.on('converged', listener);
    cluster.runFor(5_000);
    tables[1]?.set('k', 'x');
    cluster.runFor(5_000);
    const before = sentBytes();
    cluster.runFor(5_000);
    db.off('converged', listener);
    tables[1]?.set('l', 'x');
    cluster.runFor(5_000);
    assert.deepEqual(seen, ['prod 2 0,0,0', 'prod 2 1,1,1']);
    assert.equal(sentBytes(), before);
    db.on('converged', listener);
    await cluster.close();
  },
);

test('converged waits for an unreachable member until it fails, and comes again when it returns', () => {
  const cluster = new FakeCluster({ detectMs: 10_000 });
  const [a] = cluster.startOn('prod', ['a', 'b', 'c']) as [FakeNode];
  cluster.clock.runFor(10_000);
  cluster.partition(['c']);
  a.engine.writer.set(at('k'), encode('x'));
  const events = listen(a);
  cluster.clock.runFor(9_000);
  assert.equal(events.length, 0);
  assert.ok((a.engine.stats().lag['c']?.checkedAgoMs ?? 0) >= 9_000);
  cluster.clock.runFor(3_000);
  assert.deepEqual(Object.keys(a.engine.stats().lag), ['b']);
  cluster.heal();
  cluster.clock.runFor(30_000);
  assert.deepEqual(
    events.map(({ confirmed }) => confirmed.join()),
    ['b', 'b,c'],
  );
});

test('Go members are unverified and have no lag', () => {
  const cluster = new FakeCluster();
  const nodes = ['a', 'b', 'go'].map((name) => cluster.start(name));
  const [a, , go] = nodes as [FakeNode, FakeNode, FakeNode];
  go.metadata = new Uint8Array(0);
  for (const node of nodes) cluster.join(node);
  for (const { engine } of nodes) engine.joinNetwork('prod');
  const events = listen(a);
  cluster.clock.runFor(20_000);
  assert.deepEqual(events, [{ network: 'prod', confirmed: ['b'], unverified: ['go'] }]);
  assert.deepEqual(Object.keys(a.engine.stats().lag), ['b']);
});

slow('many networks converge with at most 32 requests per tick', () => {
  const cluster = new FakeCluster();
  const nodes = cluster.startAll(['a', 'b']);
  for (let i = 0; i < 100; i += 1) for (const { engine } of nodes) engine.joinNetwork(`n${i}`);
  cluster.clock.runFor(10_000);
  const [a] = nodes as [FakeNode];
  const before = a.sent.packets;
  const events = listen(a);
  cluster.clock.runFor(600);
  assert.equal(a.sent.packets - before, 32);
  cluster.clock.runFor(2_000);
  assert.equal(events.length, 100);
});

slow('a member that keeps lacking entries has a growing lag and prevents converged', () => {
  const limits = { ...DEFAULT_TABLES_OPTIONS.limits, maxEntries: 100 };
  const cluster = new FakeCluster({ tables: { limits } });
  const [a, b] = cluster.startOn('prod', ['a', 'b']) as [FakeNode, FakeNode];
  for (let i = 0; i < 120; i += 1) a.engine.writer.set(at(`k${i}`), encode('x'));
  const events = listen(a);
  cluster.clock.runFor(100_000);
  const lag = a.engine.stats().lag['b'];
  assert.equal(lag?.missingEntries, 20);
  assert.ok(lag.behindMs > 60_000);
  assert.equal(b.engine.stats().lag['a']?.missingEntries, 0);
  assert.equal(events.length, 0);
  for (let i = 0; i < 20; i += 1) a.engine.writer.delete(at(`k${i}`));
  cluster.clock.runFor(40_000);
  const { missingEntries, behindMs } = a.engine.stats().lag['b'] ?? {};
  assert.deepEqual([missingEntries, behindMs, events.length], [0, 0, 1]);
});

// @shows saving-33
slow('writes in flight are not lag', () => {
  const cluster = new FakeCluster({ delayMs: 50 });
  const [a] = cluster.startOn('prod', ['a', 'b']) as [FakeNode];
  for (let i = 0; i < 1_000; i += 1) {
    a.engine.writer.set(at(`k${i % 100}`), encode(`${i}`));
    cluster.clock.runFor(20);
    assert.equal(a.engine.stats().lag['b']?.missingEntries, 0);
  }
  assert.ok((a.engine.stats().lag['b']?.checkedAgoMs ?? Infinity) < 15_000);
});

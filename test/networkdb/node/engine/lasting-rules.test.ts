// Lasting entries belong to their network. These engine tests cover their replication and visibility.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace } from '../../../../src/codec/index.ts';
import type { CreateChange, Table } from '../../../../src/networkdb/index.ts';
import { readBytes, toChange } from '../../../../src/networkdb/replica/watch/change.ts';
import { Network, utf8 } from '../../../../src/networkdb/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import type { FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { FakeCluster } from '../../../../testkit/peers/fake-membership.ts';
import { slow } from '../../../support/slow.ts';
import { joinAll } from '../../copies/readiness/replicas.ts';

const LASTS = { lifetime: 'network' } as const;
const NO_BYTES = new Uint8Array(0);

/** Joins a network and opens its table of flags. */
function flagsOf({ engine }: FakeNode): Table<string> {
  return new Network(engine, 'prod').table('flags', utf8(), LASTS);
}

/** Records every message that a node receives from now on. */
function heardBy({ engine }: FakeNode): Uint8Array[] {
  const heard: Uint8Array[] = [];
  const { events } = engine;
  const message = events.onUserMessage.bind(events);
  events.onUserMessage = (bytes, from) => {
    heard.push(bytes);
    message(bytes, from);
  };
  return heard;
}

slow('Go members receive no lasting entries and keep working', () => {
  const cluster = new FakeCluster({ loss: 0.2 });
  const nodes = ['a', 'b', 'c', 'd', 'e'].map((name) => cluster.start(name));
  const [a, first, c, go, e] = nodes;
  assert.ok(a && first && c && go && e);
  first.metadata = NO_BYTES;
  go.metadata = NO_BYTES;
  const heard = [first, go].map(heardBy);
  for (const node of nodes) cluster.join(node);
  const flags = [a, c, e].map(flagsOf);
  const services = [first, go].map(({ engine }) => new Network(engine, 'prod').table('up', utf8()));
  const ours = new Network(a.engine, 'other').table('up', utf8());
  cluster.clock.runFor(2_000);
  flags[0]?.set('small', 'a flag');
  flags[1]?.set('large', 'a flag'.repeat(1_000));
  flags[2]?.set('gone', 'a flag');
  flags[2]?.delete('gone');
  ours.set('a', 'here');
  services[0]?.set('first', 'here');
  cluster.clock.runFor(120_000);
  for (const table of flags) {
    assert.equal(table.get('small'), 'a flag');
    assert.equal(table.get('large')?.length, 6_000);
    assert.equal(table.has('gone'), false);
  }
  assert.equal(services[1]?.get('first'), 'here');
  const text = Buffer.concat(heard.flat()).toString('latin1');
  assert.match(text, /here/);
  assert.doesNotMatch(text, /a flag|prod\0/);
  for (const { engine } of [first, go])
    assert.equal(engine.stats().counters['tables.dropped.type'], undefined);
});

slow('a joiner gets every lasting entry even if nearly all other members are new too', async () => {
  const cluster = new FakeCluster({ tables: { bulkSyncIntervalMs: false } });
  const [admin, old] = cluster.startAll(['admin', 'old']);
  assert.ok(admin && old);
  const [written] = [flagsOf(admin), flagsOf(old)];
  cluster.clock.runFor(1_000);
  written.set('dark', 'on');
  const others = Array.from({ length: 1_023 }, (_, at) => `flag-${at}`);
  for (const key of others) written.set(key, 'on');
  cluster.clock.runFor(1_000);
  cluster.crash(admin);
  cluster.clock.runFor(5_000);
  const fresh = cluster.startAll(['f1', 'f2', 'f3', 'f4', 'f5', 'f6', 'f7', 'f8', 'f9']);
  let joined = 0;
  for (const node of fresh) {
    node.engine.joinNetwork('prod', {
      done: () => {
        joined += 1;
        const entry = node.engine.state.store.visible(asKeyspace('prod\0'), 'flags', 'dark');
        const held = entry && (toChange({ kind: 'create', entry }, readBytes) as CreateChange);
        assert.equal(held?.owner, 'admin');
        assert.equal(held.network, 'prod');
        const { store } = node.engine.state;
        assert.ok(others.every((key) => store.visible(asKeyspace('prod\0'), 'flags', key)));
      },
    });
  }
  await cluster.sleep(5_000);
  assert.equal(joined, fresh.length);
});

// @shows joins-1
test('a join waits for thousands of lasting entries whose writer has gone', async () => {
  const config = { tables: { bulkSyncIntervalMs: false } } as const;
  await simulate({ seed: 1, nodes: 2, config }, async (world) => {
    const [admin] = await joinAll(world);
    const written = admin!.table('flags', utf8(), LASTS);
    for (let at = 0; at < 2_000; at += 1) written.set(`flag-${at}`, 'on');
    await world.sleep(2_000);
    world.node('n1').crash();
    await world.until(() => world.hasOneView());
    const { db } = await world.spawn();
    assert.equal((await db.joinNetwork('prod')).table('flags', utf8(), LASTS).size, 2_000);
  });
});

test('a table has one lifetime per network, and lasting tables reject owner-only writes', () => {
  const cluster = new FakeCluster();
  const [a, b] = cluster.startAll(['a', 'b']);
  assert.ok(a && b);
  const [ours, theirs] = [new Network(a.engine, 'prod'), new Network(b.engine, 'prod')];
  cluster.clock.runFor(1_000);
  ours.table('flags', utf8(), LASTS).set('dark', 'on');
  ours.table('services', utf8()).set('a', 'here');
  cluster.clock.runFor(1_000);
  const refused = {
    code: 'ERR_TABLE_LIFETIME',
    fields: { network: 'prod', table: 'flags', lifetime: 'network' },
  };
  assert.throws(() => ours.table('flags'), refused);
  assert.throws(() => theirs.table('flags', utf8()), refused);
  assert.throws(() => theirs.table('services', utf8(), LASTS), { code: 'ERR_TABLE_LIFETIME' });
  assert.equal(theirs.table('flags', utf8(), LASTS).get('dark'), 'on');
  for (const options of [{ lifetime: 'ever' }, { ...LASTS, writers: 'owner' }]) {
    assert.throws(() => ours.table('x', utf8(), options as never), {
      code: 'ERR_ARGUMENT_INVALID',
    });
  }
  assert.throws(() => new Network(a.engine, 'x\0'), { code: 'ERR_NAME_INVALID' });
});

test('watches report lasting entries under their network name, including local writes', async () => {
  const cluster = new FakeCluster();
  const [a] = cluster.startAll(['a', 'b']);
  assert.ok(a);
  const prod = new Network(a.engine, 'prod');
  const flags = prod.table('flags', utf8(), LASTS);
  const services = prod.table('services', utf8());
  flags.set('dark', 'on');
  services.set('a', 'here');
  const watches = [flags.watch(), prod.watch(), a.watch(), services.watch({ local: true })];
  flags.update('dark', 'off');
  flags.delete('dark');
  services.delete('a');
  const told: string[][] = [];
  for (const watch of watches) {
    const changes: string[] = [];
    for (let left = watch === watches[3] ? 2 : 3; left > 0; left -= 1) {
      const { value } = await watch.next();
      assert.ok(value !== undefined && value.kind !== 'resync');
      changes.push(`${value.kind} ${value.network} ${value.table}`);
    }
    told.push(changes);
    await watch.return();
  }
  const ofFlags = ['create', 'update', 'delete'].map((kind) => `${kind} prod flags`);
  const ofServices = ['create prod services', 'delete prod services'];
  assert.deepEqual(told, [ofFlags, ofFlags, ofFlags, ofServices]);
});

test('concurrent writes to a lasting entry converge, and the conflict names the network', () => {
  const cluster = new FakeCluster();
  const nodes = cluster.startAll(['a', 'b', 'c']);
  const tables = nodes.map(flagsOf);
  cluster.clock.runFor(2_000);
  const timeOf = (at: number): number => nodes[at]?.engine.stats().clocks.table ?? 0;
  for (let i = 0; timeOf(0) < timeOf(1); i += 1) tables[0]?.set(`other-${i}`, '');
  for (let i = 0; timeOf(1) < timeOf(0); i += 1) tables[1]?.set(`other-${i}`, '');
  tables[0]?.set('dark', 'of a');
  tables[1]?.set('dark', 'of b');
  cluster.clock.runFor(1_000);
  const seen = new Set(tables.map((table) => table.get('dark')));
  assert.equal(seen.size, 1);
  for (const { conflicts } of nodes.slice(0, 2)) {
    const [{ network, winner, loser } = {}] = conflicts as Record<string, unknown>[];
    assert.deepEqual({ network, winner, loser }, { network: 'prod', winner: 'b', loser: 'a' });
  }
});

test('leaving a network drops its lasting entries locally, and rejoining restores them', () => {
  const cluster = new FakeCluster();
  const [a, b] = cluster.startAll(['a', 'b']);
  assert.ok(a && b);
  const ours = new Network(a.engine, 'prod');
  const table = ours.table('flags', utf8(), LASTS);
  const theirs = flagsOf(b);
  cluster.clock.runFor(1_000);
  table.set('dark', 'on');
  cluster.clock.runFor(1_000);
  ours.leave();
  assert.equal(table.has('dark'), false);
  assert.throws(() => table.set('dark', 'off'), { code: 'ERR_NETWORK_NOT_JOINED' });
  cluster.clock.runFor(60_000);
  assert.equal(theirs.get('dark'), 'on');
  const again = flagsOf(a);
  cluster.clock.runFor(2_000);
  assert.equal(again.get('dark'), 'on');
});

slow('a joiner does not fetch the lasting entries from every member', () => {
  const cluster = new FakeCluster({ tables: { bulkSyncIntervalMs: false } });
  const nodes = cluster.startAll(['a', 'b', 'c', 'd', 'e', 'f', 'g']);
  const [table] = nodes.map(flagsOf);
  cluster.clock.runFor(2_000);
  for (let i = 0; i < 2_000; i += 1) table?.set(`key-${i}`, 'x'.repeat(100));
  cluster.clock.runFor(10_000);
  const sent = (): number =>
    nodes.reduce((sum, { engine }) => sum + (engine.stats().counters['tables.sync.bytes'] ?? 0), 0);
  const before = sent();
  const late = cluster.start('late');
  cluster.join(late);
  const joined = flagsOf(late);
  cluster.clock.runFor(5_000);
  assert.equal(joined.size, 2_000);
  const tables = (sent() - before) / (2_000 * 100);
  // Two copies: one from the full sync and one from the writer.
  assert.ok(tables > 1 && tables < 4, `${tables} tables`);
});

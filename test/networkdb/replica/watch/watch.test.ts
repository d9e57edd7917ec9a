import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { test } from 'node:test';

import { asKeyspace } from '../../../../src/codec/index.ts';
import type { Keyspace } from '../../../../src/codec/index.ts';
import type { Change } from '../../../../src/networkdb/index.ts';
import { json } from '../../../../src/networkdb/index.ts';
import type { SimNode } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { decode, encode, FakeCluster } from '../../../../testkit/peers/fake-membership.ts';
import { slow } from '../../../support/slow.ts';
import { pair } from './pair.ts';

/*
 * A watch's initial entries plus its changes must always add up to the current table.
 */

const at = (
  key: string,
  table = 't',
  network = 'prod',
): { keyspace: Keyspace; table: string; key: string } => ({
  keyspace: asKeyspace(network),
  table,
  key,
});

const text = (change: Change): string => {
  switch (change.kind) {
    case 'resync':
      return 'resync';
    case 'create':
      return `create ${change.key}=${decode(change.value)} by ${change.owner}`;
    case 'update':
      return `update ${change.key}=${decode(change.value)} was ${decode(change.previous)}`;
    case 'delete':
      return `delete ${change.key} was ${decode(change.previous)}`;
  }
};

/** Reads `count` changes as text. They must already be available. */
async function take(watch: AsyncIterator<Change>, count: number): Promise<string[]> {
  const seen: string[] = [];
  for (let i = 0; i < count; i += 1) {
    const result = await watch.next();
    seen.push(result.done === true ? 'end' : text(result.value));
  }
  return seen;
}

test('a watch yields the existing entries, then every visible change', async () => {
  const { cluster, a, b } = pair('prod');
  a.engine.writer.create(at('k1'), encode('1'));
  a.engine.writer.create(at('k2'), encode('2'));
  cluster.clock.runFor(100);
  const watch = b.watch();
  a.engine.writer.update(at('k1'), encode('1b'));
  a.engine.writer.delete(at('k2'));
  a.engine.writer.create(at('k3'), encode(''));
  cluster.clock.runFor(100);
  assert.deepEqual(await take(watch, 2), ['create k1=1 by a', 'create k2=2 by a']);
  const rest = await take(watch, 3);
  assert.deepEqual(rest.sort(), ['create k3= by a', 'delete k2 was 2', 'update k1=1b was 1']);
  cluster.leave(a);
  cluster.clock.runFor(6_000);
  assert.deepEqual((await take(watch, 2)).sort(), ['delete k1 was 1b', 'delete k3 was ']);
  b.engine.stop();
  assert.deepEqual(await take(watch, 1), ['end']);
});

test('the initial entries are a snapshot from when the watch was created', async () => {
  const { cluster, a, b } = pair('prod');
  a.engine.writer.create(at('k1'), encode('1'));
  a.engine.writer.create(at('k2'), encode('2'));
  cluster.clock.runFor(100);
  const watch = b.watch();
  cluster.crash(a);
  cluster.clock.runFor(3_000);
  assert.deepEqual(await take(watch, 2), ['create k1=1 by a', 'create k2=2 by a']);
  assert.deepEqual((await take(watch, 2)).sort(), ['delete k1 was 1', 'delete k2 was 2']);
});

test('local entries and writes are reported only with the local option', async () => {
  const { a, b } = pair('prod');
  a.engine.writer.create(at('before'), encode('1'));
  const remote = a.watch();
  const local = a.watch({}, { local: true });
  a.engine.writer.create(at('after'), encode('2'));
  a.engine.writer.set(at('after'), encode('3'));
  a.engine.writer.delete(at('before'));
  assert.deepEqual(await take(local, 4), [
    'create before=1 by a',
    'create after=2 by a',
    'update after=3 was 2',
    'delete before was 1',
  ]);
  assert.equal(remote.bufferedCount, 0);
  a.engine.leaveNetwork('prod');
  assert.deepEqual(await take(local, 1), ['delete after was 3']);
  assert.ok(b.isUp);
});

test('filters match whole names and key prefixes', async () => {
  const cluster = new FakeCluster();
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  for (const node of [a, b]) node.engine.joinNetwork('prod2');
  cluster.clock.runFor(500);
  for (const network of ['prod', 'prod2']) {
    for (const table of ['t', 't2']) {
      a.engine.writer.create(at('x/1', table, network), encode('1'));
      a.engine.writer.create(at('y/1', table, network), encode('1'));
    }
  }
  cluster.clock.runFor(500);
  const cases: [object, number][] = [
    [{}, 8],
    [{ network: 'prod' }, 4],
    [{ table: 't' }, 4],
    [{ network: 'prod', table: 't' }, 2],
    [{ prefix: 'x/' }, 4],
    [{ network: 'prod2', table: 't2', prefix: 'y' }, 1],
    [{ network: 'pro' }, 0],
  ];
  const watches = cases.map(([filter]) => b.watch(filter));
  for (const network of ['prod', 'prod2']) {
    for (const table of ['t', 't2']) {
      a.engine.writer.update(at('x/1', table, network), encode('2'));
      a.engine.writer.update(at('y/1', table, network), encode('2'));
    }
  }
  cluster.clock.runFor(500);
  b.engine.stop();
  for (const [i, [filter, count]] of cases.entries()) {
    const watch = watches[i];
    assert.ok(watch);
    const seen = await take(watch, 2 * count + 1);
    const kinds = seen.map((line) => line.split(' ')[0]);
    const expected = [
      ...Array.from({ length: count }, () => 'create'),
      ...Array.from({ length: count }, () => 'update'),
      'end',
    ];
    assert.deepEqual(kinds, expected, JSON.stringify(filter));
  }
});

// @shows reads-7
test('a slow reader gets an overflow error', async () => {
  const { cluster, a, b } = pair('prod');
  const watch = b.watch({}, { buffer: 3 });
  for (let i = 0; i < 4; i += 1) a.engine.writer.create(at(`k${i}`), encode('v'));
  cluster.clock.runFor(100);
  await assert.rejects(watch.next(), { code: 'ERR_WATCH_OVERFLOW' });
  assert.deepEqual(await take(watch, 1), ['end']);
  assert.equal(b.engine.stats().watchers, 0);
});

test('in resync mode, a slow reader gets a resync and then the current entries', async () => {
  const { cluster, a, b } = pair('prod');
  const watch = b.watch({}, { buffer: 3, overflow: 'resync' });
  for (let i = 0; i < 5; i += 1) {
    a.engine.writer.create(at(`k${i}`), encode('v'));
    cluster.clock.runFor(50);
  }
  assert.deepEqual(await take(watch, 6), [
    'resync',
    'create k0=v by a',
    'create k1=v by a',
    'create k2=v by a',
    'create k3=v by a',
    'create k4=v by a',
  ]);
});

slow('each resync delivers every entry, however fast the entries change', async () => {
  const { cluster, a, b } = pair('prod');
  const keys = Array.from({ length: 20 }, (_, i) => `k${i}`);
  for (const key of keys) a.engine.writer.create(at(key), encode('0'));
  cluster.clock.runFor(200);
  const watch = b.watch({}, { buffer: 3, overflow: 'resync' });
  const seen: string[] = [];
  for (let turn = 1; turn <= 50; turn += 1) {
    for (const key of keys) a.engine.writer.update(at(key), encode(String(turn)));
    cluster.clock.runFor(100);
    seen.push(...(await take(watch, 1)));
  }
  const shown = (value: number): string[] =>
    keys.map((key) => `create ${key}=${value} by a`).sort();
  assert.deepEqual(seen.slice(0, 20).sort(), shown(0));
  assert.equal(seen[20], 'resync');
  assert.deepEqual(seen.slice(21, 41).sort(), shown(21), 'what was there when it began again');
  await watch.return();
});

test('a resync during a failure contains no entries of the failed node', async () => {
  const { cluster, a, b } = pair('prod');
  for (let i = 0; i < 10; i += 1) a.engine.writer.create(at(`k${i}`), encode('v'));
  cluster.clock.runFor(200);
  const watch = b.watch({}, { buffer: 4, overflow: 'resync' });
  cluster.crash(a);
  cluster.clock.runFor(3_000);
  b.engine.stop();
  assert.deepEqual(await take(watch, 2), ['resync', 'end']);
});

test('an abort rejects the pending read with its reason and removes the watcher', async () => {
  const { b } = pair('prod');
  const controller = new AbortController();
  const watch = b.watch({}, { signal: controller.signal });
  const waiting = watch.next();
  const reason = new Error('enough');
  controller.abort(reason);
  await assert.rejects(waiting, reason);
  assert.deepEqual(await take(watch, 1), ['end']);
  assert.equal(b.engine.stats().watchers, 0);
  const late = b.watch({}, { signal: controller.signal });
  await assert.rejects(late.next(), reason);
  assert.equal(b.engine.stats().watchers, 0);
});

test('breaking out of the loop ends the watch', async () => {
  const { cluster, a, b } = pair('prod');
  a.engine.writer.create(at('k'), encode('v'));
  cluster.clock.runFor(100);
  for await (const change of b.watch()) {
    assert.equal(change.kind, 'create');
    break;
  }
  assert.equal(b.engine.stats().watchers, 0);
});

test('mutating written or returned bytes does not affect stored values', async () => {
  const { cluster, a, b } = pair('prod');
  // A Buffer, whose slices share its memory.
  const mine = Buffer.from('v');
  a.engine.writer.create(at('k'), mine);
  mine.fill(0);
  cluster.clock.runFor(100);
  const { value } = (await b.watch().next()) as { value: Change };
  assert.ok(value.kind === 'create');
  value.value.fill(0);
  b.get(at('k'))?.value.fill(0);
  a.get(at('k'))?.value.fill(0);
  const { value: own } = (await a.watch({}, { local: true }).next()) as { value: Change };
  assert.ok(own.kind === 'create');
  own.value.fill(0);
  assert.equal(decode(b.get(at('k'))?.value ?? mine), 'v');
  assert.equal(decode(a.get(at('k'))?.value ?? mine), 'v');
});

test("a watch runs a schema in the context of its reader, and not in the writer's", async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    const request = new AsyncLocalStorage<string>();
    const contexts: unknown[] = [];
    const checked = json((value: unknown) => contexts.push(request.getStore()) && value);
    const network = await (world.nodes[0] as SimNode).db.joinNetwork('n');
    const reads = request.run('reader', () => [
      network.table('t', checked).watch({ local: true }).next(),
      network
        .table('t', checked)
        .watch({ local: true, batch: { max: 1 } })
        .next(),
    ]);
    request.run('writer', () => network.table('t', json()).set('k', 1));
    await Promise.all(reads);
    request.disable();
    assert.deepEqual(contexts, ['reader', 'reader']);
  });
});

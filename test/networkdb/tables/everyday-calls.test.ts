import assert from 'node:assert/strict';
import { test } from 'node:test';
import { format, inspect } from 'node:util';

import type { Change, Network, NetworkDB } from '../../../src/index.ts';
import { json, Table, utf8 } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';

/*
 * Watches of one key or of new changes, `waitFor()`, `count()`, `forEach()` and `console.log()`.
 */

interface Scene {
  readonly world: World;
  readonly db: NetworkDB;
  readonly network: Network;
  readonly ours: Table<string>;
  readonly theirs: Table<string>;
  readonly warnings: string[];
}

async function withPair(run: (scene: Scene) => unknown): Promise<void> {
  await simulate({ nodes: 2 }, async (world) => {
    const { db } = world.nodes[0]!;
    const network = await db.joinNetwork('shop');
    const theirs = (await world.nodes[1]!.db.joinNetwork('shop')).table('t', utf8());
    const warnings: string[] = [];
    db.on('warning', ({ message }) => warnings.push(message));
    await run({ world, db, network, ours: network.table('t', utf8()), theirs, warnings });
  });
}

function record(table: Table<string>, options: object): string[] {
  const seen: string[] = [];
  const note = (change: Change<string>): void =>
    void seen.push(change.kind === 'resync' ? 'resync' : `${change.kind} ${change.key}`);
  table.subscribe(note, options);
  return seen;
}

test('a watch of one key skips longer keys, which do not fill its buffer either', () =>
  withPair(async ({ world, db, network, ours, theirs }) => {
    for (const key of ['bet', 'beta', 'beta2', 'gamma2']) theirs.set(key, 'on');
    await world.sleep(1_000);
    const [beta, gamma] = [
      record(ours, { key: 'beta', buffer: 1 }),
      record(ours, { key: 'gamma' }),
    ];
    const others = [network.watch({ key: 'beta2' }), db.watch({ key: 'beta2' })];
    for (let at = 0; at < 50; at += 1) theirs.set(`beta${at}`, 'off');
    theirs.delete('beta');
    theirs.set('gamma', 'on');
    await world.sleep(1_000);
    assert.deepEqual([beta, gamma], [['create beta', 'delete beta'], ['create gamma']]);
    for (const watch of others) {
      for (const kind of ['create', 'update']) {
        const change = (await watch.next()).value as { kind: string; key: string };
        assert.deepEqual([change.kind, change.key], [kind, 'beta2']);
      }
    }
    assert.throws(() => ours.watch({ key: 'a', prefix: 'a' }), /key or prefix, not both/);
    assert.throws(() => ours.watch({ key: '' }), { code: 'ERR_NAME_INVALID' });
  }));

test('a watch without the existing entries reports later changes, and all entries after a resync', () =>
  withPair(async ({ world, db, ours }) => {
    ours.set('old', 'on');
    const options = { existing: false, local: true };
    const seen = record(ours, options);
    const slow = record(ours, { ...options, buffer: 1, overflow: 'resync' });
    const [batches, all] = [ours.watch({ ...options, batch: { ms: 10 } }), db.watch(options)];
    await ours.subscribe(() => undefined, options).ready;
    await world.sleep(100);
    assert.deepEqual([seen.length, slow.length], [0, 0]);
    for (const key of ['old', 'a', 'b']) ours.set(key, 'off');
    await world.sleep(100);
    assert.deepEqual(seen, ['update old', 'create a', 'create b']);
    assert.deepEqual(slow.slice(-4), ['resync', 'create a', 'create b', 'create old']);
    assert.equal((await batches.next()).value?.length, 3);
    assert.equal((await all.next()).value?.kind, 'update');
  }));

test('waitFor() resolves with a value that exists, or that any member writes, and leaves no watch', () =>
  withPair(async ({ world, db, ours, theirs }) => {
    const { watchers } = db.stats().tables;
    const waits = Promise.all([ours.waitFor('remote'), ours.waitFor('local')]);
    theirs.set('remote2', 'wrong');
    await world.sleep(1_000);
    theirs.set('remote', '');
    ours.set('local', 'mine');
    assert.deepEqual(await waits, ['', 'mine']);
    assert.equal(await ours.waitFor('local', { timeoutMs: 0 }), 'mine');
    assert.equal(db.stats().tables.watchers, watchers);
  }));

test('waitFor() waits on past an unreadable value, and reports it once', () =>
  withPair(async ({ world, network, ours }) => {
    ours.set('k', '{');
    let reports = 0;
    const waiting = network.table('t', json(), { onUnreadable: () => (reports += 1) }).waitFor('k');
    await world.sleep(100);
    ours.set('k', 'null');
    assert.deepEqual([await waiting, reports], [null, 1]);
  }));

test('waitFor() rejects for an aborted signal even if the key has a value', () =>
  withPair(async ({ ours }) => {
    ours.set('k', 'v');
    const signal = AbortSignal.abort(new Error('gone'));
    await assert.rejects(ours.waitFor('k', { signal }), /gone/);
    assert.equal(await ours.waitFor('k', { signal: new AbortController().signal }), 'v');
  }));

test('waitFor() ends with its timeout, its signal or the node, and names no secret key', () =>
  withPair(async ({ db, network, ours }) => {
    const { watchers } = db.stats().tables;
    await assert.rejects(ours.waitFor('k', { timeoutMs: 50 }), {
      code: 'ERR_TIMEOUT',
      message: /waiting for the key "k" in the table t$/,
    });
    const sessions = network.table('sessions', utf8(), { logKeys: false });
    await assert.rejects(sessions.waitFor('secret', { timeoutMs: 50 }), /for a key in the table/);
    const request = new AbortController();
    const aborted = ours.waitFor('k', { signal: request.signal });
    request.abort(new Error('gone'));
    await assert.rejects(aborted, /gone/);
    await assert.rejects(ours.waitFor(''), { code: 'ERR_NAME_INVALID' });
    assert.equal(db.stats().tables.watchers, watchers);
    await Promise.all([assert.rejects(ours.waitFor('k'), { code: 'ERR_CLOSED' }), db.close()]);
    await assert.rejects(ours.waitFor('k'), { code: 'ERR_CLOSED' });
  }));

test('count() counts a range, and forEach() walks a snapshot with the arguments of a Map', () =>
  withPair(({ ours }) => {
    for (const key of ['b', 'a/1', 'a/2', 'a/3']) ours.set(key, key.toUpperCase());
    ours.delete('a/3');
    const ranges = [undefined, { prefix: 'a/' }, { from: 'a/2' }, { limit: 1 }, { prefix: 'c' }];
    assert.deepEqual(
      ranges.map((range) => ours.count(range)),
      [3, 2, 2, 1, 0],
    );
    const seen: string[] = [];
    ours.forEach(function (this: string[], value, key, table) {
      this.push(`${key}=${value}`);
      table.set(`${key}+`, value);
    }, seen);
    assert.deepEqual([seen, ours.size], [['a/1=A/1', 'a/2=A/2', 'b=B'], 6]);
    assert.throws(() => ours.forEach(undefined as never), { code: 'ERR_ARGUMENT_INVALID' });
  }));

test('console.log() shows the size and first entries, hides secret ones, and never warns or throws', () =>
  withPair(async ({ db, network, ours, warnings }) => {
    const shown = (table: unknown): string => inspect(table).replace(/\s+/g, ' ');
    ours.set('a', '{"on":true}');
    ours.set('b', '{');
    const table = network.table('t', json());
    assert.equal(
      shown(table),
      "Table { name: 't', size: 2, first: Map(2) { 'a' => { on: true }, 'b' => Symbol(unreadable) } }",
    );
    for (let at = 0; at < 20; at += 1) ours.set(`k${at}`, '1');
    assert.match(shown(table), /size: 22, first: Map\(10\)/);
    network.table('t', utf8(), { logKeys: false });
    assert.equal(shown(table), "Table { name: 't', size: 22 }");
    assert.equal(shown(new Proxy(table, {})), "Table { name: 't' }");
    assert.match(shown(Object.create(Table.prototype)), /^Table/);
    assert.deepEqual(warnings, []);
    await db.close();
    assert.equal(shown(table), "Table { name: 't' }");
  }));

test('logging something that holds a table shows none of its entries, at any depth', () =>
  withPair(async ({ db, network, ours }) => {
    ours.set('url', 'the-password');
    const holders = [
      { ours },
      [ours],
      new Map([['settings', ours]]),
      Promise.resolve(ours),
      Object.assign(new Error('failed'), { ours }),
      new Error('failed', { cause: ours }),
      db,
      network,
    ];
    for (const holder of holders) {
      const texts = [0, 2, null, 1e20, Number.MAX_VALUE, Infinity].map((depth) =>
        inspect(holder, { depth }),
      );
      assert.doesNotMatch(texts.join() + format('%s %o', holder, holder), /the-password/);
    }
    assert.equal(inspect({ ours }), "{ ours: Table { name: 't', size: 1 } }");
    assert.match(format('settings:', ours), /the-password/);
  }));

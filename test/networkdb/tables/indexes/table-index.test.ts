import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

import protobufjs from 'protobufjs';

import type { Network, TableEntry, TableIndex, Warning } from '../../../../src/index.ts';
import { json, NetworkDB, protobuf, utf8 } from '../../../../src/index.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { createMemoryRuntime, simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';

/* What `model.test.ts` leaves out: codecs, types, the application's mistakes, and the work and memory of an index. */

interface Scene {
  readonly world: World;
  readonly node: SimNode;
  readonly network: Network;
  readonly warnings: Warning[];
}

async function alone(run: (scene: Scene) => unknown): Promise<void> {
  await simulate({ nodes: 1 }, async (world) => {
    const node = world.nodes[0]!;
    const warnings: Warning[] = [];
    node.db.on('warning', (warning) => warnings.push(warning));
    await run({ world, node, network: await node.db.joinNetwork('fleet'), warnings });
  });
}

const keysOf = (entries: readonly TableEntry<unknown>[]): string[] => entries.map(({ key }) => key);

slow('an index works with every codec, and has the type of its values', () =>
  alone(({ network }) => {
    const raw = network.table('raw');
    raw.set('k', Uint8Array.of(7));
    assert.deepEqual(raw.index((value) => `${value[0]}`).get('7'), [...raw.entries()]);

    const texts = network.table('texts', utf8());
    texts.set('k', 'é');
    assert.deepEqual(texts.index((value, key) => key + value).get('ké'), [...texts.entries()]);

    const type = protobufjs.parse('message M { optional string app = 1; }').root.lookupType('M');
    const messages = network.table('messages', protobuf<{ app: string }>(type));
    messages.set('k', { app: 'web' });
    assert.deepEqual(messages.index(({ app }) => app).get('web'), [...messages.entries()]);

    const checked = network.table(
      'checked',
      json((value) => ({ zone: String(value).toLowerCase() })),
    );
    network.table('checked', json()).set('k', 'FRA');
    const byZone: TableIndex<{ zone: string }> = checked.index(({ zone }) => zone);
    assert.deepEqual(byZone.get('fra')[0]?.value satisfies { zone: string } | undefined, {
      zone: 'fra',
    });
    // @ts-expect-error -- a term is a string
    checked.index(({ zone }) => zone.length);
  }),
);

test('results are frozen, and a term keeps its list until one of its entries changes', () =>
  alone(({ network }) => {
    const table = network.table('t', json<{ place: { zone: string } }>());
    const index = table.index(({ place }) => place.zone);
    table.set('a', { place: { zone: 'fra' } });
    const fra = index.get('fra');
    for (const result of [fra, fra[0], fra[0]!.value.place, index.get('none'), index.keys()])
      assert.ok(Object.isFrozen(result));
    table.set('b', { place: { zone: 'ams' } });
    assert.equal(index.get('fra'), fra);
    table.set('c', { place: { zone: 'fra' } });
    assert.deepEqual([keysOf(fra), keysOf(index.get('fra'))], [['a'], ['a', 'c']]);
    assert.ok(!Object.isFrozen(table.get('a')));
  }));

test('the function runs only in reads, once for each entry that has changed', () =>
  alone(async ({ world, network }) => {
    const table = network.table('t', utf8());
    const asked: string[] = [];
    const index = table.index((value, key) => (asked.push(key), value));
    for (const key of ['a', 'b', 'c']) table.set(key, 'old');
    await world.sleep(1_000);
    assert.deepEqual([[...asked], index.size, asked.splice(0)], [[], 1, ['a', 'b', 'c']]);
    for (const value of ['newer', 'new']) table.set('b', value);
    table.set('d', 'brief');
    table.delete('d');
    network.table('other', utf8()).set('a', 'new');
    await world.sleep(1_000);
    assert.deepEqual([[...asked], index.keys(), index.size, asked], [[], ['new', 'old'], 2, ['b']]);
  }));

test('an owner that fails and returns between two reads keeps its entries, listed once', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [here, there] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('fleet')));
    const table = here!.table('t', utf8());
    there!.table('t', utf8()).set('a', 'up');
    await there!.flush();
    const index = table.index((value) => value);
    assert.deepEqual(keysOf(index.get('up')), ['a']);
    world.cut('n1', 'n2');
    await world.until(() => table.size === 0);
    world.heal();
    await world.until(() => table.size === 1);
    assert.deepEqual(keysOf(index.get('up')), ['a']);
  });
});

test('a read leaves out overdue entries without expiring them, or those of other tables', () =>
  alone(({ node, network }) => {
    const [table, other] = ['t', 'other'].map((name) =>
      network.table(name, utf8(), { ttlMs: 1_000 }),
    );
    const index = table!.index((value) => value);
    for (const each of [table!, other!]) each.set('a', 'up');
    assert.equal(index.size, 1);
    table!.set('b', 'up');
    node.setDateOffset(1_000);
    assert.deepEqual([index.size, table!.size, other!.size], [0, 2, 1]);
    node.setDateOffset(0);
    assert.deepEqual(keysOf(index.get('up')), ['a', 'b']);
  }));

slow(
  'an index agrees with its table when most entries arrive, lose their owner or are overdue at once',
  async () => {
    await simulate({ nodes: 2 }, async (world) => {
      const [here, there] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('fleet')));
      const [table, theirs] = [here!, there!].map((it) => it.table('t', utf8(), { ttlMs: 3e6 }));
      const index = table!.index((value) => value);
      const check = (size: number): void => {
        table!.set('own', 'up', { ttlMs: 9e6 + size });
        assert.deepEqual(index.get('up'), [...table!.entries()]);
        assert.equal(index.get('up').length, size);
      };
      check(1);
      for (let at = 0; at < 1_200; at += 1) theirs!.set(`k${at}`, 'up');
      await there!.flush();
      check(1_201);
      world.cut('n1', 'n2');
      await world.until(() => table!.size === 1);
      check(1);
      world.heal();
      await world.until(() => table!.size === 1_201);
      check(1_201);
      world.node('n1').setDateOffset(3e6);
      check(1);
      world.node('n1').setDateOffset(0);
      check(1_201);
      table!.delete('k7');
      check(1_200);
    });
  },
);

test('an entry for which the function fails is left out, with a warning that names it', async () => {
  const mistakes: [(value: string[]) => unknown, RegExp][] = [
    [() => assert.fail('no zone'), /no zone/],
    [() => 7, /type number/],
    [() => ['fine', {}], /type object/],
    [() => Promise.reject(new Error('late')), /must be synchronous/],
    [(value) => value.reverse(), /read only/],
  ];
  for (const [mistake, reason] of mistakes) {
    await alone(async ({ world, network, warnings }) => {
      const table = network.table('machines', json<string[]>());
      const index = table.index((value, key) =>
        key === 'b' ? (mistake(value) as string) : 'fine',
      );
      for (const key of ['a', 'b', 'c']) table.set(key, ['x', 'y']);
      assert.deepEqual([keysOf(index.get('fine')), index.size], [['a', 'c'], 1]);
      await world.sleep(1);
      assert.deepEqual(
        warnings.map(({ code }) => code),
        ['WARN_LISTENER'],
      );
      assert.match(warnings[0]!.message, /table machines leaves out the key "b"/);
      assert.match(warnings[0]!.message, reason);
    });
  }
});

test('the warning names no key of a table with logKeys: false', () =>
  alone(async ({ world, network, warnings }) => {
    const table = network.table('sessions', utf8(), { logKeys: false });
    table.set('secret', 'ann');
    assert.equal(table.index(() => assert.fail('no user')).size, 0);
    await world.sleep(1);
    assert.equal(warnings.length, 1);
    assert.doesNotMatch(JSON.stringify([warnings[0]!.message, warnings[0]!.fields]), /secret/);
  }));

test('an unreadable value is reported once, when the index can be read again', () =>
  alone(({ network }) => {
    const told: unknown[] = [];
    const onUnreadable = ({ key }: { key: string }): unknown => told.push([key, index.keys()]);
    const table = network.table('t', json<string>(), { onUnreadable });
    const index: TableIndex<string> = table.index((value) => value);
    network.table('t', utf8()).set('a', '{');
    table.set('b', 'fine');
    assert.deepEqual([index.size, index.size, told], [1, 1, [['a', ['fine']]]]);
  }));

test('a function that writes to its table, reads its index or closes it does no harm', () =>
  alone(async ({ world, network, warnings }) => {
    const table = network.table('t', utf8());
    const index: TableIndex<string> = table.index((value, key) => {
      if (value === 'writes') table.set(key, 'written');
      if (value === 'deletes') table.delete('c');
      if (value === 'closes') index.close();
      return value === 'reads' ? `${index.size}` : value;
    });
    for (const [key, value] of Object.entries({ a: 'writes', b: 'deletes', c: 'gone', d: 'reads' }))
      table.set(key, value);
    assert.deepEqual([index.keys(), index.keys()], [['deletes'], ['deletes', 'written']]);
    await world.sleep(1);
    assert.match(warnings[0]!.message, /must not read that index/);
    table.set('e', 'closes');
    assert.throws(() => index.size, { code: 'ERR_CLOSED' });
  }));

test('wrong arguments are refused, and so is a read of a closed index or node', () =>
  alone(async ({ node, network }) => {
    const table = network.table('t', utf8());
    const [closed, open] = [table.index((value) => value), table.index((value) => value)];
    const invalid = { code: 'ERR_ARGUMENT_INVALID' };
    assert.throws(() => table.index('zone' as never), invalid);
    assert.throws(() => open.get(7 as never), invalid);
    assert.throws(() => open.has(undefined as never), invalid);
    const assertClosed = (index: TableIndex<string>): void => {
      for (const read of [
        () => index.get('a'),
        () => index.has('a'),
        () => index.keys(),
        () => index.size,
      ])
        assert.throws(read, { code: 'ERR_CLOSED' });
    };
    {
      using disposed = closed;
      assert.equal(disposed.size, 0);
    }
    assertClosed(closed);
    closed.close();
    table.set('k', 'a');
    assert.equal(open.size, 1);
    await node.close();
    assertClosed(open);
    open.close();
    assert.throws(() => table.index(() => 'a'), { code: 'ERR_CLOSED' });
  }));

test('a program that opens an index for each request is warned, unless it closes them', () =>
  alone(async ({ world, network, warnings }) => {
    const open = (name: string): TableIndex<string> =>
      network.table(name, utf8()).index((it) => it);
    for (let request = 0; request < 100; request += 1) {
      open('t').close();
      open(`tenant-${request}`);
    }
    for (let request = 0; request < 32; request += 1) open('t');
    await world.sleep(1);
    assert.equal(warnings.length, 0);
    for (let request = 0; request < 100; request += 1) open('t');
    await world.sleep(1);
    assert.deepEqual(
      warnings.map(({ code, fields }) => [code, fields]),
      [['WARN_USAGE', { network: 'fleet', table: 't', indexes: 33 }]],
    );
  }));

test('indexes count as memory of the tables until they are closed', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const memory = { read: () => ({ limitBytes: 8e6, usedBytes: 0 }) };
    const ports = createMemoryRuntime({ network: world.network, host: '10.9.0.1', seed: 1 });
    await using db = await NetworkDB.create({ runtime: Object.assign(ports, { memory }) });
    const warnings: string[] = [];
    db.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
    const table = (await db.joinNetwork('n')).table('t', utf8());
    for (let at = 0; at < 10; at += 1) table.set(`k${at}`, 'x'.repeat(50_000));
    const used = (): number => db.stats().tables.limits.memoryBytes!.used;
    const before = used();
    const indexes: TableIndex<string>[] = [];
    while (warnings.length === 0 && indexes.length < 20) {
      indexes.push(table.index((_, key) => key));
      assert.equal(indexes.at(-1)!.size, 10);
      await world.sleep(1);
    }
    assert.equal(indexes.length, 7);
    assert.match(warnings.join(), /^WARN_LIMIT the tables take .* their indexes take .* close\(\)/);
    for (const index of indexes) index.close();
    assert.equal(used(), before);
  });
});

slow(
  'an index that nobody reads frees the entries that have gone, and a closed one all',
  async () => {
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as () => void;
    const isFreed = async (value: WeakRef<object>): Promise<boolean> => {
      await nextTurn();
      collect();
      return value.deref() === undefined;
    };
    await using db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0 });
    const table = (await db.joinNetwork('n')).table('t', json<object>(), { ttlMs: 60_000 });
    const index = table.index(() => ['all', 'any']);
    for (const key of ['a', 'b', 'c']) table.set(key, {});
    const [a, b, c] = index.get('all').map(({ value }) => new WeakRef(value));
    table.delete('a');
    table.set('b', { isNew: true });
    assert.deepEqual(
      [await isFreed(a!), await isFreed(b!), await isFreed(c!)],
      [true, true, false],
    );
    index.close();
    assert.equal(await isFreed(c!), true);
    index.close();
  },
);

test('an entry is listed under its other terms if one is missing', () =>
  alone(({ network, warnings }) => {
    const users = network.table('users', json<{ email: string; phone?: string | null }>());
    users.set('ann', { email: 'a' });
    users.set('bob', { email: 'b', phone: null });
    assert.deepEqual(
      [users.index(({ email, phone }) => [email, phone]).keys(), warnings],
      [['a', 'b'], []],
    );
  }));

test("an index and a cache freeze their own copy of a schema's default", () =>
  alone(({ network }) => {
    const roles = ['reader'];
    const codec = json((value) => ({ roles, ...(value as object) }));
    const users = network.table('users', codec, { cache: true });
    users.set('ann', {} as never);
    const [entry] = users.index(() => 'all').get('all');
    const frozen = [entry!.value.roles, users.get('ann')!.roles, roles].map((it) =>
      Object.isFrozen(it),
    );
    assert.deepEqual(frozen, [true, true, false]);
  }));

test("an index's memory grows with its terms, and with the objects in its values", async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const memory = { read: () => ({ limitBytes: 8e9, usedBytes: 0 }) };
    const ports = createMemoryRuntime({ network: world.network, host: '10.9.0.1', seed: 1 });
    await using db = await NetworkDB.create({ runtime: Object.assign(ports, { memory }) });
    const network = await db.joinNetwork('n');
    const used = (): number => db.stats().tables.limits.memoryBytes!.used;
    const bytesOf = (name: string, value: unknown, termCount: number): number => {
      const table = network.table(name, json());
      for (let at = 0; at < 100; at += 1) table.set(`${at}`, value);
      const before = used();
      const index = table.index(() => Array.from({ length: termCount }, (_, at) => `${at}`));
      assert.equal(index.size, termCount);
      return (used() - before) / 100;
    };
    // V8 takes at least 8 bytes for a place in a list, and 24 for an object.
    assert.ok(bytesOf('terms', 1, 100) > 100 * 8);
    assert.ok(
      bytesOf(
        'nested',
        Array.from({ length: 100 }, () => ({})),
        1,
      ) >
        100 * (8 + 24),
    );
  });
});

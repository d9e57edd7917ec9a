// The built-in codecs refuse a value that they would change beyond recognition.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';

import protobufjs from 'protobufjs';

import type { GossipError } from '../../../../src/index.ts';
import { json, protobuf, utf8 } from '../../../../src/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';

class Registry extends Map<string, number> {
  readonly title = 'prices';
}

const LOST: readonly (readonly [string, unknown])[] = [
  ['a Map', new Map([['tea', 3]])],
  ['a Map', new Registry()],
  ['a Map', runInNewContext('new Map()')],
  ['a Set', new Set(['eve'])],
  ['a typed array (Uint8Array)', new Uint8Array(2)],
  ['a typed array (Float64Array)', new Float64Array(0)],
  ['an ArrayBuffer', new ArrayBuffer(2)],
  ['an Error', new Error('no stock')],
  ['an Error', Object.assign(new RangeError('no stock'), { code: 'E_STOCK' })],
  ['an Error', runInNewContext('new Error("no stock")')],
  ['an iterator', new Map().values()],
  ['an iterator', [1].values().map(String)],
  ['a Blob', new Blob(['text'])],
  ['a RegExp', /^eve/],
  ['NaN', NaN],
  ['Infinity', Infinity],
  ['-Infinity', -Infinity],
  ['an invalid date', new Date('soon')],
];

test('json() refuses what JSON cannot hold, and names the field', () => {
  class Order {
    readonly items: unknown;
    constructor(items: unknown) {
      this.items = items;
    }
  }
  for (const [what, value] of LOST) {
    const refusal = (subject: string, field?: string) => (error: GossipError) => {
      assert.deepEqual([error.code, error.fields['field']], ['ERR_TABLE_CODEC', field]);
      return error.message.startsWith(`${subject} is ${what}, which JSON cannot hold: `);
    };
    assert.throws(() => json().encode(value), refusal('the value'));
    const nested = { name: 'shop', order: new Order([1, { price: value }]) };
    for (const codec of [json(), json((it) => it)])
      assert.throws(
        () => codec.encode(nested),
        refusal('the field order.items.1.price', 'order.items.1.price'),
      );
  }
});

test('json() writes dates, instances, absent fields and toJSON() as JSON.stringify does', () => {
  class Tags extends Set<string> {
    toJSON(): string[] {
      return [...this];
    }
  }
  class Cart {
    readonly #seen = new Set<string>();
    readonly items = ['tea'];
    get seen(): Set<string> {
      return this.#seen;
    }
  }
  const values = [
    { at: new Date(0), url: new URL('https://shop.test/'), note: undefined, coupon: null },
    { tags: new Tags(['a']), cart: new Cart(), bytes: Buffer.from('a') },
    { limit: Infinity, toJSON: () => 'none' },
    Object.assign(new Error('no stock'), { toJSON: () => ({ message: 'no stock' }) }),
    Object.assign(Object.create(null) as object, { constructor: 1 }),
    Object.create({ inherited: new Set() }) as object,
    JSON.parse(`${'['.repeat(2_000)}${']'.repeat(2_000)}`) as unknown,
    [-0, 'null {}', '\ud83d'],
  ];
  for (const value of values)
    assert.equal(new TextDecoder().decode(json().encode(value)), JSON.stringify(value));
});

test('utf8() refuses a lone surrogate, and says where it is', () => {
  const cut = 'ok 😀'.slice(0, 4);
  assert.throws(() => utf8().encode(cut), { code: 'ERR_TABLE_CODEC', message: /at index 3,/ });
  assert.equal(utf8().decode(utf8().encode('ok 😀')), 'ok 😀');
});

test('protobuf() refuses what it would lose, but not in a field that its type ignores', () => {
  const { root } = protobufjs.parse(`
    syntax = "proto3";
    message Stamp { int64 seconds = 1; }
    message Shop { string name = 1; map<string, int32> prices = 2; Stamp opened = 3; }
  `);
  const codec = protobuf(root.lookupType('Shop'));
  for (const [value, message] of [
    [{ prices: new Map([['tea', 3]]) }, /^the field prices is a Map/],
    [{ opened: new Date(0) }, /^the field opened is a Date/],
    [{ name: 'ok \ud83d' }, /^the field name has a lone surrogate/],
    [Promise.resolve({}), /^the value is a Promise/],
  ] as const)
    assert.throws(() => codec.encode(value), { code: 'ERR_TABLE_CODEC', message });
  const row = { name: 'shop', prices: { tea: 3 }, loadedAt: new Date(0), owner: {} };
  row.owner = { shops: [row] };
  assert.deepEqual(codec.encode(row), codec.encode({ name: 'shop', prices: { tea: 3 } }));
});

test('protobuf() refuses an integer that its field would cut, also after one that fitted', () => {
  const { root } = protobufjs.parse(`
    syntax = "proto3";
    message Row { int32 small = 1; uint32 count = 2; int64 at = 3; float ratio = 4; repeated sint32 list = 5; }
  `);
  const codec = protobuf(root.lookupType('Row'));
  const now = 1_800_000_000_123;
  for (let round = 0; round < 2; round += 1) {
    codec.encode({ small: -(2 ** 31), count: 2 ** 32 - 1, at: now, ratio: now, list: [-1] });
    for (const value of [
      { small: now },
      { small: -(2 ** 31) - 1 },
      { count: -1 },
      { count: 2 ** 32 },
      { at: 1e30 },
      { list: [2 ** 31] },
    ]) {
      const message = new RegExp(`^the field ${Object.keys(value)[0]}\\S* is an integer outside`);
      assert.throws(() => codec.encode(value), { code: 'ERR_TABLE_CODEC', message });
    }
  }
});

test('a write, a message, a request and a reply are all refused, and change nothing', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [one, other] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('shop')));
    const value = { blocked: new Set(['eve']) };
    const refusal = { code: 'ERR_TABLE_CODEC', message: /the field blocked is a Set/ };
    const table = one!.table('settings', json());
    table.set('users', 'none');
    assert.throws(() => table.set('users', value), refusal);
    assert.equal(table.get('users'), 'none');
    await assert.rejects(async () => one!.channel('news', json()).publish(value), refusal);
    other!.service('users', json()).serve(() => value);
    const users = one!.service('users', json());
    await assert.rejects(users.call('n2', value), refusal);
    await assert.rejects(users.call('n2', null), { ...refusal, code: 'ERR_CALL_FAILED' });
  });
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { sortedTexts } from '../../../../src/networkdb/store/text-order.ts';
import { PostingList } from '../../../../src/networkdb/tables/indexes/posting-list.ts';
import { SeededRandom, shuffle } from '../../../../src/runtime/index.ts';

test('a list of many pages stays in key order while it grows and shrinks in any order', () => {
  const random = new SeededRandom(1);
  const keys = Array.from({ length: 2_000 }, (_, at) => `${['a', '\uffff', '😀'][at % 3]}${at}`);
  const orders = [sortedTexts(keys), sortedTexts(keys).reverse(), shuffle(random, [...keys])];
  for (const [at, added] of orders.entries()) {
    const items = new Map([['m', { key: 'm' }]]);
    const list = new PostingList('term', items.get('m')!);
    const check = (): void => {
      if (items.size % 199 !== 1) return;
      assert.deepEqual(
        list.items.map(({ key }) => key),
        sortedTexts(items.keys()),
      );
    };
    for (const key of added) {
      const item = { key };
      if (at === 0 && key > 'm') list.append(item);
      else list.insert(item);
      items.set(key, item);
      check();
    }
    for (const key of [...orders[(at + 1) % orders.length]!, 'm']) {
      assert.equal(list.isEmpty, false);
      list.delete(items.get(key)!);
      items.delete(key);
      check();
    }
    assert.deepEqual([list.isEmpty, list.items], [true, []]);
  }
});

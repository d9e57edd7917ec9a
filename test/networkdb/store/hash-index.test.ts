import assert from 'node:assert/strict';

import type { Keyed } from '../../../src/networkdb/store/hash-index.ts';
import { HashIndex, hashOfKey } from '../../../src/networkdb/store/hash-index.ts';
import { slow } from '../../support/slow.ts';

/** Adds, replaces and deletes the keys in rounds, and compares every answer with that of a `Map`. */
function compareWithMap(keys: readonly string[]): void {
  const [index, model] = [new HashIndex<Keyed>(), new Map<string, Keyed>()];
  for (const keptEvery of [1, 2, 3, 50, 1]) {
    for (const [at, key] of keys.entries()) {
      const [item, isKept] = [{ key }, at % keptEvery === 0];
      assert.equal(isKept ? index.set(item) : index.delete(key), model.get(key));
      if (isKept) model.set(key, item);
      else model.delete(key);
    }
    for (const key of keys) assert.equal(index.get(key), model.get(key));
  }
}

/** After any choice from the earlier pairs, both texts of a pair lead to the same state of FNV-1a. */
const ENDINGS = [
  ['76mmiq', '2391dx'],
  ['uuxd08', '19xroen'],
  ['6ah2a5', 'w9gl1q'],
  ['1bhgix', '168vjom'],
  ['jq8j80', '1k53a97'],
  ['1pggb4v', 'hhacrg'],
  ['12yf02f', '1v4h2r3'],
  ['a00wxt', 'm9zus4'],
  ['9h5kto', 'b2yzyf'],
  ['1falxv9', '1bcray5'],
];

/** 1,024 keys with one hash. */
function collidingKeys(): string[] {
  let keys = [''];
  for (const endings of ENDINGS)
    keys = keys.flatMap((key) => endings.map((ending) => key + ending));
  assert.equal(new Set(keys.map(hashOfKey)).size, 1);
  return keys;
}

slow('the index agrees with a Map while it grows, divides into shards and shrinks', () => {
  for (const length of [3, 6, 12, 100, 5_000])
    compareWithMap(Array.from({ length }, (_, at) => `${at % 2 === 0 ? 'user' : '用户'}-${at}`));
});

slow('keys with the same hash are kept apart, also more than a search looks at', () => {
  compareWithMap(collidingKeys().slice(0, 600));
});

slow('a search among colliding keys compares a bounded number of them', () => {
  const index = new HashIndex<Keyed>();
  let reads = 0;
  class Counted {
    readonly #key: string;
    constructor(key: string) {
      this.#key = key;
    }
    get key(): string {
      reads += 1;
      return this.#key;
    }
  }
  const [absent, ...keys] = collidingKeys();
  for (const key of keys) index.set(new Counted(key));
  reads = 0;
  assert.equal(index.get(absent!), undefined);
  assert.ok(reads <= 512, `${reads}`);
});

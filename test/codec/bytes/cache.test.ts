import assert from 'node:assert/strict';
import { test } from 'node:test';

import { DecodeCache, hashOf, MAX_CACHED_BYTES } from '../../../src/codec/bytes/cache.ts';
import { utf8 } from '../../../src/runtime/index.ts';
import { slow } from '../../support/slow.ts';

test('the decode cache hits only on identical bytes', () => {
  const cache = new DecodeCache<string | null>(256);
  const decoder = new TextDecoder();
  let reads = 0;
  const read = (bytes: Uint8Array): string => {
    reads += 1;
    return decoder.decode(bytes);
  };
  const get = (word: string): string | null => {
    const bytes = utf8(`<${word}>`);
    return cache.read(bytes, read, 1, bytes.length - 1);
  };
  // More words than entries, so many are evicted. Each is looked up twice in a row.
  const words = Array.from({ length: 1_000 }, (_, at) => `${at}`.padStart(19, '0'));
  for (const word of [...words, ...words]) {
    const before = reads;
    assert.equal(get(word), word);
    assert.equal(get(word), word);
    assert.ok(reads - before <= 1);
  }
  assert.ok(reads > words.length, `${reads}`);
  const bytes = utf8('zz');
  assert.equal(cache.read(bytes, read), 'zz');
  bytes.fill(0x61);
  assert.equal(get('zz'), 'zz');
  const long = 'k'.repeat(1_000);
  assert.equal(get(long), long);
  assert.equal(get(''), '');
  assert.equal(
    cache.read(utf8('ä'), () => null),
    null,
  );
});

slow('keys with the same hash get their own values', () => {
  const seen = new Map<number, Uint8Array>();
  let key = utf8('');
  for (let i = 1_000_000; !seen.has(hashOf(key)); i += 1) {
    seen.set(hashOf(key), key);
    key = utf8(`node-${i}`);
  }
  const other = seen.get(hashOf(key))!;
  // With two entries the first key is in the old generation, and with eight in the young one.
  for (const maxEntries of [2, 8]) {
    const cache = new DecodeCache<string>(maxEntries);
    for (const bytes of [key, other, key]) assert.equal(cache.read(bytes, String), String(bytes));
  }
});

test('a decoder may use another cache, and keys of every length stay apart', () => {
  const outer = new DecodeCache<{ text: string }>();
  const inner = new DecodeCache<string>();
  const decode = (bytes: Uint8Array) => ({ text: inner.read(utf8('x'), String) + String(bytes) });
  for (let length = 0; length <= MAX_CACHED_BYTES; length += 1) {
    for (const key of [new Uint8Array(length), new Uint8Array(length).fill(0xff, -1)]) {
      const first = outer.read(key, decode);
      assert.deepEqual(first, decode(key));
      assert.equal(outer.read(key, decode), first);
    }
  }
});

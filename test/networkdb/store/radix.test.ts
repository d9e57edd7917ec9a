import assert from 'node:assert/strict';
import { test } from 'node:test';

import { RadixTree } from '../../../src/networkdb/store/radix.ts';
import type { Pair, Reader } from './radix-map.ts';
import { pairsOf, put } from './radix-map.ts';
import { slow } from '../../support/slow.ts';

function treeOf(...keys: string[]): RadixTree<Pair<string>> {
  const tree = new RadixTree<Pair<string>>();
  for (const key of keys) put(tree, key, `value of ${key}`);
  return tree;
}

function keysOf(reader: Reader<unknown>, prefix?: string): string[] {
  return pairsOf(reader, { prefix }).map(([key]) => key);
}

test('an empty tree has no keys, no entries and nothing to delete', () => {
  const tree = new RadixTree<Pair<number>>();
  assert.deepEqual(
    [keysOf(tree).length, tree.get('')?.value, tree.get('') !== undefined, tree.delete('a')],
    [0, undefined, false, undefined],
  );
  assert.deepEqual(keysOf(tree), []);
  assert.deepEqual(keysOf(tree, 'a'), []);
  assert.deepEqual(keysOf(tree.snapshot()), []);
});

test('set and delete return the previous value', () => {
  const tree = new RadixTree<Pair<number>>();
  assert.equal(put(tree, 'a', 1), undefined);
  assert.equal(put(tree, 'a', 2), 1);
  assert.equal(put(tree, 'ab', 3), undefined);
  assert.equal(put(tree, 'a', 4), 2);
  assert.equal(tree.delete('a')?.value, 4);
  assert.equal(tree.delete('a')?.value, undefined);
  assert.equal(tree.delete('ab')?.value, 3);
  assert.equal(keysOf(tree).length, 0);
});

test('the empty key and prefixes of other keys work like any other key', () => {
  const tree = treeOf('abc', 'a', '', 'ab', 'abd');
  assert.deepEqual(keysOf(tree), ['', 'a', 'ab', 'abc', 'abd']);
  assert.equal(tree.get('')?.value, 'value of ');
  assert.equal(tree.delete('ab')?.value, 'value of ab');
  assert.deepEqual(
    [tree.get('ab') !== undefined, tree.get('a') !== undefined, tree.get('abc') !== undefined],
    [false, true, true],
  );
  assert.equal(tree.delete('')?.value, 'value of ');
  assert.deepEqual(keysOf(tree), ['a', 'abc', 'abd']);
});

test('a key that only shares a prefix with others is not found', () => {
  const tree = treeOf('n1/a', 'n1/b', 'n10/a');
  for (const key of ['', 'n', 'n1', 'n1/', 'n1/c', 'n1/aa', 'n2/a', 'm1/a', 'n10/', 'x10/a']) {
    assert.equal(tree.get(key)?.value, undefined, key);
    assert.equal(tree.get(key) !== undefined, false, key);
    assert.equal(tree.delete(key)?.value, undefined, key);
  }
  assert.equal(keysOf(tree).length, 3);
});

test('a key with an undefined value is present', () => {
  const tree = new RadixTree<Pair<undefined>>();
  put(tree, 'a', undefined);
  assert.deepEqual(
    [keysOf(tree).length, tree.get('a') !== undefined, tree.get('b') !== undefined],
    [1, true, false],
  );
  assert.deepEqual(pairsOf(tree), [['a', undefined]]);
});

test('a prefix scan returns exactly the keys with that prefix', () => {
  const tree = treeOf('n1/a', 'n1/b', 'n10/a', 'n1', 'm');
  assert.deepEqual(keysOf(tree, 'n1/'), ['n1/a', 'n1/b']);
  assert.deepEqual(keysOf(tree, 'n1'), ['n1', 'n1/a', 'n1/b', 'n10/a']);
  assert.deepEqual(keysOf(tree, 'n10/a'), ['n10/a']);
  for (const prefix of ['n1/c', 'n10/ab', 'n2', 'x', 'n1/a/'])
    assert.deepEqual(keysOf(tree, prefix), []);
});

test('a scan can start at any key, present or not', () => {
  const tree = treeOf('a', 'ab', 'abc', 'b/1', 'b/2', 'c');
  const from = (start: string, prefix?: string) =>
    pairsOf(tree, { from: start, prefix }).map(([key]) => key);
  assert.deepEqual(from(''), keysOf(tree));
  assert.deepEqual(from('ab'), ['ab', 'abc', 'b/1', 'b/2', 'c']);
  assert.deepEqual(from('aba'), ['abc', 'b/1', 'b/2', 'c']);
  assert.deepEqual(from('b/2'), ['b/2', 'c']);
  assert.deepEqual(from('abcd', 'b/'), ['b/1', 'b/2']);
  assert.deepEqual(from('b/11', 'b/'), ['b/2']);
  assert.deepEqual(from('d'), []);
});

test('keys are ordered by UTF-8 bytes, not UTF-16 code units', () => {
  const tree = treeOf('\u{1f600}', '\uff5e', 'z', '\u00e9', '\u0000', '\ue000', '\u07ff', '\u0800');
  const expected = ['\u0000', 'z', '\u00e9', '\u07ff', '\u0800', '\ue000', '\uff5e', '\u{1f600}'];
  assert.deepEqual(keysOf(tree), expected);
  assert.notDeepEqual(expected.toSorted(), expected);
  assert.equal(tree.get('\u{1f600}')?.value, 'value of \u{1f600}');
  assert.deepEqual(keysOf(tree, '\u{1f600}'), ['\u{1f600}']);
});

test('multi-byte characters that share leading bytes are kept apart', () => {
  const tree = treeOf('\u00e9a', '\u00e8b', '\u00e9', '\u{1f600}\u{1f601}', '\u{1f600}\u{1f602}');
  assert.deepEqual(keysOf(tree, '\u00e9'), ['\u00e9', '\u00e9a']);
  assert.deepEqual(keysOf(tree, '\u{1f600}'), ['\u{1f600}\u{1f601}', '\u{1f600}\u{1f602}']);
});

test('keys at the limits of each UTF-8 length come back unchanged and in order', () => {
  const samples = [
    '',
    'plain',
    '\u007f\u0080',
    '\u07ff\u0800',
    '\ud7ff\ue000\uffff',
    '\u{10000}x\u{10ffff}',
  ];
  assert.deepEqual(keysOf(treeOf(...samples.toReversed())), samples);
  assert.deepEqual(keysOf(treeOf('a\ud83dz')), ['a\ud83dz']);
});

test('a snapshot is unaffected by adds, updates and deletes', () => {
  const tree = treeOf('a', 'ab', 'abc', 'b');
  const frozen = tree.snapshot();
  put(tree, 'ab', 'new');
  put(tree, 'abd', 'new');
  put(tree, '', 'new');
  tree.delete('a');
  tree.delete('b');
  assert.deepEqual(keysOf(frozen), ['a', 'ab', 'abc', 'b']);
  assert.deepEqual(
    [keysOf(frozen).length, frozen.get('ab')?.value, frozen.get('abd') !== undefined],
    [4, 'value of ab', false],
  );
  assert.deepEqual(pairsOf(frozen, { from: 'b' }), [['b', 'value of b']]);
  assert.deepEqual(keysOf(tree), ['', 'ab', 'abc', 'abd']);
  for (const key of keysOf(tree)) tree.delete(key);
  assert.deepEqual([keysOf(tree).length, keysOf(frozen).length], [0, 4]);
  assert.deepEqual(keysOf(frozen), ['a', 'ab', 'abc', 'b']);
});

test('a snapshot is reused until the next write', () => {
  const tree = treeOf('a');
  const first = tree.snapshot();
  assert.equal(tree.snapshot(), first);
  assert.equal(tree.delete('missing')?.value, undefined);
  assert.equal(tree.snapshot(), first);
  put(tree, 'a', 'again');
  assert.notEqual(tree.snapshot(), first);
});

test('iteration sees the tree as it was when the iteration began', () => {
  const tree = treeOf('a', 'b', 'c', 'd');
  const seen: string[] = [];
  for (const { key } of tree.snapshot().range()) {
    seen.push(key);
    tree.delete(key);
    put(tree, `${key}${key}`, 'added');
    tree.delete('d');
  }
  assert.deepEqual(seen, ['a', 'b', 'c', 'd']);
  assert.deepEqual(keysOf(tree), ['aa', 'bb', 'cc', 'dd']);
});

test('a tree of many buckets keeps its order and its snapshots while it grows and shrinks', () => {
  const keys = Array.from(
    { length: 600 },
    (_, at) => `${at < 400 ? 'user' : 'room'}/${(at * 7) % 600}`,
  );
  const tree = treeOf(...keys);
  const full = tree.snapshot();
  const kept = keys.filter((key) => key.endsWith('3')).sort();
  for (const key of keys) if (!kept.includes(key)) tree.delete(key);
  assert.deepEqual(keysOf(tree), kept);
  assert.deepEqual(keysOf(full), keys.sort());
  for (const prefix of ['user/', 'used/', 'room/1', 'room/59']) {
    assert.deepEqual(
      keysOf(full, prefix),
      keys.filter((key) => key.startsWith(prefix)),
    );
  }
  const back = pairsOf(full, { from: keys[100], to: keys[500], reverse: true });
  assert.deepEqual(
    back.map(([key]) => key),
    keys.slice(100, 500).reverse(),
  );
});

test('a tree that nobody has read yet answers searches, writes and deletes alike', () => {
  const keys = Array.from({ length: 2_500 }, (_, at) => `user/${(at * 7) % 2_500}`);
  const tree = treeOf(...keys.slice(0, 900));
  const early = tree.snapshot();
  for (const key of [...keys.slice(900), 'room', 'user/']) put(tree, key, key);
  assert.equal(put(tree, 'user/2499', 'new'), 'value of user/2499');
  assert.equal(tree.delete('user/7')?.value, 'value of user/7');
  assert.equal(early.get('user/7')?.value, 'value of user/7');
  const all = [...keys.filter((key) => key !== 'user/7'), 'room', 'user/'].sort();
  assert.deepEqual(
    keysOf(tree, 'user/24'),
    all.filter((key) => key.startsWith('user/24')),
  );
  assert.deepEqual(keysOf(tree), all);
  assert.deepEqual(keysOf(early), keys.slice(0, 900).sort());
});

slow('a chain of thousands of nested prefixes is iterated without recursion', () => {
  const count = 12_000;
  const tree = new RadixTree<Pair<number>>();
  // Insert the longest key first, so that each insert stops near the root.
  for (let length = count - 1; length >= 0; length -= 1) put(tree, 'x'.repeat(length), length);
  const lengths = pairsOf(tree).map(([, length]) => length);
  assert.deepEqual(lengths, [...lengths.keys()]);
  assert.equal(lengths.length, count);
  for (let length = 0; length < count; length += 100) tree.delete('x'.repeat(length));
  tree.delete('x'.repeat(count - 2));
  assert.equal(keysOf(tree).length, count - 121);
  assert.deepEqual(keysOf(tree, 'x'.repeat(count - 2)), ['x'.repeat(count - 1)]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ByteChunks } from '../../../src/codec/bytes/byte-chunks.ts';

test('bytes that arrive in tiny pieces are stored in few chunks', () => {
  const bytes = Uint8Array.from({ length: 50_000 }, (_, i) => i % 251);
  const patterns = [() => 1, (i: number) => 300 - (i % 300), (i: number) => (i % 2) * 5_000 + 1];
  for (const sizeOf of patterns) {
    const chunks = new ByteChunks();
    for (let i = 0; chunks.length < bytes.length; i += 1) {
      chunks.push(bytes.subarray(chunks.length, chunks.length + sizeOf(i)));
    }
    const count = [...chunks.slices(0, chunks.length, Infinity)].length;
    assert.ok(count <= 25, `${count} chunks`);
    assert.deepEqual(chunks.copy(0, chunks.length), bytes);
  }
});

test('taking from the front returns the bytes in order and removes them', () => {
  const chunks = new ByteChunks();
  for (const chunk of [[1, 2], [3], [4, 5, 6]]) chunks.pushOwned(Uint8Array.from(chunk));
  assert.deepEqual([...chunks.take(1)], [1]);
  assert.deepEqual([...chunks.take(3)], [2, 3, 4]);
  assert.equal(chunks.length, 2);
  assert.deepEqual([...chunks.take(9)], [5, 6]);
  assert.equal(chunks.length, 0);
});

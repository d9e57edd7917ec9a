import assert from 'node:assert/strict';
import { test } from 'node:test';

import { slabAlloc } from '../../../src/codec/bytes/slab.ts';

test('slab allocations are zeroed and never overlap', () => {
  const pieces = Array.from({ length: 200 }, (_, i) => slabAlloc(300 + i).fill(i + 1));
  for (const [i, piece] of pieces.entries()) {
    assert.equal(piece.length, 300 + i);
    assert.ok(piece.every((byte) => byte === i + 1));
  }
  assert.ok(slabAlloc(2_000).every((byte) => byte === 0));
});

test('transferring a slab buffer does not break later allocations', () => {
  const piece = slabAlloc(10);
  structuredClone(piece, { transfer: [piece.buffer as ArrayBuffer] });
  assert.equal(slabAlloc(10).fill(1).length, 10);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { ComparedRange, Comparison, SerialRange } from '../../../src/codec/index.ts';
import {
  asKeyspace,
  decodeComparison,
  encodeComparison,
  MAX_COMPARED_IDS,
  MAX_COMPARED_RANGES,
  MAX_SERIAL_RANGES,
} from '../../../src/codec/index.ts';
import { CodecError } from '../../../src/runtime/errors.ts';

const range: ComparedRange = {
  ...{ owner: 'n1', time: 2 ** 50 + 3, hash: 0xffff_fffe },
  ...{ kind: 'ids', hashes: [1, -2, 0x7fff_ffff, -0x8000_0000], late: [5, 6] },
};

function comparisonOf(ranges: readonly ComparedRange[]): Comparison {
  return {
    node: 'n2',
    isAnswer: false,
    number: 3,
    settled: 9,
    keyspaces: [{ name: asKeyspace('prod\0'), ranges, timeTotal: 0xffff_fffe }],
    hasEntries: true,
  };
}

test('a comparison round-trips, and a truncated one throws or decodes to less', () => {
  const comparison = comparisonOf([
    range,
    { ...range, kind: 'same', hashes: [], late: [] },
    { ...range, kind: 'checksum', hashes: [7, -7], late: [] },
    { ...range, kind: 'differs', hashes: [], late: [], count: 70_000 },
  ]);
  const bytes = encodeComparison(comparison);
  assert.deepEqual(decodeComparison(bytes), comparison);
  for (let length = 0; length < bytes.length; length += 1) {
    let read: unknown = null;
    try {
      read = decodeComparison(bytes.subarray(0, length));
    } catch (error) {
      assert.ok(error instanceof CodecError);
    }
    assert.notDeepEqual(read, comparison);
  }
});

test('ranges over a limit, of unknown kind or with a malformed checksum are rejected', () => {
  const refuses = (ranges: readonly ComparedRange[], code: string): void => {
    const bytes = encodeComparison(comparisonOf(ranges));
    assert.throws(() => decodeComparison(bytes), { name: 'CodecError', code });
  };
  const many = Array.from({ length: 2 * MAX_COMPARED_IDS + 2 }, () => 1);
  refuses([{ ...range, hashes: many }], 'ERR_CODEC_LIMIT');
  refuses([{ ...range, late: many }], 'ERR_CODEC_LIMIT');
  refuses(new Array<ComparedRange>(MAX_COMPARED_RANGES + 1).fill(range), 'ERR_CODEC_LIMIT');
  refuses([{ ...range, late: [1] }], 'ERR_CODEC_MALFORMED');
  refuses([{ ...range, kind: 'checksum' }], 'ERR_CODEC_MALFORMED');
  refuses([{ ...range, kind: 'other' as 'checksum' }], 'ERR_CODEC_MALFORMED');
  assert.throws(() => decodeComparison(new Uint8Array(0)), { code: 'ERR_CODEC_MALFORMED' });
});

test('version vectors round-trip, unless they have too many ranges or a wrong number', () => {
  const keyspace = asKeyspace('prod\0\0');
  const withMemory = (seen: readonly SerialRange[]): Comparison => ({
    ...comparisonOf([]),
    wantsMemory: true,
    memories: [
      { keyspace, entries: 3, tables: [{ keyspace, table: 't', cutoff: 9, seen, date: 2 ** 41 }] },
    ],
  });
  const read = (seen: readonly SerialRange[]): Comparison =>
    decodeComparison(encodeComparison(withMemory(seen)));
  assert.deepEqual(read([[1, 2 ** 52 + 1]]), withMemory([[1, 2 ** 52 + 1]]));
  for (const wrong of [
    [2, 1],
    [0, 1],
    [1, 1.5],
    [1, 2 ** 53],
    [NaN, 1],
  ] as const)
    assert.throws(() => read([wrong]), { code: 'ERR_CODEC_MALFORMED' });
  const many = new Array<SerialRange>(MAX_SERIAL_RANGES + 1).fill([1, 1]);
  assert.throws(() => read(many), { code: 'ERR_CODEC_LIMIT' });
});

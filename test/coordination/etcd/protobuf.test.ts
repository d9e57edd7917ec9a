import assert from 'node:assert/strict';
import { test } from 'node:test';

import protobuf from 'protobufjs';

import { decode, encode } from '../../../src/coordination/etcd/grpc/protobuf.ts';

/*
 * Compares our table-driven codec with protobufjs, which parses the same schema.
 */

const inner = { id: [1, 'long'], name: [2, 'text'] } as const;
const shape = {
  id: [1, 'long'],
  data: [2, 'bytes'],
  flag: [3, 'bool'],
  count: [4, 'int'],
  one: [5, inner],
  many: [16, [inner]],
} as const;
const { root } = protobuf.parse(`syntax = "proto3";
  message Inner { int64 id = 1; string name = 2; }
  message Outer { int64 id = 1; bytes data = 2; bool flag = 3; int32 count = 4; Inner one = 5; repeated Inner many = 16;
    string unknown = 9; }`);
const outer = root.lookupType('Outer');

const ID = -8_766_398_394_317_279_060n;

test('encoding and decoding match protobufjs and keep all 64 bits', () => {
  const message = {
    id: ID,
    data: new Uint8Array([1, 255]),
    flag: true,
    count: -7,
    one: { id: 2n ** 62n + 1n, name: 'ü' },
    many: [
      { id: 1n, name: '' },
      { id: 0n, name: 'b' },
    ],
  };
  const bytes = encode(shape, message);
  const theirs = outer.toObject(outer.decode(bytes), { longs: String }) as Record<string, unknown>;
  assert.equal(theirs['id'], String(ID));
  assert.deepEqual(theirs['one'], { id: String(2n ** 62n + 1n), name: 'ü' });
  assert.deepEqual(decode(shape, bytes), message);
  assert.deepEqual(
    decode(shape, outer.encode(outer.fromObject({ ...theirs, unknown: 'x' })).finish()),
    message,
  );
});

test('missing fields get defaults, and malformed bytes are rejected', () => {
  const empty = { id: 0n, data: new Uint8Array(0), flag: false, count: 0, one: null, many: [] };
  assert.deepEqual(decode(shape, new Uint8Array(0)), empty);
  for (const junk of [[8], [8, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 1], [42, 5, 8]]) {
    assert.throws(() => decode(shape, Uint8Array.from(junk)), Error);
  }
});

test('the content of an unknown field is not mistaken for known fields', () => {
  const bytes = outer.encode({ count: 3, unknown: '\x20\x07' }).finish();
  assert.equal(decode(shape, bytes).count, 3);
});

test('a list of more than 65,536 items is refused as too long', () => {
  const bytes = Buffer.alloc(2 * 65_537, Uint8Array.of(10, 0));
  assert.throws(() => decode({ items: [1, [{}]] }, bytes), { code: 'ERR_CODEC_LIMIT' });
});

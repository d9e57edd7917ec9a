import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  decodeWriteAck,
  decodeWritesItem,
  encodeWriteAck,
  encodeWritesItem,
  MAX_ITEM_EVENTS,
  WRITES_KIND,
} from '../../../src/codec/index.ts';
import { joinBytes } from '../support.ts';

test('an item of writes has the bytes that 0.3 sends', () => {
  const item = { kind: WRITES_KIND.have, number: 0xfe01_0203, body: Uint8Array.of(9, 8) };
  const bytes = Uint8Array.of(3, 0xfe, 1, 2, 3, 9, 8);
  assert.deepEqual(joinBytes(encodeWritesItem(item)), bytes);
  assert.deepEqual(decodeWritesItem(bytes), item);
});

test('an acknowledgement has the bytes that 0.3 sends', () => {
  const ack = {
    number: 0xfe01_0203,
    isLeaving: true,
    isJoining: false,
    fullSize: 258,
    lacking: [0, 2, 15],
  };
  const bytes = Uint8Array.of(0xfe, 1, 2, 3, 1, 1, 2, 0x05, 0x80);
  assert.deepEqual(encodeWriteAck(ack), bytes);
  const ofJoiner = { ...ack, isLeaving: false, isJoining: true };
  assert.deepEqual(encodeWriteAck(ofJoiner), bytes.with(4, 2));
  assert.deepEqual(decodeWriteAck(bytes.with(4, 2)), ofJoiner);
  assert.deepEqual(decodeWriteAck(bytes), ack);
});

test('a forwarded item names its recipients, and is refused if they are cut off', () => {
  const recipients = { zone: 'süd', from: 'api-3', to: '' };
  const item = { kind: WRITES_KIND.forwarded, number: 0, recipients, body: Uint8Array.of(1, 2) };
  const bytes = new Uint8Array(Buffer.concat(encodeWritesItem(item)));
  assert.deepEqual(decodeWritesItem(bytes), item);
  assert.throws(() => decodeWritesItem(bytes.subarray(0, 12)), { code: 'ERR_CODEC_TRUNCATED' });
});

test('short items, unknown kinds and acknowledgements for too many events are refused', () => {
  for (const decode of [decodeWritesItem, decodeWriteAck]) {
    assert.throws(() => decode(Uint8Array.of(1, 0, 0, 0)), { code: 'ERR_CODEC_TRUNCATED' });
  }
  const malformed = { code: 'ERR_CODEC_MALFORMED' };
  for (const kind of [0, 100]) {
    assert.throws(() => decodeWritesItem(Uint8Array.of(kind, 0, 0, 0, 0)), malformed);
  }
  const upTo = (last: number): Uint8Array => {
    return encodeWriteAck({ number: 1, isLeaving: false, fullSize: 0, lacking: [last] });
  };
  assert.deepEqual(decodeWriteAck(upTo(MAX_ITEM_EVENTS - 1)).lacking, [MAX_ITEM_EVENTS - 1]);
  assert.throws(() => decodeWriteAck(upTo(MAX_ITEM_EVENTS)), malformed);
});

test('the answer of a tables file stands in the three highest bits of the flags', () => {
  const answers = ['saved', 'failed', 'later', 'elsewhere', 'none'] as const;
  for (const [at, save] of answers.entries()) {
    const ack = { number: 1, isLeaving: true, isJoining: false, fullSize: 0, lacking: [], save };
    const bytes = encodeWriteAck(ack);
    assert.deepEqual([bytes[4], decodeWriteAck(bytes)], [32 * (at + 1) + 1, ack]);
  }
});

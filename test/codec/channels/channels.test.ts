import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  ByteWriter,
  decodeMessageBatch,
  MAX_RECORD_BYTES,
  RecordOpener,
  RecordSealer,
  longLivedKeys,
  writeBatchHead,
} from '../../../src/codec/index.ts';

const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);
const KEY = new Uint8Array(32).fill(5);
const joined = (parts: readonly Uint8Array[]): Uint8Array => new Uint8Array(Buffer.concat(parts));

test('a batch round-trips its topics and messages, including empty ones', () => {
  const out = new ByteWriter(bytes());
  writeBatchHead(out, { isDirect: true, topics: ['ñandú', ''] });
  const messages = [bytes(1, 2), bytes(), new Uint8Array(2_000).fill(7), bytes(3)];
  for (const message of messages) out.varint(message.length).put(message);
  const batch = decodeMessageBatch(out.finish());
  assert.deepEqual([batch.isDirect, batch.topics, batch.messages.count], [true, ['ñandú', ''], 4]);
  const reader = batch.messages.open();
  assert.deepEqual(
    [...messages, null],
    [...messages, 'end'].map(() => reader.next()),
  );
});

test('records open in order however the stream is split', () => {
  const sealer = new RecordSealer(KEY);
  const records = [bytes(1), bytes(), new Uint8Array(5_000).fill(2), bytes(3)];
  const stream = joined(records.map((record) => sealer.seal([record])));
  for (const size of [1, 7, 4_096, stream.length]) {
    const opener = new RecordOpener(KEY);
    const opened: Uint8Array[] = [];
    for (let at = 0; at < stream.length; at += size) {
      opened.push(...opener.push(stream.subarray(at, at + size)));
    }
    assert.deepEqual(opened, records);
  }
});

// @shows traffic-2
test('modified, skipped, repeated or reordered records are rejected', () => {
  for (const [a, b] of [
    [1, 1],
    [1, 5_000],
    [5_000, 1],
    [5_000, 5_000],
  ] as const) {
    const sealer = new RecordSealer(KEY);
    const [first, second] = [new Uint8Array(a), new Uint8Array(b)].map((r) => sealer.seal([r]));
    assert.ok(first !== undefined && second !== undefined);
    const changed = [4, first.length - 1].map((at) => {
      const copy = first.slice();
      copy[at]! ^= 1;
      return [copy];
    });
    for (const stream of [...changed, [second], [first, first], [second, first]]) {
      const opener = new RecordOpener(KEY);
      assert.throws(() => opener.push(joined(stream)), { code: 'ERR_KEY_MISMATCH' });
    }
  }
});

test('a thousand records of all sizes open', () => {
  const [sealer, opener] = [new RecordSealer(KEY), new RecordOpener(KEY)];
  for (let i = 0; i < 1_000; i += 1) {
    const record = new Uint8Array((i * 131) % 1_400).fill(i);
    assert.deepEqual(opener.push(sealer.seal([record])), [record]);
  }
});

test('an oversized record is rejected before its body arrives', () => {
  const tooLarge = new Uint8Array(MAX_RECORD_BYTES + 1);
  assert.throws(() => new RecordSealer(KEY).seal([tooLarge]), { code: 'ERR_CODEC_LIMIT' });
  const announced = bytes(0x7f, 0, 0, 0);
  assert.throws(() => new RecordOpener(KEY).push(announced), { code: 'ERR_CODEC_LIMIT' });
});

test('each direction and each pair of secrets has a key of its own', () => {
  const [a, b] = [new Uint8Array(32).fill(1), new Uint8Array(32).fill(2)];
  const keys = [longLivedKeys(a, b), longLivedKeys(b, a), longLivedKeys(a, a)];
  const all = keys.flatMap(({ ofDialler, ofAcceptor }) => [ofDialler, ofAcceptor]);
  assert.equal(new Set(all.map((key) => Buffer.from(key).toString('hex'))).size, 6);
});

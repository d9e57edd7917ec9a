import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ByteWriter, decodeMessageBatch, writeBatchHead } from '../../../src/codec/index.ts';

const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);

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

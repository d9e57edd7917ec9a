import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { KeptTableEvent } from '../../../src/codec/index.ts';
import {
  asKeyspace,
  BulkSyncWriter,
  encodeBulkSync,
  encodeCompoundMessage,
  encodeTableEventMessage,
  GOSSIP_TYPE,
  keepBytes,
  wrapGossip,
} from '../../../src/codec/index.ts';
import { PLAIN } from '../../../testkit/plain-write.ts';

/* Writing in place must give the same bytes as encoding the parts and joining them. */

const head = { node: 'n1', networks: ['prod', 'größe'], ownOnly: true };

const eventOf = (time: number, key: string, valueBytes: number): KeptTableEvent => ({
  ...PLAIN,
  kind: 'create',
  time,
  owner: 'n1',
  keyspace: asKeyspace('prod'),
  table: 'services',
  key,
  value: keepBytes(new Uint8Array(valueBytes).fill(time)),
  residualReapSeconds: 0,
});

const events = [
  eventOf(1, 'a', 0),
  eventOf(127, 'b', 100),
  eventOf(128, 'schlüssel', 100),
  eventOf(2 ** 40, 'k'.repeat(127), 256),
  eventOf(5, 'k'.repeat(128), 257),
  eventOf(6, 'large', 20_000),
  ...Array.from({ length: 200 }, (_, at) => eventOf(at, `key-${at}`, at)),
];
const joined = wrapGossip(GOSSIP_TYPE.networkEvent, Uint8Array.of(1, 2, 3));

for (const { atMost, isLikely } of [
  { atMost: 10, isLikely: false },
  { atMost: 10, isLikely: true },
  { atMost: 100_000, isLikely: true },
]) {
  const room = `room for ${atMost} bytes, ${isLikely ? 'preallocated' : 'growing'}`;
  test(`a bulk sync written in place equals one built from parts: ${room}`, () => {
    for (const [time, isRequest] of [
      [0, false],
      [Number.MAX_SAFE_INTEGER, true],
    ] as const) {
      for (const count of [0, 1, events.length]) {
        const writer = new BulkSyncWriter(head, { atMost, isLikely });
        const chosen = events.slice(0, count);
        assert.equal(writer.add(joined), joined.length);
        for (const event of chosen) {
          assert.equal(writer.addTableEvent(event), encodeTableEventMessage(event).length);
        }
        const payload = encodeCompoundMessage([joined, ...chosen.map(encodeTableEventMessage)]);
        const tail = { time, isRequest, numbers: [7], readsBrotli: isRequest };
        const inner = encodeBulkSync({ ...head, ...tail, payload });
        assert.deepEqual(
          writer.finish(tail),
          new Uint8Array(wrapGossip(GOSSIP_TYPE.bulkSync, inner)),
        );
      }
    }
  });
}

test('a chunk takes the buffer of a sent one, and shows none of its bytes', () => {
  const [room, tail] = [
    { atMost: 100_000, isLikely: true },
    { time: 0, isRequest: false },
  ];
  const write = (writer: BulkSyncWriter): Uint8Array => {
    for (const event of events) writer.addTableEvent(event);
    return writer.finish(tail);
  };
  const sent = new BulkSyncWriter(head, room);
  const message = write(sent);
  const expected = message.slice();
  new Uint8Array(message.buffer).fill(0xff);
  const next = write(new BulkSyncWriter(head, room, sent));
  assert.ok(next.buffer === message.buffer);
  assert.deepEqual(next, expected);
});

test('an empty bulk sync equals one built from parts', () => {
  const writer = new BulkSyncWriter({ node: '', networks: [] }, { atMost: 0, isLikely: false });
  const payload = encodeCompoundMessage([]);
  const inner = encodeBulkSync({ node: '', networks: [], time: 0, isRequest: false, payload });
  assert.deepEqual(
    writer.finish({ time: 0, isRequest: false }),
    new Uint8Array(wrapGossip(GOSSIP_TYPE.bulkSync, inner)),
  );
});

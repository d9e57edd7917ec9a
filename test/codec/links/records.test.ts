import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  decodeLinkGreeting,
  decodeLinkRecord,
  encodeLinkGreeting,
  LANE,
  laneId,
  LinkRecordWriter,
  MAX_LINK_FRAME_BYTES,
  parseLaneKey,
} from '../../../src/codec/index.ts';

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

test('greetings and records keep their bytes', () => {
  const continuing = { from: 'a', to: 'b', process: 2 ** 47, serial: 3, since: 2 };
  assert.equal(hex(encodeLinkGreeting(continuing)), '4c01610162808080808080200302');
  assert.deepEqual(decodeLinkGreeting(encodeLinkGreeting(continuing)), continuing);
  const [writer, lane] = [new LinkRecordWriter(), laneId(LANE.channel, 'n', 'c')];
  writer.begin(300);
  writer.add({ laneId: lane, itemBytes: 9, parts: [Uint8Array.of(7)], sizeBytes: 1 });
  assert.equal(hex(writer.finish()), '01ac020501313a6e63090107');
  const asking = { wantsStatus: true, isReceiving: false, stallMs: 0 };
  assert.equal(hex(writer.status(5, [lane], asking)), '0201050501313a6e63');
  const none = { ...asking, wantsStatus: false };
  assert.equal(hex(writer.status(5, [], { ...none, isReceiving: true })), '020405');
  assert.equal(hex(writer.status(5, [], { ...none, stallMs: 101 })), '021005');
  assert.equal(hex(writer.status(5, [], { ...none, stallMs: 60_000 })), '02f805');
});

test('the largest frame of the longest lane fits a record, and too many paused lanes pause all', () => {
  const [writer, lane] = [
    new LinkRecordWriter(),
    laneId(LANE.calls, 'ñ'.repeat(127), ':'.repeat(255)),
  ];
  assert.deepEqual(parseLaneKey(lane.key), lane);
  const bytes = new Uint8Array(MAX_LINK_FRAME_BYTES).fill(1);
  writer.begin(2 ** 48);
  assert.ok(
    writer.add({ laneId: lane, itemBytes: 2 ** 30, parts: [bytes], sizeBytes: bytes.length }),
  );
  assert.deepEqual(decodeLinkRecord(writer.finish()), {
    kind: 'frames',
    first: 2 ** 48,
    frames: [{ lane: lane.key, itemBytes: 2 ** 30, bytes }],
  });
  const flags = { wantsStatus: false, isReceiving: true, stallMs: 700 };
  const status = decodeLinkRecord(
    writer.status(
      1,
      Array.from({ length: 200 }, () => lane),
      flags,
    ),
  );
  assert.deepEqual(status, { kind: 'status', arrived: 1, paused: 'all', ...flags });
});

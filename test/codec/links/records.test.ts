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
  RecordOpener,
  RecordSealer,
  longLivedKeys,
  longLivedSecret,
} from '../../../src/codec/index.ts';
import { slow } from '../../support/slow.ts';

const secretOf = (byte: number): Uint8Array => longLivedSecret((bytes) => bytes.fill(byte));
const KEY = longLivedKeys(secretOf(1), secretOf(2)).ofDialler;
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

slow(
  'leaving out, repeating or swapping any record of a long stream is noticed at that record',
  () => {
    const sealer = new RecordSealer(KEY);
    const sizes = [800, 800, 800, 800, 20, 900, 0, 1_500, 20];
    const stream = Array.from({ length: 60 }, (_, i) =>
      sealer.seal([new Uint8Array(sizes[i % 9]!)]),
    );
    for (let at = 0; at + 1 < stream.length; at += 1) {
      const [record, next] = [stream[at]!, stream[at + 1]!];
      const before = stream.slice(0, at);
      const changes = [
        { accepted: before, rest: [next] },
        { accepted: [...before, record], rest: [record, next] },
        { accepted: before, rest: [next, record] },
      ];
      for (const { accepted, rest } of changes) {
        const opener = new RecordOpener(KEY);
        assert.equal(opener.push(Buffer.concat(accepted)).length, accepted.length);
        assert.throws(() => opener.push(rest[0]!), { code: 'ERR_KEY_MISMATCH' });
      }
    }
  },
);

test('a secret ends with the mark without which a member of 1.9 takes another cipher', () => {
  assert.equal(Buffer.from(secretOf(1).subarray(24)).toString(), 'records2');
});

test('a key is spent after its number of records', () => {
  const sealer = new RecordSealer(KEY, 2);
  const spent = [1, 2].map(() => sealer.seal([]).length > 0 && sealer.isSpent);
  assert.deepEqual(spent, [false, true]);
});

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

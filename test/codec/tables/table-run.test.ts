import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import type { KeptTableEvent } from '../../../src/codec/index.ts';
import {
  asKeyspace,
  BulkSyncWriter,
  decodeBulkSync,
  decodeGossip,
  encodeTableEventMessage,
  GOSSIP_TYPE,
  keepBytes,
  NO_HISTORY,
  TableRunReader,
  wrapGossip,
} from '../../../src/codec/index.ts';
import { compoundParts } from '../../../testkit/peers/messages.ts';
import { slow } from '../../support/slow.ts';

const PLAIN: KeptTableEvent = {
  kind: 'create',
  time: 2 ** 47,
  owner: 'n1',
  keyspace: asKeyspace('prod'),
  table: 'services',
  key: 'key',
  value: 'value',
  residualReapSeconds: 0,
  history: NO_HISTORY,
  serial: 0,
};

function chunkOf(events: readonly KeptTableEvent[], hasRuns = true): Uint8Array {
  const head = { node: 'n1', networks: ['prod'], hasRuns };
  const writer = new BulkSyncWriter(head, { atMost: 10, isLikely: false });
  for (const event of events) writer.addTableEvent(event);
  return writer.finish({ time: 0, isRequest: false });
}

function eventsOfRun(data: Uint8Array): Uint8Array[] {
  const events: Uint8Array[] = [];
  for (const run = new TableRunReader(data); run.next() > 0;)
    events.push(wrapGossip(GOSSIP_TYPE.tableEvent, run.event.encoded()));
  return events;
}

/** Each event of a chunk as a message by itself. */
function eventsOf(chunk: Uint8Array): Uint8Array[] {
  const { payload } = decodeBulkSync(decodeGossip(chunk).data);
  return [...compoundParts(decodeGossip(payload).data)].flatMap((part) => {
    const { type, data } = decodeGossip(part);
    return type === GOSSIP_TYPE.tableRun ? eventsOfRun(data) : [part];
  });
}

/** A run whose first event has these fields. */
function runOf(first: Partial<KeptTableEvent>, ...followers: number[]): Uint8Array {
  const { data } = decodeGossip(encodeTableEventMessage({ ...PLAIN, ...first }));
  const length = [(data.length & 0x7f) | 0x80, data.length >> 7];
  return Uint8Array.of(...length, ...data, ...followers);
}

slow('runs give back the events that were written, whichever of their fields change', async () => {
  const rarely = <T>(usual: T, ...others: T[]) =>
    fc.oneof({ weight: 20, arbitrary: fc.constant(usual) }, fc.constantFrom(...others));
  const step = fc.record({
    kind: rarely<KeptTableEvent['kind']>('create', 'delete'),
    time: fc.oneof({ weight: 9, arbitrary: fc.nat(300) }, fc.constantFrom(-5, 2 ** 44)),
    owner: rarely('n1', 'n2', 'ñ'.repeat(2_100)),
    keyspace: rarely(asKeyspace('prod'), asKeyspace('prod\0')),
    table: rarely('services', 'größe'),
    key: fc.oneof(fc.string({ unit: 'binary' }), rarely('k', '\ufeffk', '€'.repeat(341))),
    value: rarely(100, 0, 257, 3_000, 4_050, 40_000).map((it) =>
      keepBytes(new Uint8Array(it).fill(it)),
    ),
    residualReapSeconds: rarely(0, 60),
    history: rarely(NO_HISTORY, { ...NO_HISTORY, createId: 7 }, { ...NO_HISTORY, seenBefore: 7 }),
    serial: fc.oneof(
      { weight: 9, arbitrary: fc.integer({ min: 1, max: 300 }) },
      fc.constantFrom(0, 2 ** 52, Number.MAX_SAFE_INTEGER),
    ),
  });
  const property = fc.property(fc.array(step, { size: 'large', maxLength: 40 }), (steps) => {
    let time = 2 ** 47;
    const events = steps.map((it) => ({ ...it, time: (time += it.time) }));
    assert.deepEqual(eventsOf(chunkOf(events)), events.map(encodeTableEventMessage));
  });
  await fc.assert(property, { seed: 1, numRuns: 100 });
});

test('an entry in a run takes four bytes besides its key and value, and one more with a serial', () => {
  for (const hasSerial of [false, true]) {
    const events = Array.from({ length: 5_000 }, (_, at) => {
      return { ...PLAIN, time: 2 ** 47 + 200 * at, serial: hasSerial ? 2 ** 50 + at : 0 };
    });
    const chunk = chunkOf(events);
    assert.equal(Math.round(chunk.length / events.length), 'keyvalue'.length + 4 + +hasSerial);
    assert.deepEqual(eventsOf(chunk), events.map(encodeTableEventMessage));
  }
});

test('events of alternating tables take no more room than without runs', () => {
  const events = ['a', 'b', 'a', 'b'].map((table) => ({ ...PLAIN, table }));
  assert.deepEqual(chunkOf(events), chunkOf(events, false));
});

test('a run is refused if it is cut, or a number, a key or its first event is out of bounds', () => {
  assert.equal(eventsOfRun(runOf({ serial: 2 }, 1, 3, 1, 0x61, 1, 0x62)).length, 2);
  const endless = new Array<number>(200).fill(0xff);
  for (const [code, run] of [
    ['ERR_CODEC_TRUNCATED', runOf({}, 1, 1, 0x61)],
    ['ERR_CODEC_TRUNCATED', runOf({}, 1, 1, 0x61, 2, 0x62)],
    ['ERR_CODEC_MALFORMED', runOf({}, 1, 1, 0xff, 0)],
    ['ERR_CODEC_MALFORMED', runOf({}, ...endless, 1, 1, 0x61, 0)],
    ['ERR_CODEC_MALFORMED', runOf({ time: Number.MAX_SAFE_INTEGER }, 1, 1, 0x61, 0)],
    ['ERR_CODEC_MALFORMED', runOf({ serial: 1 }, 1, 3, 1, 0x61, 0)],
    ['ERR_CODEC_MALFORMED', runOf({ serial: Number.MAX_SAFE_INTEGER }, 1, 2, 1, 0x61, 0)],
    ['ERR_CODEC_LIMIT', runOf({ table: 't'.repeat(5_000) })],
  ] as const)
    assert.throws(() => eventsOfRun(run), { code });
});

import { MessageType } from 'socket.io-adapter';

import {
  ByteWriter,
  decodeCallMessage,
  decodeChannelGreeting,
  decodeChannelReceipt,
  decodeHeaders,
  decodeLinkGreeting,
  decodeLinkRecord,
  decodeMessageBatch,
  decodeOlderBatch,
  decodeWatchListMessage,
  encodeCallMessage,
  encodeChannelGreeting,
  encodeChannelReceipt,
  encodeHeaders,
  encodeLinkGreeting,
  encodeWatchListMessage,
  LANE,
  laneId,
  LinkRecordWriter,
  olderBatches,
  parseLaneKey,
  RecordOpener,
  RecordSealer,
  writeBatchHead,
} from '../../../src/codec/index.ts';
import { decodeError, encodeError } from '../../../src/networkdb/messages/services/call-errors.ts';
import { decodeValue } from '../../../src/networkdb/replica/values/codecs.ts';
import { messages } from '../../../src/drivers/socket.io/message.ts';
import { joined, utf8 } from '../samples.ts';
import type { FuzzTarget } from '../target.ts';

/* Messages of channels, and the records that carry them. */

const whole = Uint8Array.of(1, 97, 0, 100, ...new Uint8Array(100));
const batches = [
  ...olderBatches('prod', 'chat', whole, null),
  ...olderBatches('ñ', 'x'.repeat(255), new Uint8Array(0), null),
  ...olderBatches('prod', 'chat', whole, utf8('large '.repeat(300))),
].map(joined);
const greeting = { from: 'n1', to: 'n2', process: new Uint8Array(8).fill(3), session: 2 };
const key = { bytes: new Uint8Array(32).fill(9), version: 2 } as const;

const { BROADCAST, ADAPTER_CLOSE } = MessageType;
const opts = { rooms: ['a'], except: [], flags: {} };
const packet = { type: 2, data: ['news', { deep: [new Uint8Array(9)] }, new Uint8Array(3)] };

function linkRecords(): Uint8Array[] {
  const [writer, lane] = [new LinkRecordWriter(), laneId(LANE.channel, 'prod', 'chat')];
  const status = writer
    .status(7, [lane, lane], { wantsStatus: true, isReceiving: true, stallMs: 100 })
    .slice();
  writer.begin(200);
  for (const itemBytes of [whole.length, 100_000]) {
    writer.add({ laneId: lane, itemBytes, parts: [whole], sizeBytes: whole.length });
  }
  return [status, writer.finish()];
}

/** Decoders of links, channels and services. */
export function channelTargets(): FuzzTarget[] {
  return [
    {
      name: 'greeting of a link',
      seeds: [encodeLinkGreeting({ from: 'n1', to: 'ñ', process: 2 ** 47, serial: 2, since: 1 })],
      run: decodeLinkGreeting,
    },
    {
      name: 'record of a link',
      seeds: linkRecords(),
      run: (bytes) => {
        const record = decodeLinkRecord(bytes);
        return record.kind === 'frames'
          ? record.frames.map((each) => parseLaneKey(each.lane).key)
          : record;
      },
      bound: { perByte: 200, base: 1024 },
    },
    {
      name: 'batch on a lane',
      seeds: [[], ['a', 'room']].map((topics) => {
        const out = new ByteWriter(new Uint8Array(64));
        writeBatchHead(out, { isDirect: topics.length === 0, topics });
        return out.put(whole).finish();
      }),
      run: (bytes) => {
        const batch = decodeMessageBatch(bytes);
        const reader = batch.messages.open();
        return [batch.topics, Array.from({ length: batch.messages.count }, () => reader.next())];
      },
      bound: { perByte: 200, base: 1024 },
    },
    {
      name: 'list of watches',
      seeds: [
        encodeWatchListMessage({ kind: 'subscribe' }),
        encodeWatchListMessage({ kind: 'applied', version: 300 }),
        encodeWatchListMessage({
          ...{ kind: 'changes', version: 2, startsList: true, endsList: true, isLate: false },
          keys: [
            ['4:chat#a', true],
            ['4:chat', false],
          ],
        }),
      ],
      run: decodeWatchListMessage,
      bound: { perByte: 200, base: 1024 },
    },
    {
      name: 'message of a call',
      seeds: (['request', 'failed'] as const).map((kind) => {
        const body = encodeError(Object.assign(new RangeError('no'), { code: 7 }));
        return joined(encodeCallMessage({ kind, id: 2 ** 40, timeoutMs: 500, body }));
      }),
      run: (bytes) => decodeError(decodeCallMessage(bytes).body).message,
    },
    {
      name: 'headers of an item',
      seeds: [
        joined(
          [{ traceparent: '00-ab-cd-01', baggage: 'a=ü' }, { b3: '' }].map((block) =>
            encodeHeaders(block as never, () => undefined)!,
          ),
        ),
      ],
      run: decodeHeaders,
    },
    {
      name: 'batch of a channel',
      seeds: batches,
      run: (bytes) => {
        const batch = decodeOlderBatch(bytes);
        if (batch.kind === 'piece') return batch;
        const messages = batch.messages.open();
        return Array.from({ length: batch.messages.count }, () => messages.next());
      },
      // An empty message takes only one byte in the batch.
      bound: { perByte: 200, base: 1024 },
    },
    {
      name: 'greeting of channels',
      seeds: [
        encodeChannelGreeting({ ...greeting, arrived: 0 }),
        encodeChannelGreeting({ ...greeting, arrived: 2 ** 32 - 1 }),
      ],
      run: decodeChannelGreeting,
    },
    {
      name: 'receipt of channels',
      seeds: [0, 7, 2 ** 32 - 1].map((arrived) => encodeChannelReceipt({ arrived, isFull: true })),
      run: decodeChannelReceipt,
    },
    {
      name: 'records of a long-lived stream',
      seeds: [1, 3].map((count) => {
        const sealer = new RecordSealer(key);
        return joined(batches.slice(0, count).map((batch) => sealer.seal([batch])));
      }),
      run: (bytes) => new RecordOpener(key).push(bytes),
    },
    {
      name: 'message of a socket.io server',
      seeds: [
        messages.encode({ nsp: '/', type: BROADCAST, data: { opts, packet } }),
        messages.encode({ nsp: '/', type: ADAPTER_CLOSE, data: { requestId: '1' } }),
      ],
      run: (bytes) => decodeValue(messages, bytes),
    },
  ];
}

import { MessageType } from 'socket.io-adapter';

import {
  ByteWriter,
  decodeCallMessage,
  decodeHeaders,
  decodeLinkGreeting,
  decodeLinkRecord,
  decodeMessageBatch,
  decodeWatchListMessage,
  encodeCallMessage,
  encodeHeaders,
  encodeLinkGreeting,
  encodeWatchListMessage,
  LANE,
  laneId,
  LinkRecordWriter,
  parseLaneKey,
  writeBatchHead,
} from '../../../src/codec/index.ts';
import { CipherState } from '../../../src/codec/noise/cipher-state.ts';
import { RecordOpener, RecordSealer } from '../../../src/codec/noise/records.ts';
import { GoRecordOpener, GoRecordSealer } from '../../../src/codec/memberlist-wire/records.ts';
import { decodeError, encodeError } from '../../../src/networkdb/messages/services/call-errors.ts';
import { decodeValue } from '../../../src/networkdb/replica/values/codecs.ts';
import { messages } from '../../../src/drivers/socket.io/message.ts';
import { joined, utf8 } from '../samples.ts';
import type { FuzzTarget } from '../target.ts';

/* Messages of channels, and the records that carry them. */

const whole = Uint8Array.of(1, 97, 0, 100, ...new Uint8Array(100));
const records = [whole, new Uint8Array(0), utf8('large '.repeat(300))];
const key = new Uint8Array(32).fill(9);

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
      name: 'records of a stream',
      seeds: [1, 3].map((count) => {
        const sealer = new RecordSealer(new CipherState(key));
        return joined(records.slice(0, count).map((record) => sealer.seal([record])));
      }),
      run: (bytes) => new RecordOpener(new CipherState(key)).push(bytes),
    },
    {
      name: 'records of a long-lived stream of the memberlist wire',
      seeds: [1, 3].map((count) => {
        const sealer = new GoRecordSealer(key);
        return joined(records.slice(0, count).map((record) => sealer.seal([record])));
      }),
      run: (bytes) => new GoRecordOpener(key).push(bytes),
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

import { MessageType } from 'socket.io-adapter';

import {
  BatchWriter,
  decodeBatch,
  decodeChannelGreeting,
  decodeChannelReceipt,
  encodeChannelGreeting,
  encodeChannelId,
  encodeChannelReceipt,
  pieceBatches,
  RecordOpener,
  RecordSealer,
} from '../../../src/codec/index.ts';
import { decodeValue } from '../../../src/networkdb/values/codecs.ts';
import { messages } from '../../../src/socket.io/message.ts';
import { joined, utf8 } from '../samples.ts';
import type { FuzzTarget } from '../target.ts';

/* Messages of channels, and the records that carry them. */

const place = encodeChannelId('prod', 'chat');
const whole = new BatchWriter(place);
for (const text of ['a', '', 'a longer message'.repeat(20)]) whole.add(utf8(text));
const batches = [
  whole.finish(),
  new BatchWriter(encodeChannelId('ñ', 'x'.repeat(255))).finish(),
  ...pieceBatches(place, utf8('large '.repeat(300))).map(joined),
];
const greeting = { from: 'n1', to: 'n2', process: new Uint8Array(8).fill(3), session: 2 };
const key = { bytes: new Uint8Array(32).fill(9), version: 2 } as const;

const { BROADCAST, ADAPTER_CLOSE } = MessageType;
const opts = { rooms: ['a'], except: [], flags: {} };
const packet = { type: 2, data: ['news', { deep: [new Uint8Array(9)] }, new Uint8Array(3)] };

/** Decoders of channels. */
export function channelTargets(): FuzzTarget[] {
  return [
    {
      name: 'batch of a channel',
      seeds: batches,
      run: (bytes) => {
        const batch = decodeBatch(bytes);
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
      name: 'records of a standing stream',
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

import { ByteWriter } from '../bytes/byte-writer.ts';
import { NO_BYTES, slicesOf } from '../bytes/bytes.ts';
import { CopyingReader } from '../bytes/protobuf.ts';
import { encodeText } from '../bytes/text.ts';
import { asCodecError, malformedError } from '../errors.ts';
import type { BatchMessages } from '../channels/batch.ts';
import { MAX_BATCH_BYTES, messagesFrom } from '../channels/batch.ts';

/*
 * With members of release 0.2, a batch of channel messages is one record on a long-lived stream:
 *
 *   01 | names | (length as varint | message)*      whole messages
 *   02 | names | total length as varint | piece     a piece of a message too large for one batch
 *
 * The names are those of the network and the channel, each with a varint length prefix. The pieces of a
 * message are consecutive.
 */

const WHOLE = 1;
const PIECE = 2;

/**
 * Returns the records for a batch, each in parts.
 *
 * @param messages - each with its length
 * @param large - instead, one message that is too large for a batch
 */
export function olderBatches(
  network: string,
  channel: string,
  messages: Uint8Array,
  large: Uint8Array | null,
): Uint8Array[][] {
  const out = new ByteWriter(NO_BYTES).byte(large === null ? WHOLE : PIECE);
  for (const name of [network, channel].map(encodeText)) out.varint(name.length).put(name);
  if (large === null) return [[out.finish(), messages]];
  const head = out.varint(large.length).finish();
  return Array.from(slicesOf(large, MAX_BATCH_BYTES), (piece) => [head, piece]);
}

/** A decoded batch. */
export type ChannelBatch = {
  readonly network: string;
  readonly channel: string;
} & (
  | { readonly kind: 'whole'; readonly messages: BatchMessages }
  | { readonly kind: 'piece'; readonly messageBytes: number; readonly piece: Uint8Array }
);

/** Decodes a batch and validates all its lengths. @throws CodecError */
export function decodeOlderBatch(record: Uint8Array): ChannelBatch {
  try {
    const reader = new CopyingReader(record);
    const network = reader.skip(1).stringVerify();
    const channel = reader.stringVerify();
    if (record[0] === PIECE) {
      const messageBytes = reader.size();
      return { network, channel, kind: 'piece', messageBytes, piece: record.subarray(reader.pos) };
    }
    if (record[0] !== WHOLE) throw malformedError('unknown kind of channel batch');
    return { network, channel, kind: 'whole', messages: messagesFrom(reader) };
  } catch (error) {
    throw asCodecError('channel batch', error);
  }
}

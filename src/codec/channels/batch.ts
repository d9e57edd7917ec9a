import { ByteWriter, writeVarint } from '../bytes/byte-writer.ts';
import { NO_BYTES, slicesOf } from '../bytes/bytes.ts';
import { FieldReader } from '../bytes/field-reader.ts';
import { CopyingReader } from '../bytes/protobuf.ts';
import { slabCopy } from '../bytes/slab.ts';
import { encodeText } from '../bytes/text.ts';
import { asCodecError, malformedError } from '../errors.ts';

/*
 * A batch of channel messages is one record on a persistent stream:
 *
 *   01 | names | (length as varint | message)*      whole messages
 *   02 | names | total length as varint | piece     a piece of a message too large for one batch
 *
 * The names are those of the network and the channel, each with a varint length prefix. The sender
 * encodes each batch once for all receivers. The pieces of a message are consecutive.
 */

/** Maximum payload of one batch. */
export const MAX_BATCH_BYTES = 65_536;

const WHOLE = 1;
const PIECE = 2;
const INITIAL_BYTES = 512;
const MAX_VARINT_BYTES = 5;

/** Encodes the names that identify a channel in each of its batches. */
export function encodeChannelId(network: string, channel: string): Uint8Array {
  const out = new ByteWriter(NO_BYTES);
  for (const name of [network, channel].map(encodeText)) out.varint(name.length).put(name);
  return out.finish();
}

/** Writes the batches of one channel, one after another, in a buffer that it reuses. */
export class BatchWriter {
  readonly #out = new ByteWriter(new Uint8Array(INITIAL_BYTES));
  readonly #headerBytes: number;

  constructor(id: Uint8Array) {
    this.#headerBytes = this.#out.byte(WHOLE).put(id).at;
  }

  /** Size so far. */
  get length(): number {
    return this.#out.at;
  }

  get isEmpty(): boolean {
    return this.length === this.#headerBytes;
  }

  /** Whether the message fits. An empty batch accepts any message up to half the maximum size. */
  fits(message: Uint8Array): boolean {
    return this.length + MAX_VARINT_BYTES + message.length <= MAX_BATCH_BYTES;
  }

  /** Appends a copy of the message. */
  add(message: Uint8Array): void {
    const out = this.#out;
    out.reserve(MAX_VARINT_BYTES + message.length);
    const at = writeVarint(out.bytes, out.at, message.length);
    out.bytes.set(message, at);
    out.at = at + message.length;
  }

  /** Returns a copy of the batch and starts the next one. */
  finish(): Uint8Array {
    const batch = slabCopy(this.#out.bytes, 0, this.length);
    this.#out.at = this.#headerBytes;
    return batch;
  }
}

/** Splits a large message into batches, each a header and a view of the message. */
export function pieceBatches(id: Uint8Array, message: Uint8Array): Uint8Array[][] {
  const head = new ByteWriter(NO_BYTES).byte(PIECE).put(id).varint(message.length).finish();
  return Array.from(slicesOf(message, MAX_BATCH_BYTES), (piece) => [head, piece]);
}

/** A decoded batch. */
export type ChannelBatch = {
  readonly network: string;
  readonly channel: string;
} & (
  | { readonly kind: 'whole'; readonly messages: BatchMessages }
  | { readonly kind: 'piece'; readonly messageBytes: number; readonly piece: Uint8Array }
);

/** The messages of a batch, read lazily. */
export interface BatchMessages {
  readonly count: number;
  /** Memory that the messages occupy. */
  readonly sizeBytes: number;
  /** Returns a reader at the first message. */
  open(): MessageReader;
}

/** Reads messages one after the other. */
export interface MessageReader {
  /** Returns a view of the next message, or null at the end. */
  next(): Uint8Array | null;
}

/** Decodes a batch and validates all its lengths. @throws CodecError */
export function decodeBatch(record: Uint8Array): ChannelBatch {
  try {
    const reader = new CopyingReader(record);
    const network = reader.skip(1).stringVerify();
    const channel = reader.stringVerify();
    if (record[0] === PIECE) {
      const messageBytes = reader.size();
      return { network, channel, kind: 'piece', messageBytes, piece: record.subarray(reader.pos) };
    }
    if (record[0] !== WHOLE) throw malformedError('unknown kind of channel batch');
    const start = reader.pos;
    let count = 0;
    for (; reader.pos < reader.len; count += 1) reader.pass();
    const open = (): MessageReader => new BatchReader(record).reset(record, start);
    return { network, channel, kind: 'whole', messages: { count, sizeBytes: record.length, open } };
  } catch (error) {
    throw asCodecError('channel batch', error);
  }
}

class BatchReader extends FieldReader implements MessageReader {
  next(): Uint8Array | null {
    return this.pos === this.len ? null : this.buf.subarray(this.pass(), this.pos);
  }
}

import {
  concatBytes,
  limitError,
  malformedError,
  slabCopy,
  truncatedError,
  varintBytes,
  writeVarint,
} from '../bytes/bytes.ts';
import { encodeText } from '../bytes/text.ts';
import { decodeName } from '../bytes/cache.ts';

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
  const parts = [network, channel].map((name) => {
    const text = encodeText(name);
    const length = new Uint8Array(varintBytes(text.length));
    writeVarint(length, 0, text.length);
    return concatBytes([length, text]);
  });
  return concatBytes(parts);
}

/** Writes the batches of one channel, one after another, in a buffer that it reuses. */
export class BatchWriter {
  readonly #headerBytes: number;
  #bytes: Uint8Array;
  #at: number;

  constructor(id: Uint8Array) {
    this.#bytes = new Uint8Array(1 + id.length + INITIAL_BYTES);
    this.#bytes[0] = WHOLE;
    this.#bytes.set(id, 1);
    this.#headerBytes = 1 + id.length;
    this.#at = this.#headerBytes;
  }

  get isEmpty(): boolean {
    return this.#at === this.#headerBytes;
  }

  /** Whether the message fits. An empty batch accepts any message up to half the maximum size. */
  fits(message: Uint8Array): boolean {
    return this.#at + MAX_VARINT_BYTES + message.length <= MAX_BATCH_BYTES;
  }

  /** Appends a copy of the message. */
  add(message: Uint8Array): void {
    const end = this.#at + varintBytes(message.length) + message.length;
    if (end > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(end, 4 * this.#bytes.length));
      larger.set(this.#bytes.subarray(0, this.#at));
      this.#bytes = larger;
    }
    this.#bytes.set(message, writeVarint(this.#bytes, this.#at, message.length));
    this.#at = end;
  }

  /** Size so far. */
  get length(): number {
    return this.#at;
  }

  /** Returns a copy of the batch and starts the next one. */
  finish(): Uint8Array {
    const batch = slabCopy(this.#bytes, 0, this.#at);
    this.#at = this.#headerBytes;
    return batch;
  }
}

/** Splits a large message into batches, each a header and a view of the message. */
export function pieceBatches(id: Uint8Array, message: Uint8Array): Uint8Array[][] {
  const length = new Uint8Array(varintBytes(message.length));
  writeVarint(length, 0, message.length);
  const head = concatBytes([Uint8Array.of(PIECE), id, length]);
  const batches: Uint8Array[][] = [];
  for (let at = 0; at < message.length; at += MAX_BATCH_BYTES) {
    batches.push([head, message.subarray(at, at + MAX_BATCH_BYTES)]);
  }
  return batches;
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
  const reader = new BatchReader(record, 1);
  const network = reader.name();
  const channel = reader.name();
  if (record[0] === PIECE) {
    const messageBytes = reader.length();
    return { network, channel, kind: 'piece', messageBytes, piece: record.subarray(reader.at) };
  }
  if (record[0] !== WHOLE) throw malformedError('unknown kind of channel batch');
  const startsAt = reader.at;
  let count = 0;
  for (; reader.at < record.length; count += 1) reader.skip();
  const open = (): MessageReader => new BatchReader(record, startsAt);
  const messages = { count, sizeBytes: record.length, open };
  return { network, channel, kind: 'whole', messages };
}

/** Reads length-prefixed fields. */
class BatchReader implements MessageReader {
  readonly #bytes: Uint8Array;
  at: number;

  constructor(bytes: Uint8Array, at: number) {
    this.#bytes = bytes;
    this.at = at;
  }

  name(): string {
    const length = this.skip();
    const name = decodeName(this.#bytes, this.at - length, length);
    if (name === null) throw malformedError('text is not UTF-8');
    return name;
  }

  next(): Uint8Array | null {
    if (this.at === this.#bytes.length) return null;
    const length = this.skip();
    return this.#bytes.subarray(this.at - length, this.at);
  }

  /** Skips the next field. @returns its length */
  skip(): number {
    const length = this.length();
    this.at += length;
    if (this.at > this.#bytes.length) throw truncatedError('channel batch');
    return length;
  }

  length(): number {
    let value = 0;
    for (let i = 0; i < MAX_VARINT_BYTES; i += 1) {
      const byte = this.#bytes[this.at];
      if (byte === undefined) throw truncatedError('channel batch');
      this.at += 1;
      value += (byte & 0x7f) * (1 << (7 * i));
      if (byte < 0x80) return value;
    }
    throw limitError('length in a channel batch', value, 2 ** 32);
  }
}

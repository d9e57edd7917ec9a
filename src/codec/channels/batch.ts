import {
  concatBytes,
  limitError,
  malformedError,
  truncatedError,
  varintBytes,
  writeVarint,
} from '../bytes/bytes.ts';
import { cutCopy } from '../bytes/slab.ts';
import { decodeText, encodeText } from '../bytes/text.ts';
import { TextCache } from '../bytes/text-cache.ts';

/*
 * Messages of one channel on their way, as a record of a standing stream:
 *
 *   01 | place | (length as varint | message)*       whole messages
 *   02 | place | length of all as varint | piece     a piece of a message too large for one batch
 *
 * where place is the network's name and the channel's, each behind its length as a varint. A sender makes each batch once
 * for all receivers. Pieces of one message follow one another.
 */

/** Bytes of messages that go into one batch. */
export const MAX_BATCH_BYTES = 65_536;

const WHOLE = 1;
const PIECE = 2;
const FIRST_ROOM_BYTES = 512;
const MAX_VARINT_BYTES = 5;

const names = new TextCache();

/** The bytes that name a channel, made once for all of its batches. */
export function channelPlace(network: string, channel: string): Uint8Array {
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

  constructor(place: Uint8Array) {
    this.#bytes = new Uint8Array(1 + place.length + FIRST_ROOM_BYTES);
    this.#bytes[0] = WHOLE;
    this.#bytes.set(place, 1);
    this.#headerBytes = 1 + place.length;
    this.#at = this.#headerBytes;
  }

  get isEmpty(): boolean {
    return this.#at === this.#headerBytes;
  }

  /** Whether another message fits; into an empty one every message of half a batch does. */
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
    const batch = cutCopy(this.#bytes, 0, this.#at);
    this.#at = this.#headerBytes;
    return batch;
  }
}

/** The batches of one large message, each in two parts, of which the second is a view of the message. */
export function pieceBatches(place: Uint8Array, message: Uint8Array): Uint8Array[][] {
  const length = new Uint8Array(varintBytes(message.length));
  writeVarint(length, 0, message.length);
  const head = concatBytes([Uint8Array.of(PIECE), place, length]);
  const batches: Uint8Array[][] = [];
  for (let at = 0; at < message.length; at += MAX_BATCH_BYTES) {
    batches.push([head, message.subarray(at, at + MAX_BATCH_BYTES)]);
  }
  return batches;
}

/** What a batch holds. */
export type ChannelBatch = {
  readonly network: string;
  readonly channel: string;
} & (
  | { readonly kind: 'whole'; readonly messages: BatchMessages }
  | { readonly kind: 'piece'; readonly messageBytes: number; readonly piece: Uint8Array }
);

/** The messages of a batch, each found when it is asked for. */
export interface BatchMessages {
  /** How many there are. */
  readonly count: number;
  /** Bytes that they hold in memory. */
  readonly sizeBytes: number;
  /** Begins to read them. */
  open(): MessageReader;
}

/** Reads messages one after the other. */
export interface MessageReader {
  /** The next one, a view of the batch; null behind the last. */
  next(): Uint8Array | null;
}

/** Reads a batch, all of whose lengths have been checked then. @throws CodecError */
export function decodeBatch(record: Uint8Array): ChannelBatch {
  const reader = new BatchReader(record, 1);
  const network = reader.name();
  const channel = reader.name();
  if (record[0] === PIECE) {
    const messageBytes = reader.length();
    return { network, channel, kind: 'piece', messageBytes, piece: record.subarray(reader.at) };
  }
  if (record[0] !== WHOLE) throw malformedError('a batch of a channel is of no known kind');
  const startsAt = reader.at;
  let count = 0;
  for (; reader.at < record.length; count += 1) reader.skip();
  const open = (): MessageReader => new BatchReader(record, startsAt);
  const messages = { count, sizeBytes: record.length, open };
  return { network, channel, kind: 'whole', messages };
}

/** Goes through pieces that stand behind their lengths. */
class BatchReader implements MessageReader {
  readonly #bytes: Uint8Array;
  at: number;

  constructor(bytes: Uint8Array, at: number) {
    this.#bytes = bytes;
    this.at = at;
  }

  name(): string {
    const length = this.skip();
    return names.get(this.#bytes, this.at - length, length, decodeText) as string;
  }

  next(): Uint8Array | null {
    if (this.at === this.#bytes.length) return null;
    const length = this.skip();
    return this.#bytes.subarray(this.at - length, this.at);
  }

  /** Steps over the next piece. @returns its length */
  skip(): number {
    const length = this.length();
    this.at += length;
    if (this.at > this.#bytes.length) throw truncatedError('batch of a channel');
    return length;
  }

  length(): number {
    let value = 0;
    for (let i = 0; i < MAX_VARINT_BYTES; i += 1) {
      const byte = this.#bytes[this.at];
      if (byte === undefined) throw truncatedError('batch of a channel');
      this.at += 1;
      value += (byte & 0x7f) * (1 << (7 * i));
      if (byte < 0x80) return value;
    }
    throw limitError('length in a batch of a channel', value, 2 ** 32);
  }
}

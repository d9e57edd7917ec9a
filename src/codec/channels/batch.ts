import type { ByteWriter } from '../bytes/byte-writer.ts';
import { NO_BYTES } from '../bytes/bytes.ts';
import type { FieldReader } from '../bytes/field-reader.ts';
import { CopyingReader } from '../bytes/protobuf.ts';
import { encodeText } from '../bytes/text.ts';
import { asCodecError } from '../errors.ts';

/*
 * An item on a channel's lane holds messages that go the same way. Numbers and lengths are varints:
 *
 *   flags | number of topics | (length | topic)* | (length | message)*
 */

/** A batch holds more than this only if it has a single message. */
export const MAX_BATCH_BYTES = 65_536;

/** The topics of a batch that has none. */
export const NO_TOPICS: readonly string[] = Object.freeze([]);

const DIRECT = 1;

/** What the messages of a batch have in common. */
export interface BatchHead {
  /** Whether they were sent to one member, rather than published. */
  readonly isDirect: boolean;
  /** If there are any, only watches of one of them get the messages. */
  readonly topics: readonly string[];
}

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

/** A decoded batch. */
export interface MessageBatch extends BatchHead {
  readonly messages: BatchMessages;
}

/** Starts a batch. Each message follows with its length. */
export function writeBatchHead(out: ByteWriter, { isDirect, topics }: BatchHead): void {
  out.byte(isDirect ? DIRECT : 0).varint(topics.length);
  for (const topic of topics) {
    const text = encodeText(topic);
    out.varint(text.length).put(text);
  }
}

const shared = new CopyingReader(NO_BYTES);

/** Decodes a batch and validates all its lengths. @throws CodecError */
export function decodeMessageBatch(item: Uint8Array): MessageBatch {
  try {
    const reader = shared.reset(item, 1);
    const topics: string[] = [];
    for (let left = reader.uint32(); left > 0; left -= 1) topics.push(reader.stringVerify());
    const isDirect = ((item[0] ?? 0) & DIRECT) !== 0;
    // All readers of the batch get this list.
    const frozen = topics.length === 0 ? NO_TOPICS : Object.freeze(topics);
    return { isDirect, topics: frozen, messages: messagesFrom(reader) };
  } catch (error) {
    throw asCodecError('channel batch', error);
  }
}

/** Validates the rest of a reader's bytes as messages with their lengths. @throws RangeError */
export function messagesFrom(reader: FieldReader): BatchMessages {
  const { buf: bytes, pos: start } = reader;
  let count = 0;
  for (; reader.pos < reader.len; count += 1) reader.pass();
  return new Messages(bytes, start, count);
}

class Messages implements BatchMessages, MessageReader {
  readonly count: number;
  readonly sizeBytes: number;
  readonly #bytes: Uint8Array;
  #at: number;

  constructor(bytes: Uint8Array, start: number, count: number) {
    this.count = count;
    this.sizeBytes = bytes.length;
    this.#bytes = bytes;
    this.#at = start;
  }

  open(): MessageReader {
    return new Messages(this.#bytes, this.#at, this.count);
  }

  next(): Uint8Array | null {
    if (this.#at === this.sizeBytes) return null;
    const start = shared.reset(this.#bytes, this.#at).pass();
    this.#at = shared.pos;
    return this.#bytes.subarray(start, this.#at);
  }
}

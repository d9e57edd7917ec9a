import { ByteWriter, varintBytes } from '../bytes/byte-writer.ts';
import { NO_BYTES, plainBytes } from '../bytes/bytes.ts';
import { FieldReader } from '../bytes/field-reader.ts';
import { asCodecError } from '../errors.ts';

/*
 * The two messages that wrap everything the tables send:
 *
 *   GossipMessage  08 type  12 data
 *   compound       (0a length (0a GossipMessage))*
 *
 * A bulk sync can hold 100,000 parts, so this file avoids the generated code, which allocates for each.
 * Encoders measure first and write in place. Decoders are cursors, and their callers decide when to yield.
 */

/** GossipMessage types. Those from 16 up are our extensions, sent only to peers that support them. */
export const GOSSIP_TYPE = {
  invalid: 0,
  networkEvent: 1,
  tableEvent: 2,
  pushPull: 3,
  bulkSync: 4,
  compound: 5,
  nodeEvent: 6,
  /** Sent only to members that advertise support. */
  comparison: 18,
  // 19 was the direct packet of release 2.0.
  attachmentsQuestion: 20,
  attachmentsAnswer: 21,
  joinNote: 22,
  straight: 23,
  /** Only in the answer to a bulk sync whose request allows it. */
  tableRun: 24,
} as const;

/** A known GossipMessage type. */
export type GossipType = (typeof GOSSIP_TYPE)[keyof typeof GOSSIP_TYPE];

/** A decoded envelope. */
export interface GossipMessage {
  /** May be an unknown type. */
  readonly type: number;
  /** A view of the body. */
  readonly data: Uint8Array;
}

const TYPE_TAG = 0x08;
const DATA_TAG = 0x12;
const PART_TAG = 0x0a;

const MAX_SHARED_BYTES = 2_048;
/** The most that an envelope adds to its body: two tags, a type and a length. */
const MAX_HEADER_BYTES = 12;

/** Size of a number field. */
export function numberBytes(value: number): number {
  return value === 0 ? 0 : 1 + varintBytes(value);
}

/** Size of a field that holds `length` bytes. */
export function fieldBytes(length: number): number {
  return numberBytes(length) + length;
}

/** Size of a body in its envelope. */
export function gossipBytes(type: number, bodyBytes: number): number {
  return numberBytes(type) + fieldBytes(bodyBytes);
}

/** Writes an envelope up to its body. */
export function writeGossipHeader(out: ByteWriter, type: number, bodyBytes: number): ByteWriter {
  return out.numberField(TYPE_TAG, type).numberField(DATA_TAG, bodyBytes);
}

/**
 * Wraps a message body in its envelope. The result is a view; see `ByteWriter`.
 *
 * @param type - one of {@link GOSSIP_TYPE}, or another type that the peer advertises
 */
export function wrapGossip(type: number, inner: Uint8Array): Uint8Array {
  return beginGossip(type, inner.length).put(inner).finish();
}

const sharedWriter = new ByteWriter();

/** Starts a message. A large one gets its own array, which the shared writer would keep alive. */
export function beginGossip(type: number, bodyBytes: number): ByteWriter {
  const size = MAX_HEADER_BYTES + bodyBytes;
  const out = size > MAX_SHARED_BYTES ? new ByteWriter(NO_BYTES) : sharedWriter.begin();
  out.reserve(size);
  return writeGossipHeader(out, type, bodyBytes);
}

/**
 * Opens an envelope.
 *
 * @throws CodecError for invalid input
 */
export function decodeGossip(bytes: Uint8Array): GossipMessage {
  const reader = new FieldReader(plainBytes(bytes));
  const message = { type: 0, data: NO_BYTES };
  try {
    while (reader.pos < reader.len) {
      const tag = reader.tag();
      if (tag === TYPE_TAG) message.type = reader.int32();
      else if (tag === DATA_TAG) message.data = reader.buf.subarray(reader.pass(), reader.pos);
      else reader.skipField(tag);
    }
  } catch (error) {
    throw asCodecError('gossip message', error);
  }
  return message;
}

/** Returns the size of a part within a compound, including its header. */
export function compoundPartBytes(partLength: number): number {
  const innerBytes = fieldBytes(partLength);
  return 1 + varintBytes(innerBytes) + innerBytes;
}

/** The size of a compound message whose parts take `sumOfPartBytes`, each by {@link compoundPartBytes}. */
export function compoundMessageBytes(sumOfPartBytes: number): number {
  return gossipBytes(GOSSIP_TYPE.compound, sumOfPartBytes);
}

/** Packs zero or more messages, each already in its envelope, into a compound. */
export function encodeCompoundMessage(parts: readonly Uint8Array[]): Uint8Array {
  let sum = 0;
  for (const part of parts) sum += compoundPartBytes(part.length);
  const out = new ByteWriter(new Uint8Array(compoundMessageBytes(sum)));
  writeGossipHeader(out, GOSSIP_TYPE.compound, sum);
  for (const part of parts) writePartHeader(out, part.length).put(part);
  return out.bytes;
}

/** Writes what precedes a part in a compound. */
export function writePartHeader(out: ByteWriter, partLength: number): ByteWriter {
  if (partLength === 0) return out.byte(PART_TAG).byte(0);
  return out.numberField(PART_TAG, fieldBytes(partLength)).numberField(PART_TAG, partLength);
}

/** A cursor over a compound's parts. It exposes offsets instead of allocating views. */
export class CompoundReader {
  readonly bytes: Uint8Array;
  start = 0;
  end = 0;
  readonly #reader: FieldReader;

  /** @param data - the body of a GossipMessage of type compound */
  constructor(data: Uint8Array) {
    this.bytes = plainBytes(data);
    this.#reader = new FieldReader(this.bytes);
  }

  /** Goes to the next part. @returns whether there is one @throws CodecError if it is invalid */
  next(): boolean {
    const reader = this.#reader;
    try {
      reader.len = this.bytes.length;
      if (!this.#findPart()) return false;
      // The part is wrapped in a message with one field. As usual in protobuf, the last value wins.
      reader.reset(this.bytes, this.start, this.end);
      this.start = this.end;
      while (this.#findPart());
      return true;
    } catch (error) {
      throw asCodecError('gossip compound', error);
    }
  }

  /** Returns a view of the current part. */
  view(): Uint8Array {
    return this.bytes.subarray(this.start, this.end);
  }

  /**
   * If the current part is a message of this type in the standard envelope layout, narrows the cursor
   * to its body and returns true.
   *
   * @param type - one of {@link GOSSIP_TYPE}
   */
  enters(type: GossipType): boolean {
    const { bytes, start, end } = this;
    if (bytes[start] !== TYPE_TAG || bytes[start + 1] !== type || bytes[start + 2] !== DATA_TAG) {
      return false;
    }
    let at = start + 3;
    while (at < start + 6 && (bytes[at] as number) >= 0x80) at += 1;
    const isWhole = at < end && (bytes[at] as number) < 0x80;
    if (!isWhole || at + 1 + varintAt(bytes, start + 3, at + 1) !== end) return false;
    this.start = at + 1;
    return true;
  }

  #findPart(): boolean {
    const reader = this.#reader;
    while (reader.pos < reader.len) {
      const tag = reader.tag();
      if (tag === PART_TAG) {
        this.start = reader.pass();
        this.end = reader.pos;
        return true;
      }
      reader.skipField(tag);
    }
    return false;
  }
}

export function varintAt(bytes: Uint8Array, start: number, end: number): number {
  let value = 0;
  for (let at = end - 1; at >= start; at -= 1)
    value = value * 0x80 + ((bytes[at] as number) & 0x7f);
  return value;
}

import { asCodecError, decodeGuarded, readerOf } from '../bytes/protobuf.ts';
import { plainBytes, slabAlloc, varintBytes, writeVarint } from '../bytes/bytes.ts';
import { networkdb as schema } from '../generated/networkdb.js';

/*
 * The envelope of every NetworkDB message, and the compound that packs several of them:
 *
 *   GossipMessage    08 type | 12 length data
 *   its data, for a compound:  (0a length (0a length GossipMessage))*
 *
 * Both are encoded directly with exact sizes, so callers can measure before copying. A bulk sync's
 * compound can hold 100,000 entries, so it is read one part at a time and the caller decides when to yield.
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

/**
 * Wraps a message body in its envelope. The result is a view; see `slabAlloc`.
 *
 * @param type - one of {@link GOSSIP_TYPE}, or another type that the peer advertises
 */
export function wrapGossip(type: number, inner: Uint8Array): Uint8Array {
  const out = slabAlloc(gossipHeaderBytes(type, inner.length) + inner.length);
  const at = writeGossipHeader(out, type, inner.length);
  out.set(inner, at);
  return out;
}

/**
 * Opens an envelope.
 *
 * @throws CodecError for invalid input
 */
export function decodeGossip(bytes: Uint8Array): GossipMessage {
  const plain = plainBytes(bytes);
  const type = plain[1];
  // Fast path for the layout that all known writers use. The generated code handles the rest.
  if (plain[0] === TYPE_TAG && type !== undefined && type < 0x80 && plain[2] === DATA_TAG) {
    const length = readLength(plain, 3);
    const at = 3 + varintBytes(length);
    if (length >= 0 && at + length === plain.length) return { type, data: plain.subarray(at) };
  }
  return decodeGuarded('gossip message', () => {
    const m = schema.GossipMessage.decode(readerOf(bytes));
    return { type: m.type, data: plainBytes(m.data) };
  });
}

/** Returns the size of a part within a compound, including its header. */
export function compoundPartBytes(partLength: number): number {
  return fieldBytes(partLength === 0 ? 0 : fieldBytes(partLength));
}

/** The size of a compound message whose parts take `sumOfPartBytes`, each by {@link compoundPartBytes}. */
export function compoundMessageBytes(sumOfPartBytes: number): number {
  return gossipHeaderBytes(GOSSIP_TYPE.compound, sumOfPartBytes) + sumOfPartBytes;
}

/** Packs zero or more messages, each already in its envelope, into a compound. */
export function encodeCompoundMessage(parts: readonly Uint8Array[]): Uint8Array {
  const sum = sumOfPartBytes(parts);
  const out = new Uint8Array(compoundMessageBytes(sum));
  writeParts(out, writeGossipHeader(out, GOSSIP_TYPE.compound, sum), parts);
  return out;
}

function sumOfPartBytes(parts: readonly Uint8Array[]): number {
  let sum = 0;
  for (const part of parts) sum += compoundPartBytes(part.length);
  return sum;
}

function writeParts(out: Uint8Array, from: number, parts: readonly Uint8Array[]): void {
  let at = from;
  for (const part of parts) {
    at = writePartHeader(out, at, part.length);
    out.set(part, at);
    at += part.length;
  }
}

/** Writes a part's header. @returns the offset of the part */
export function writePartHeader(out: Uint8Array, at: number, partLength: number): number {
  if (partLength === 0) return writeField(out, at, 0);
  return writeField(out, writeField(out, at, fieldBytes(partLength)), partLength);
}

/**
 * Lazily yields views of a compound's parts, in order.
 *
 * @param data - the body of a GossipMessage of type compound
 * @throws CodecError on reaching an invalid part, after yielding the earlier ones
 */
export function* compoundParts(data: Uint8Array): Generator<Uint8Array, void, void> {
  const parts = new CompoundReader(data);
  while (parts.next()) yield parts.view();
}

/** A cursor over a compound's parts. It exposes offsets instead of allocating views. */
export class CompoundReader {
  /** The array that contains the current part. */
  bytes: Uint8Array;
  start = 0;
  end = 0;
  readonly #reader: ReturnType<typeof readerOf>;
  readonly #data: Uint8Array;

  /** @param data - as for {@link compoundParts} */
  constructor(data: Uint8Array) {
    this.#reader = readerOf(data);
    this.#data = this.#reader.buf;
    this.bytes = this.#data;
  }

  /** Goes to the next part. @returns whether there is one @throws as {@link compoundParts} */
  next(): boolean {
    return this.#readFast() || this.#readAny();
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
    const length = readLength(bytes, start + 3);
    const at = start + 3 + varintBytes(length);
    if (length < 0 || at + length !== end) return false;
    this.start = at;
    return true;
  }

  /** Fast path for a part in the standard layout. */
  #readFast(): boolean {
    const { buf, pos, len } = this.#reader;
    if (buf[pos] !== PART_TAG) return false;
    const outer = readLength(buf, pos + 1);
    const innerAt = pos + 1 + varintBytes(outer);
    if (outer < 0 || buf[innerAt] !== PART_TAG) return false;
    const length = readLength(buf, innerAt + 1);
    const at = innerAt + 1 + varintBytes(length);
    if (length < 0 || at + length !== innerAt + outer || at + length > len) return false;
    this.#reader.pos = at + length;
    this.bytes = this.#data;
    this.start = at;
    this.end = at + length;
    return true;
  }

  #readAny(): boolean {
    const reader = this.#reader;
    try {
      while (reader.pos < reader.len) {
        const tag = reader.tag();
        if (tag === PART_TAG) {
          const { payload } = schema.CompoundMessage.SimpleMessage.decode(reader, reader.uint32());
          this.bytes = plainBytes(payload);
          this.start = 0;
          this.end = this.bytes.length;
          return true;
        }
        reader.skipType(tag & 7, 0, tag >>> 3);
      }
    } catch (error) {
      throw asCodecError('gossip compound', error);
    }
    return false;
  }
}

const NO_LENGTH = -1;

/** A length of up to 28 bits in its shortest form, or {@link NO_LENGTH}. */
function readLength(bytes: Uint8Array, start: number): number {
  let length = 0;
  for (let at = start, shift = 0; shift < 28; at += 1, shift += 7) {
    const byte = bytes[at];
    if (byte === undefined) return NO_LENGTH;
    length |= (byte & 0x7f) << shift;
    if (byte < 0x80) return varintBytes(length) === at - start + 1 ? length : NO_LENGTH;
  }
  return NO_LENGTH;
}

/** A length-delimited field with a one-byte tag. */
function fieldBytes(length: number): number {
  return 1 + varintBytes(length) + length;
}

function writeField(out: Uint8Array, at: number, length: number): number {
  out[at] = PART_TAG;
  return writeVarint(out, at + 1, length);
}

/** Returns the envelope overhead for a body of this length. */
export function gossipHeaderBytes(type: number, dataLength: number): number {
  return (
    (type === 0 ? 0 : 1 + varintBytes(type)) + (dataLength === 0 ? 0 : 1 + varintBytes(dataLength))
  );
}

/** Writes an envelope header. @returns the offset of the body */
export function writeGossipHeader(
  out: Uint8Array,
  type: number,
  dataLength: number,
  start: number = 0,
): number {
  let at = start;
  if (type !== 0) {
    out[at] = TYPE_TAG;
    at = writeVarint(out, at + 1, type);
  }
  if (dataLength === 0) return at;
  out[at] = DATA_TAG;
  return writeVarint(out, at + 1, dataLength);
}

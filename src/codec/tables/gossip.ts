import type { KeptBytes } from '../bytes/bytes.ts';
import {
  arrayOf,
  ByteWriter,
  copyRange,
  FieldReader,
  keepBytes,
  NO_BYTES,
  plainBytes,
  slabCopy,
  startsAt,
  textAt,
  varintBytes,
} from '../bytes/bytes.ts';
import { decodeName } from '../bytes/cache.ts';
import type { BytePlace } from '../../networkdb/store/value-pages.ts';
import { encodeBody } from '../bytes/protobuf.ts';
import { ASCII, decodeText } from '../bytes/text.ts';
import type { WireTime } from '../bytes/wire-time.ts';
import { fromWireTime, toWireTime } from '../bytes/wire-time.ts';
import { asCodecError, malformedError } from '../errors.ts';
import { networkdb as schema } from '../generated/networkdb.js';

/*
 * The three nested messages in which table writes travel. Other messages use the outer two as well:
 *
 *   GossipMessage  08 type  12 data
 *   compound       (0a length (0a GossipMessage))*
 *   TableEvent     08 kind  10 time  1a owner  22 network  2a table  32 key  3a value  40 residual time
 *
 * A bulk sync can hold 100,000 events, so this file avoids the generated code, which allocates for each.
 * Encoders measure first and write in place. Decoders are cursors, and their callers decide when to yield.
 * `test/codec/tables/table-event.test.ts` checks that the results match those of the generated code.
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

/** A write by the owner of an entry. */
export interface TableEvent {
  readonly kind: 'create' | 'update' | 'delete' | 'invalid';
  readonly time: WireTime;
  readonly owner: string;
  readonly network: string;
  readonly table: string;
  readonly key: string;
  /** Present on delete too. */
  readonly value: Uint8Array;
  /** int32. Whole seconds until a tombstone may be reaped; 0 on live entries. */
  readonly residualReapSeconds: number;
}

/** A table event whose value is in the form that tables store. */
export interface KeptTableEvent extends Omit<TableEvent, 'value'> {
  readonly value: KeptBytes;
}

/** A decoded table event. */
export interface ReadTableEvent extends KeptTableEvent {
  /** Whether its kind is `delete`. */
  readonly isDeleted: boolean;
}

const TYPE_TAG = 0x08;
const DATA_TAG = 0x12;
const PART_TAG = 0x0a;
const KIND_TAG = 0x08;
const TIME_TAG = 0x10;
const OWNER_TAG = 0x1a;
const NETWORK_TAG = 0x22;
const TABLE_TAG = 0x2a;
const KEY_TAG = 0x32;
const VALUE_TAG = 0x3a;
const RESIDUAL_TAG = 0x40;

const MAX_SHARED_BYTES = 2_048;
const TABLE_KINDS = ['invalid', 'create', 'update', 'delete'] as const;

/** Size of a number field. */
function numberBytes(value: number): number {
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
function beginGossip(type: number, bodyBytes: number): ByteWriter {
  const size = gossipBytes(type, bodyBytes);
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
      else if (tag === DATA_TAG) message.data = reader.bytes();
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
  readonly bytes: Uint8Array;
  start = 0;
  end = 0;
  readonly #reader: FieldReader;

  /** @param data - as for {@link compoundParts} */
  constructor(data: Uint8Array) {
    this.bytes = plainBytes(data);
    this.#reader = new FieldReader(this.bytes);
  }

  /** Goes to the next part. @returns whether there is one @throws as {@link compoundParts} */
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

/**
 * Encodes the body of a table event.
 *
 * @throws CodecError `ERR_CODEC_MALFORMED` for text without a UTF-8 form or a number out of range
 */
export function encodeTableEvent(event: TableEvent): Uint8Array {
  return writeTableEvent(event, (bodyBytes) => new ByteWriter(new Uint8Array(bodyBytes))).bytes;
}

/**
 * Encodes a table event in its envelope, ready to send. The result is a view; see `ByteWriter`.
 *
 * @throws as {@link encodeTableEvent}
 */
export function encodeTableEventMessage(event: KeptTableEvent): Uint8Array {
  return writeTableEvent(event, beginEvent).finish();
}

const beginEvent = (bodyBytes: number) => beginGossip(GOSSIP_TYPE.tableEvent, bodyBytes);

/** Consecutive events mostly have the same names, so the last ones stay encoded. */
let names = { owner: '', network: '', table: '', fields: NO_BYTES };
const namesWriter = new ByteWriter();

/**
 * Writes the body of a table event.
 *
 * @param begin - takes the size of the body, and returns the writer for it
 */
export function writeTableEvent(
  event: KeptTableEvent,
  begin: (bodyBytes: number) => ByteWriter,
): ByteWriter {
  const { time, owner, network, table, key, value, residualReapSeconds: seconds } = event;
  const kind = TABLE_KINDS.indexOf(event.kind);
  const isSafe = typeof time === 'number' && Number.isSafeInteger(time) && time >= 0;
  if (!isSafe || seconds !== (seconds & 0x7fff_ffff) || !ASCII.test(key)) {
    const body = encodeGeneral(event);
    return begin(body.length).put(body);
  }
  if (owner !== names.owner || network !== names.network || table !== names.table) {
    namesWriter.begin().textField(OWNER_TAG, owner).textField(NETWORK_TAG, network);
    names = { owner, network, table, fields: namesWriter.textField(TABLE_TAG, table).finish() };
  }
  const numbersBytes = numberBytes(kind) + numberBytes(time) + numberBytes(seconds);
  const entryBytes = names.fields.length + fieldBytes(key.length) + fieldBytes(value.length);
  return begin(numbersBytes + entryBytes)
    .numberField(KIND_TAG, kind)
    .numberField(TIME_TAG, time)
    .put(names.fields)
    .bytesField(KEY_TAG, key)
    .bytesField(VALUE_TAG, value)
    .numberField(RESIDUAL_TAG, seconds);
}

/** Uses the generated code, for 64-bit numbers and for keys beyond ASCII. */
function encodeGeneral(event: KeptTableEvent): Uint8Array {
  const { owner, network, table, key, residualReapSeconds } = event;
  if (residualReapSeconds !== (residualReapSeconds | 0)) {
    throw malformedError('the residual reap time must be a 32-bit integer');
  }
  const head = { type: TABLE_KINDS.indexOf(event.kind), lTime: toWireTime(event.time) };
  const place = { nodeName: owner, networkId: network, tableName: table, key };
  const content = { value: arrayOf(event.value), residualReapTime: residualReapSeconds };
  return encodeBody(schema.TableEvent, Object.assign(head, place, content));
}

/**
 * Reads a table event.
 *
 * @returns the event, with a copied value; a value of up to 256 bytes keeps a shared 4 KiB buffer alive
 * @throws CodecError for invalid input
 */
export function decodeTableEvent(data: Uint8Array): TableEvent {
  try {
    const reader = sharedReader.read(plainBytes(data), 0, data.length);
    const { kind, time, owner, network, table, key, residualReapSeconds } = reader;
    const { bytes, start, end } = reader.valuePlace;
    const value = slabCopy(bytes, start, end);
    return { kind, time, owner, network, table, key, value, residualReapSeconds };
  } finally {
    sharedReader.releaseInput();
  }
}

/** A reusable decoder whose fields describe the last event it read. */
export class TableEventReader implements ReadTableEvent {
  kind: TableEvent['kind'] = 'invalid';
  time: WireTime = 0;
  owner = '';
  network = '';
  table = '';
  key = '';
  residualReapSeconds = 0;
  readonly #value = { bytes: NO_BYTES, start: 0, end: 0 };
  readonly #reader = new FieldReader(NO_BYTES);
  #start = 0;

  /** Returns the encoded event without copying. Made on demand, because most bulk sync events need no view. */
  encoded(): Uint8Array {
    return this.#reader.buf.subarray(this.#start, this.#reader.len);
  }

  get isDeleted(): boolean {
    return this.kind === 'delete';
  }

  /** The location of the value in the input. */
  get valuePlace(): BytePlace {
    return this.#value;
  }

  get valueBytes(): number {
    return this.#value.end - this.#value.start;
  }

  /** A new copy of the value on each access. */
  get value(): KeptBytes {
    return keepBytes(this.#value.bytes, this.#value.start, this.#value.end);
  }

  /** Lets the garbage collector have the input. The value is unusable afterwards. */
  releaseInput(): void {
    this.#reader.buf = this.#value.bytes = NO_BYTES;
  }

  /** Returns a standalone copy of the event, which the caller can keep. */
  toEvent(): ReadTableEvent {
    const { kind, isDeleted, time, owner, network, table, key, value, residualReapSeconds } = this;
    return { kind, isDeleted, time, owner, network, table, key, value, residualReapSeconds };
  }

  /**
   * Decodes the table event in a byte range.
   *
   * @throws CodecError for invalid input, which leaves the fields meaningless
   */
  read(bytes: Uint8Array, start: number, end: number): this {
    const reader = this.#reader;
    reader.buf = this.#value.bytes = bytes;
    reader.pos = this.#start = start;
    reader.len = this.#value.start = this.#value.end = end;
    this.kind = 'invalid';
    this.time = this.residualReapSeconds = 0;
    this.owner = this.network = this.table = this.key = '';
    try {
      while (reader.pos < end) {
        const tag = reader.tag();
        if (tag === KIND_TAG) this.kind = TABLE_KINDS[reader.uint32()] ?? 'invalid';
        else if (tag === TIME_TAG) this.time = readTime(reader);
        else if (tag === OWNER_TAG) this.owner = owners.read(reader);
        else if (tag === NETWORK_TAG) this.network = networks.read(reader);
        else if (tag === TABLE_TAG) this.table = tables.read(reader);
        else if (tag === KEY_TAG) this.key = readKey(reader);
        else if (tag === RESIDUAL_TAG) this.residualReapSeconds = reader.int32();
        else if (tag === VALUE_TAG) {
          this.#value.start = reader.pass();
          this.#value.end = reader.pos;
        } else reader.skipField(tag);
      }
    } catch (error) {
      throw asCodecError('table event', error);
    }
    return this;
  }
}

const sharedReader = new TableEventReader();

function readTime(reader: FieldReader): WireTime {
  const start = reader.pos;
  // Seven bytes hold 49 bits, which need no Long.
  if (reader.skip().pos - start <= 7) return varintAt(reader.buf, start, reader.pos);
  reader.pos = start;
  return fromWireTime(reader.uint64());
}

/** A name is usually that of the last event, and comparing with it is cheaper than the cache. */
class NameReader {
  #bytes = NO_BYTES;
  #name = '';

  read(reader: FieldReader): string {
    const start = reader.pass();
    const { buf, pos } = reader;
    if (pos - start !== this.#bytes.length || !startsAt(buf, start, this.#bytes)) {
      this.#name = decodeName(buf, start, pos);
      this.#bytes = copyRange(buf, start, pos);
    }
    return this.#name;
  }
}

const [owners, networks, tables] = [new NameReader(), new NameReader(), new NameReader()];

/** Keys rarely repeat, so they bypass the cache. */
function readKey(reader: FieldReader): string {
  const start = reader.pass();
  const text = textAt(reader.buf, start, reader.pos);
  return ASCII.test(text) ? text : decodeText(reader.buf.subarray(start, reader.pos));
}

function varintAt(bytes: Uint8Array, start: number, end: number): number {
  let value = 0;
  for (let at = end - 1; at >= start; at -= 1)
    value = value * 0x80 + ((bytes[at] as number) & 0x7f);
  return value;
}

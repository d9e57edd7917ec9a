import { tryDecodeText } from '../bytes/text.ts';
import { plainBytes, slabCopy } from '../bytes/bytes.ts';
import { networkdb as schema } from '../generated/networkdb.js';
import type { KeptBytes } from '../bytes/kept-bytes.ts';
import { keepBytes, textAt } from '../bytes/kept-bytes.ts';
import type { BytePlace } from '../bytes/kept-pages.ts';
import { decodeGuarded, readerOf } from '../bytes/protobuf.ts';
import type { KeptTableEvent, TableEvent } from './table-event.ts';
import {
  ASCII,
  KEY_TAG,
  KIND_TAG,
  MAX_SHORT_NAME,
  MAX_SHORT_SECONDS,
  NETWORK_TAG,
  OWNER_TAG,
  RESIDUAL_TAG,
  TABLE_KINDS,
  TABLE_TAG,
  TIME_TAG,
  VALUE_TAG,
} from './table-event.ts';
import { decodeName } from '../bytes/cache.ts';
import type { WireTime } from '../bytes/wire-time.ts';
import { fromWireTime } from '../bytes/wire-time.ts';

/*
 * Decodes table events, with a fast path for the common layout; see `table-event.ts`. A bulk sync can
 * hold 100,000 events, each discarded once applied. So they are all decoded into one object, and a value
 * is only copied on demand.
 */

/** A decoded table event. */
export interface ReadTableEvent extends KeptTableEvent {
  /** Whether its kind is `delete`. */
  readonly isDeleted: boolean;
}

const NO_BYTES = new Uint8Array(0);

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/** A reusable decoder whose fields describe the last event it read. */
export class TableEventReader implements ReadTableEvent {
  kind: TableEvent['kind'] = 'invalid';
  isDeleted = false;
  time: WireTime = 0;
  owner = '';
  network = '';
  table = '';
  key = '';
  residualReapSeconds = 0;
  readonly #value: Mutable<BytePlace> = { bytes: NO_BYTES, start: 0, end: 0 };
  readonly #input: Mutable<BytePlace> = { bytes: this.#value.bytes, start: 0, end: 0 };

  /** Returns the encoded event without copying. Made on demand, because most bulk sync events need no view. */
  encoded(): Uint8Array {
    return this.#input.bytes.subarray(this.#input.start, this.#input.end);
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
    this.#input.bytes = bytes;
    this.#input.start = start;
    this.#input.end = end;
    if (!this.#readShort(bytes, start, end)) this.#readAny(plainBytes(bytes).subarray(start, end));
    this.isDeleted = this.kind === 'delete';
    return this;
  }

  #readAny(data: Uint8Array): void {
    decodeGuarded('table event', () => {
      const m = schema.TableEvent.decode(readerOf(data));
      this.kind = TABLE_KINDS[m.type] ?? 'invalid';
      this.time = fromWireTime(m.lTime);
      this.owner = m.nodeName;
      this.network = m.networkId;
      this.table = m.tableName;
      this.key = m.key;
      this.residualReapSeconds = m.residualReapTime;
      this.#setValue(plainBytes(m.value), 0, m.value.length);
    });
  }

  #setValue(bytes: Uint8Array, start: number, end: number): void {
    this.#value.bytes = bytes;
    this.#value.start = start;
    this.#value.end = end;
  }

  /** Fast path for the common layout. Returns false to fall back to the generated code. */
  #readShort(bytes: Uint8Array, from: number, end: number): boolean {
    let at = from;
    let kind: TableEvent['kind'] = 'invalid';
    let time = 0;
    let owner = '';
    let network = '';
    let table = '';
    let key = '';
    let valueAt = end;
    let valueEnd = end;
    let residualReapSeconds = 0;
    let lastTag = 0;
    while (at < end) {
      const tag = bytes[at] as number;
      // Leave repeated or out-of-order fields to the generated code.
      if (tag <= lastTag) return false;
      lastTag = tag;
      at += 1;
      let number = 0;
      let scale = 1;
      for (;;) {
        if (at >= end || scale > MAX_SCALE) return false;
        const byte = bytes[at] as number;
        at += 1;
        number += (byte & 0x7f) * scale;
        if (byte < 0x80) break;
        scale *= 0x80;
      }
      if (tag === KIND_TAG) {
        if (number > MAX_SHORT_NAME) return false;
        kind = TABLE_KINDS[number] ?? 'invalid';
        continue;
      }
      if (tag === TIME_TAG) {
        time = number;
        continue;
      }
      if (tag === RESIDUAL_TAG) {
        if (number > MAX_SHORT_SECONDS) return false;
        residualReapSeconds = number;
        continue;
      }
      if (at + number > end) return false;
      const start = at;
      at += number;
      if (tag === VALUE_TAG) {
        valueAt = start;
        valueEnd = at;
        continue;
      }
      const text = tag === KEY_TAG ? readKey(bytes, start, at) : decodeName(bytes, start, number);
      if (text === null) return false;
      if (tag === OWNER_TAG) owner = text;
      else if (tag === NETWORK_TAG) network = text;
      else if (tag === TABLE_TAG) table = text;
      else if (tag === KEY_TAG) key = text;
      else return false;
    }
    this.kind = kind;
    this.time = time;
    this.owner = owner;
    this.network = network;
    this.table = table;
    this.key = key;
    this.residualReapSeconds = residualReapSeconds;
    this.#setValue(bytes, valueAt, valueEnd);
    return true;
  }
}

/** The weight of a varint's seventh byte, which keeps numbers below 2^49. */
const MAX_SCALE = 2 ** 42;

/**
 * Reads a table event.
 *
 * @returns the event, with a copied value; a value of up to 256 bytes keeps a shared 4 KiB buffer alive
 * @throws CodecError for invalid input
 */
export function decodeTableEvent(data: Uint8Array): TableEvent {
  const reader = new TableEventReader().read(plainBytes(data), 0, data.length);
  const { kind, time, owner, network, table, key, residualReapSeconds } = reader;
  const { bytes, start, end } = reader.valuePlace;
  const value = slabCopy(bytes, start, end);
  return { kind, time, owner, network, table, key, value, residualReapSeconds };
}

function readKey(bytes: Uint8Array, start: number, end: number): string | null {
  const text = textAt(bytes, start, end);
  return ASCII.test(text) ? text : tryDecodeText(bytes.subarray(start, end));
}

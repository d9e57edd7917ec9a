import $protobuf from 'protobufjs/minimal.js';

import { CodecError, isInternalError } from '../../../runtime/index.ts';

/*
 * A table-driven protobuf codec for the few etcd messages we use. 64-bit integers are bigints,
 * because lease ids do not fit in a number.
 */

/** A field type: a scalar, a message or a list of messages. */
export type Kind = 'bytes' | 'text' | 'long' | 'int' | 'bool' | Shape | readonly [Shape];

/** Fields of a message by name, each with its number. */
export interface Shape {
  readonly [name: string]: readonly [number, Kind];
}

interface Scalars {
  readonly bytes: Uint8Array;
  readonly text: string;
  readonly long: bigint;
  readonly int: number;
  readonly bool: boolean;
}

type ValueOf<K extends Kind> = K extends keyof Scalars
  ? Scalars[K]
  : K extends readonly [infer S extends Shape]
    ? readonly Message<S>[]
    : K extends Shape
      ? Message<K> | null
      : never;

type InputOf<K extends Kind> = K extends keyof Scalars
  ? Scalars[K]
  : K extends readonly [infer S extends Shape]
    ? readonly Input<S>[]
    : K extends Shape
      ? Input<K>
      : never;

/** A decoded message. Missing fields have their default values. */
export type Message<S extends Shape> = { readonly [Name in keyof S]: ValueOf<S[Name][1]> };

/** A message to write: fields may be left out. */
export type Input<S extends Shape> = { readonly [Name in keyof S]?: InputOf<S[Name][1]> };

/** The bytes of a message. */
export function encode<S extends Shape>(shape: S, input: Input<S>): Uint8Array {
  return write(shape, input, new $protobuf.Writer()).finish();
}

function write(shape: Shape, input: Input<Shape>, writer: $protobuf.Writer): $protobuf.Writer {
  for (const [name, [id, kind]] of Object.entries(shape)) {
    const value: unknown = input[name];
    if (value === undefined) continue;
    const items = Array.isArray(kind) ? (value as readonly unknown[]) : [value];
    for (const item of items) writeField(id, Array.isArray(kind) ? kind[0] : kind, item, writer);
  }
  return writer;
}

function writeField(id: number, kind: unknown, value: unknown, writer: $protobuf.Writer): void {
  const tag = id << 3;
  if (kind === 'bytes') writer.uint32(tag | LENGTH).bytes(value as Uint8Array);
  else if (kind === 'text') writer.uint32(tag | LENGTH).string(value as string);
  else if (kind === 'long') writer.uint32(tag).uint64(halves(value as bigint));
  else if (kind === 'int') writer.uint32(tag).int32(value as number);
  else if (kind === 'bool') writer.uint32(tag).bool(value as boolean);
  else write(kind as Shape, value as Input<Shape>, writer.uint32(tag | LENGTH).fork()).ldelim();
}

/**
 * Decodes a message and skips unknown fields.
 *
 * @throws CodecError with `ERR_CODEC_MALFORMED` or `ERR_CODEC_LIMIT`
 */
export function decode<S extends Shape>(shape: S, bytes: Uint8Array): Message<S> {
  // Use a plain Uint8Array, so that no decoded field is a Buffer.
  const plain = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  const reader = new $protobuf.Reader(plain);
  try {
    return read(shape, reader, reader.len) as Message<S>;
  } catch (cause) {
    if (cause instanceof CodecError || isInternalError(cause)) throw cause;
    throw new CodecError('ERR_CODEC_MALFORMED', 'a response from etcd cannot be read', { cause });
  }
}

function read(shape: Shape, reader: $protobuf.Reader, end: number): Record<string, unknown> {
  const message: Record<string, unknown> = {};
  const names = new Map<number, string>();
  for (const [name, [id, kind]] of Object.entries(shape)) {
    names.set(id, name);
    message[name] = Array.isArray(kind) ? [] : defaultOf(kind);
  }
  while (reader.pos < end) {
    const tag = reader.uint32();
    const name = names.get(tag >>> 3);
    if (name === undefined) {
      reader.skipType(tag & 7);
      continue;
    }
    const kind = shape[name]?.[1];
    if (!Array.isArray(kind)) {
      message[name] = readField(kind, reader);
      continue;
    }
    const items = message[name] as unknown[];
    if (items.length === MAX_ITEMS) {
      throw new CodecError(
        'ERR_CODEC_LIMIT',
        `a response from etcd lists more than ${MAX_ITEMS} items`,
      );
    }
    items.push(readField(kind[0], reader));
  }
  return message;
}

function readField(kind: unknown, reader: $protobuf.Reader): unknown {
  if (kind === 'bytes') return reader.bytes();
  if (kind === 'text') return reader.string();
  if (kind === 'long') return readLong(reader);
  if (kind === 'int') return reader.int32();
  if (kind === 'bool') return reader.bool();
  const length = reader.uint32();
  return read(kind as Shape, reader, reader.pos + length);
}

function defaultOf(kind: Kind): unknown {
  if (kind === 'bytes') return new Uint8Array(0);
  if (kind === 'text') return '';
  if (kind === 'long') return 0n;
  if (kind === 'int') return 0;
  return kind === 'bool' ? false : null;
}

/** Decoded here because protobufjs keeps only 53 bits when the `long` package is missing. */
function readLong(reader: $protobuf.Reader): bigint {
  let value = 0n;
  for (let shift = 0n; shift < 70n; shift += 7n) {
    const byte = reader.buf[reader.pos];
    if (byte === undefined) throw new RangeError('unexpected end of data');
    reader.pos += 1;
    value |= BigInt(byte & 127) << shift;
    if (byte < 128) return BigInt.asIntN(64, value);
  }
  throw new RangeError('a number of more than 64 bits');
}

function halves(value: bigint): { low: number; high: number; unsigned: boolean } {
  const bits = BigInt.asUintN(64, value);
  return { low: Number(bits & 0xffff_ffffn), high: Number(bits >> 32n), unsigned: true };
}

const LENGTH = 2;
/** An empty message takes two bytes on the wire but a hundred times more in memory. */
const MAX_ITEMS = 65_536;

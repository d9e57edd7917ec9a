import { MAX_PORT, MAX_UINT32 } from '../common/field-checks.ts';
import type { EncodedKey } from './msgpack.ts';
import { encodeKey, MsgpackReader, MsgpackWriter } from './msgpack.ts';

/*
 * Go encodes a struct as a msgpack map, with the keys in byte order. We pass its values as a tuple in the
 * same order, which is faster than looking them up by name.
 *
 * The decoder accepts keys in any order, uses the last duplicate, treats missing keys as zero and skips
 * unknown keys.
 */

interface FieldTypes {
  readonly text: string;
  /** Null is Go's nil. */
  readonly bytes: Uint8Array | null;
  readonly boolean: boolean;
  readonly uint8: number;
  readonly uint16: number;
  readonly uint32: number;
  /** Signed in Go, whose newer codec encodes values above 127 differently. Both sides read both forms. */
  readonly int: number;
}

type Kind = keyof FieldTypes;
type Value = FieldTypes[Kind];

/** A field of a Go struct. */
export interface GoField<K extends Kind = Kind> {
  readonly key: string;
  readonly encodedKey: EncodedKey;
  readonly kind: K;
  /** Go omits the field when it is zero, nil or empty text. */
  readonly isOptional: boolean;
}

/** The fields of a struct, in the order in which Go writes them. */
export type GoStruct = readonly GoField[];

type Values<S extends GoStruct> = { readonly [I in keyof S]: FieldTypes[S[I]['kind']] };

const ZEROS = { text: '', bytes: null, boolean: false, uint8: 0, uint16: 0, uint32: 0, int: 0 };
const out = new MsgpackWriter();

/** Describes a field. */
export function goField<K extends Kind>(key: string, kind: K, use?: 'optional'): GoField<K> {
  return { key, encodedKey: encodeKey(key), kind, isOptional: use === 'optional' };
}

/**
 * Encodes a struct whose numbers are in range. The result is a view; see `ByteWriter`.
 *
 * @param type - the leading type byte, or null for none
 */
export function encodeStruct<S extends GoStruct>(
  type: number | null,
  struct: S,
  values: Values<S>,
): Uint8Array {
  let entries = 0;
  // The header is written last, when the size of the map is known.
  const headerBytes = type === null ? 1 : 2;
  out.begin().reserve(headerBytes);
  out.at += headerBytes;
  for (let i = 0; i < struct.length; i += 1) {
    const { encodedKey, isOptional } = struct[i] as GoField;
    const value = values[i] as Value;
    if (isOptional && !value) continue;
    entries += 1;
    out.key(encodedKey);
    if (typeof value === 'string') out.text(value);
    else if (typeof value === 'number') out.integer(value);
    else if (typeof value === 'object') out.raw(value);
    else out.boolean(value);
  }
  const bytes = out.finish();
  if (type !== null) bytes[0] = type;
  bytes[headerBytes - 1] = 0x80 + entries;
  return bytes;
}

/**
 * Decodes the struct at an offset, ignoring trailing bytes.
 *
 * @throws CodecError `ERR_CODEC_TRUNCATED`, `ERR_CODEC_MALFORMED`, `ERR_CODEC_LIMIT`
 */
export function decodeStruct<S extends GoStruct>(struct: S, bytes: Uint8Array, at = 0): Values<S> {
  const reader = new MsgpackReader(bytes, at);
  let left = reader.mapEntries();
  // Keys nearly always come in Go's order, and then need no decoding.
  const values = new Array<Value>(struct.length);
  for (let i = 0; i < struct.length; i += 1) {
    const { encodedKey, kind } = struct[i] as GoField;
    const isNext = left > 0 && reader.accept(encodedKey);
    values[i] = isNext ? readValue(reader, kind) : ZEROS[kind];
    if (isNext) left -= 1;
  }
  for (; left > 0; left -= 1) {
    const key = reader.key();
    const field = struct.find((each) => each.key === key);
    if (field === undefined) reader.skip();
    else values[struct.indexOf(field)] = readValue(reader, field.kind);
  }
  return values as unknown as Values<S>;
}

function readValue(reader: MsgpackReader, kind: Kind): Value {
  if (kind === 'text') return reader.text();
  if (kind === 'bytes') return reader.bytes();
  if (kind === 'boolean') return reader.boolean();
  if (kind === 'int') return reader.integer();
  return reader.unsigned(kind === 'uint32' ? MAX_UINT32 : kind === 'uint16' ? MAX_PORT : 255);
}

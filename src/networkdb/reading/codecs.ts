import { StateError } from '../../runtime/index.ts';
import type { Schema } from './codec-schema.ts';
import { checkOf } from './codec-schema.ts';

/*
 * Codecs convert between table values and bytes. All nodes must use the same codec for a table,
 * because the bytes do not identify it.
 */

/** Turns values into bytes and back. */
export interface TableCodec<T> {
  /** Encodes a value. Throws if it cannot be encoded. */
  encode(value: T): Uint8Array;
  /** Decodes a value. Throws on invalid bytes. The codec may keep `bytes`. */
  decode(bytes: Uint8Array): T;
}

/** The default codec, for raw bytes. */
export const bytes: TableCodec<Uint8Array> = Object.freeze({
  encode: (value: Uint8Array): Uint8Array => {
    if (value instanceof Uint8Array) return value;
    throw new StateError(
      'ERR_TABLE_CODEC',
      'a value must be bytes unless its table or channel has a codec, such as json()',
    );
  },
  decode: (value: Uint8Array): Uint8Array => value,
});

// Codecs without parameters are created once, so that `Table.readsLike` can compare them.
const UTF8 = createUtf8();
const PLAIN_JSON = createJson();

/** Returns the codec for UTF-8 strings. */
export function utf8(): TableCodec<string> {
  return UTF8;
}

function createUtf8(): TableCodec<string> {
  const encoder = new TextEncoder();
  const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  return Object.freeze({
    encode: (value: string): Uint8Array => {
      if (typeof value === 'string') return encoder.encode(value);
      throw new StateError('ERR_TABLE_CODEC', 'a value of a text table must be text');
    },
    decode: (value: Uint8Array): string => decoder.decode(value),
  });
}

/**
 * Creates a codec for JSON values, stored as UTF-8.
 *
 * @param schema - validates values on read, and on write after a JSON round trip. Reads return its
 * result. Without a schema, values are parsed but not checked against `T`
 * @throws StateError `ERR_ARGUMENT_INVALID` if the schema has an unsupported form
 */
export function json<T>(schema?: Schema<T>): TableCodec<T> {
  return schema === undefined ? (PLAIN_JSON as TableCodec<T>) : createJson(schema);
}

function createJson<T>(schema?: Schema<T>): TableCodec<T> {
  const text = utf8();
  const check = schema === undefined ? null : checkOf(schema);
  const parse = (encoded: string): T => {
    const parsed: unknown = JSON.parse(encoded);
    return check === null ? (parsed as T) : check(parsed);
  };
  return Object.freeze({
    encode: (value: T): Uint8Array => {
      const encoded = JSON.stringify(value) as string | undefined;
      if (encoded === undefined) {
        throw new StateError('ERR_TABLE_CODEC', 'the value cannot be serialized as JSON');
      }
      if (check !== null) parse(encoded);
      return text.encode(encoded);
    },
    decode: (value: Uint8Array): T => parse(text.decode(value)),
  });
}

/** Encodes with the codec. @throws StateError `ERR_TABLE_CODEC`, caused by the codec's error */
export function encodeValue<T>(codec: TableCodec<T>, value: T): Uint8Array {
  return guarded('encode', () => {
    const encoded: unknown = codec.encode(value);
    if (encoded instanceof Uint8Array) return encoded;
    throw new TypeError(`a codec's encode must return a Uint8Array, got ${typeof encoded}`);
  });
}

/** Decodes with the codec. @throws StateError `ERR_TABLE_CODEC`, caused by the codec's error */
export function decodeValue<T>(codec: TableCodec<T>, value: Uint8Array): T {
  return guarded('decode', () => codec.decode(value));
}

function guarded<R>(what: 'encode' | 'decode', run: () => R): R {
  try {
    return run();
  } catch (error) {
    if (error instanceof StateError && error.code === 'ERR_TABLE_CODEC') throw error;
    throw new StateError('ERR_TABLE_CODEC', `the codec could not ${what} a value`, {
      cause: error,
    });
  }
}

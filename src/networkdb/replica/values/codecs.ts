import type { KeptBytes } from '../../../codec/index.ts';
import { arrayOf, bytesOf, NO_BYTES, slabText } from '../../../codec/index.ts';
import {
  isBytes,
  isThenable,
  refusePromise,
  StateError,
  utf8 as encodeUtf8,
} from '../../../runtime/index.ts';
import { fieldOfError } from './field-path.ts';
import type { Schema } from './schema.ts';
import { checkOf } from './schema.ts';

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

/** The codec of a schema that declares its input type `Input`. Reads return its output type `T`. */
export type SchemaCodec<T, Input> = TableCodec<T> & {
  /** Carries the type, and is never set. */
  readonly '~input'?: Input;
};

/** The default codec, for raw bytes. */
export const bytes: TableCodec<Uint8Array> = Object.freeze({
  encode: (value: Uint8Array): Uint8Array => {
    if (isBytes(value)) return value;
    throw new StateError(
      'ERR_TABLE_CODEC',
      'a value must be bytes unless its table or channel has a codec, such as json()',
    );
  },
  decode: (value: Uint8Array): Uint8Array => value,
});

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

const NOT_ASCII = /[^\0-\x7f]/;

/** What a built-in codec of text does before and after UTF-8. */
interface TextForm<T> {
  readonly toText: (value: T) => string;
  readonly fromText: (text: string) => T;
}

const TEXT_FORMS = new WeakMap<object, unknown>();

function textFormOf<T>(codec: TableCodec<T>): TextForm<T> | undefined {
  return TEXT_FORMS.get(codec) as TextForm<T> | undefined;
}

function textCodec<T>(toText: (value: T) => string, fromText: (text: string) => T): TableCodec<T> {
  const codec = Object.freeze({
    encode: (value: T): Uint8Array => encodeUtf8(toText(value)),
    decode: (value: Uint8Array): T => fromText(decoder.decode(value)),
  });
  TEXT_FORMS.set(codec, { toText, fromText });
  return codec;
}

/** The codecs that `json()` has made, each with its schema's check. */
const JSON_CHECKS = new WeakMap<object, ((value: unknown) => unknown) | undefined>();

const RETURNED_NOTHING = new WeakSet<object>();

// Codecs without parameters are created once, so that `Table.readsLike` can compare them.
const PLAIN_JSON = createJson();
const UTF8 = textCodec<string>(
  (value) => {
    if (typeof value === 'string') return value;
    throw new StateError('ERR_TABLE_CODEC', 'a value of a text table must be text');
  },
  (text) => text,
);

/** Returns the codec for UTF-8 strings. */
export function utf8(): TableCodec<string> {
  return UTF8;
}

/** An alias, because the declarations of a program that exports `json` could not name an interface. */
type YupValidator<T> = {
  readonly __isYupSchema__: boolean;
  validateSync(value: unknown): T;
};

/** How a Standard Schema declares what it accepts and returns. */
type DeclaresTypes<Input, Output> = {
  readonly '~standard': {
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
};

// All overloads have the same type parameters, or TypeScript would infer no parameters for a fake of this function.
// The second names Ajv's type too, so that a wrapper that takes only that still has this type.
// The overloads are those of a method, so that a wrapper that takes only a `Schema` has this type too. Ajv's type is
// written out, because an interface would give a generic argument, as in `json(load())`, no type to infer from.
/* eslint-disable @typescript-eslint/unified-signatures -- one signature would infer `T` from any type guard, as if it were Ajv's */
/* eslint-disable @typescript-eslint/no-unnecessary-type-parameters, @typescript-eslint/no-unused-vars -- see above for `_Input` */
/** @function */
export const json: {
  /** Creates a codec for JSON values that a compiled validator of Ajv checks. */
  call<T, _Input = never>(schema: {
    (value: unknown): value is T;
    readonly schema: object | boolean;
  }): TableCodec<T>;
  /** Creates a codec for JSON values that a Standard Schema checks. A table then also takes the schema's input type. */
  call<T, Input = never>(
    schema:
      | (Schema<T> & DeclaresTypes<Input, T>)
      | { (value: unknown): value is T; readonly schema: object | boolean },
  ): SchemaCodec<T, Input>;
  /**
   * Creates a codec for JSON values, stored as UTF-8.
   *
   * @param schema - validates values on read, and on write after a JSON round trip. Reads return its
   * result. Without a schema, values are parsed but not checked against `T`
   * @throws StateError `ERR_ARGUMENT_INVALID` if the schema has an unsupported form
   */
  call<T, _Input = never>(schema?: Schema<T> | YupValidator<T>): TableCodec<T>;
  /** The same, for a wrapper that passes on any of them. */
  call<T, _Input = never>(
    schema?:
      | Schema<T>
      | YupValidator<T>
      | { (value: unknown): value is T; readonly schema: object | boolean },
  ): TableCodec<T>;
  /** The same as a value. TypeScript infers no `T` in `schemas.map(json)`, so write `json<T>` to have it checked. */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- programs assign the result to codecs of their own types
  call<T, _Input = never>(schema?: Schema<T>): TableCodec<unknown extends T ? any : T>;
}['call'] = function json<T>(schema?: object): TableCodec<T> {
  return schema === undefined
    ? (PLAIN_JSON as TableCodec<T>)
    : createJson(checkOf(schema as Schema<T>), typeof schema === 'function');
};
/* eslint-enable @typescript-eslint/unified-signatures, @typescript-eslint/no-unnecessary-type-parameters, @typescript-eslint/no-unused-vars */

/** Whether a codec runs code of the application: it is the application's own, or has a schema. */
export function runsHostCode(codec: TableCodec<unknown>): boolean {
  return codec !== bytes && codec !== UTF8 && codec !== PLAIN_JSON;
}

/**
 * Whether a codec's schema is a function that has accepted a written value without returning one, as an assertion does.
 */
export function hasReturnedNothing(codec: TableCodec<unknown>): boolean {
  return RETURNED_NOTHING.has(codec);
}

function createJson<T>(check?: (value: unknown) => T, isFunction = false): TableCodec<T> {
  const codec = textCodec<T>(
    (value) => {
      const text = JSON.stringify(value) as string | undefined;
      if (text === undefined) {
        throw new StateError('ERR_TABLE_CODEC', 'the value cannot be serialized as JSON');
      }
      if (text === '{}' && isThenable(value)) {
        throw new StateError('ERR_TABLE_CODEC', 'the value is a promise: await it first');
      }
      const checked = check?.(JSON.parse(text));
      if (isFunction && checked === undefined && text !== 'null') RETURNED_NOTHING.add(codec);
      return text;
    },
    (text) => {
      const parsed: unknown = JSON.parse(text);
      return check === undefined ? (parsed as T) : check(parsed);
    },
  );
  JSON_CHECKS.set(codec, check);
  return codec;
}

/** Encodes `undefined`. `JSON.stringify` never writes the trailing blank, and earlier releases read the text as null. */
const ABSENT_JSON = 'null ';

/**
 * Lets a built-in codec also encode `undefined`, for a call without a request. JSON reads it back as such, if its schema
 * allows. Bytes and text read as empty.
 */
export function orAbsent<T>(codec: TableCodec<T>): TableCodec<T> {
  if (codec === bytes) return { ...codec, encode: (value = NO_BYTES as T) => codec.encode(value) };
  const form = textFormOf(codec);
  if (form === undefined) return codec;
  if (codec === UTF8) return textCodec((value = '' as T) => form.toText(value), form.fromText);
  const check = JSON_CHECKS.get(codec);
  return textCodec<T>(
    (value) => {
      if (value !== undefined) return form.toText(value);
      check?.(undefined);
      return ABSENT_JSON;
    },
    (text) => (text === ABSENT_JSON ? (check?.(undefined) as T) : form.fromText(text)),
  );
}

/** Like {@link encodeValue}, for bytes that are copied or sent, and not kept. They may be a view of a larger buffer. */
export function encodeMessage<T>(codec: TableCodec<T>, value: T): Uint8Array {
  const form = textFormOf(codec);
  if (form === undefined) return encodeValue(codec, value);
  try {
    return slabText(form.toText(value));
  } catch (error) {
    throw codecError('encode', error);
  }
}

/** Encodes with the codec. @throws StateError `ERR_TABLE_CODEC`, caused by the codec's error */
export function encodeValue<T>(codec: TableCodec<T>, value: T): Uint8Array {
  try {
    const encoded: unknown = refusePromise('encode', codec.encode(value));
    if (isBytes(encoded)) return encoded;
    throw new TypeError(`a codec's encode must return a Uint8Array, got ${typeof encoded}`);
  } catch (error) {
    throw codecError('encode', error);
  }
}

/** Decodes with the codec. @throws StateError `ERR_TABLE_CODEC`, caused by the codec's error */
export function decodeValue<T>(codec: TableCodec<T>, value: Uint8Array): T {
  try {
    return refusePromise('decode', codec.decode(value));
  } catch (error) {
    throw codecError('decode', error);
  }
}

/**
 * Like {@link decodeValue}, for a view of a frame that holds other messages too, and that other watches read. A codec
 * may keep, change or transfer its bytes, so it gets a copy, unless it only reads them as text.
 */
export function decodeMessage<T>(codec: TableCodec<T>, view: Uint8Array): T {
  return decodeValue(codec, textFormOf(codec) === undefined ? new Uint8Array(view) : view);
}

/**
 * Like {@link decodeValue}, for stored bytes. A codec of text needs no copy of them, and a short value in ASCII is
 * stored as the very text that it wants.
 */
export function decodeKept<T>(codec: TableCodec<T>, kept: KeptBytes): T {
  const form = textFormOf(codec);
  if (form === undefined) return decodeValue(codec, bytesOf(kept));
  try {
    const isText = typeof kept === 'string' && !NOT_ASCII.test(kept);
    return refusePromise('decode', form.fromText(isText ? kept : decoder.decode(arrayOf(kept))));
  } catch (error) {
    throw codecError('decode', error);
  }
}

function codecError(what: 'encode' | 'decode', cause: unknown): StateError {
  if (cause instanceof StateError && cause.code === 'ERR_TABLE_CODEC') return cause;
  const field = fieldOfError(cause);
  const text = `the codec could not ${what} a value${isAboutPromise(cause) ? ': it must be synchronous' : ''}`;
  if (field === undefined) return new StateError('ERR_TABLE_CODEC', text, { cause });
  return new StateError('ERR_TABLE_CODEC', `${text}, because of the field ${field}`, {
    cause,
    field,
  });
}

/** Recognises the errors of `refusePromise()` and of Yup's `validateSync()`. */
function isAboutPromise(error: unknown): boolean {
  // A validator may build its message on demand, at a cost for each unreadable value.
  const message: unknown = Object.getOwnPropertyDescriptor(Object(error), 'message')?.value;
  return typeof message === 'string' && / returned a promise\b/i.test(message);
}

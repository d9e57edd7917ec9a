import { StateError, tolerateFields } from '../../../runtime/index.ts';
import { checkArgument, FLAG, integer, withMethods } from '../../arguments.ts';
import type { TableCodec } from './codecs.ts';
import { fieldOfPath } from './field-path.ts';
import { tagOf } from './json-losses.ts';
import { processWarner } from '../../../runtime/node/index.ts';

/*
 * A codec for protobuf messages. The user supplies the type, from protobufjs or a compatible library,
 * so that this package does not depend on its version.
 */

/** The methods needed from a protobufjs `Type` or static class. */
export interface ProtobufType {
  /** Why a value cannot be encoded, or null. */
  verify(message: Record<string, unknown>): string | null;
  /** Returns a writer that holds the encoded message. */
  encode(message: object): { finish(): Uint8Array };
  /** Returns the message, or throws if the bytes are malformed. */
  decode(bytes: Uint8Array): object;
}

/** Options of {@link protobuf}. */
export interface ProtobufOptions {
  /**
   * Maximum size of an encoded value, at least 1. Larger values are neither written nor read.
   * `limits.maxValueBytes` also applies.
   *
   * @defaultValue 1048576
   */
  readonly maxBytes?: number | undefined;
  /**
   * Whether to call the type's `verify` before encoding and after decoding.
   *
   * @defaultValue true
   */
  readonly verify?: boolean | undefined;
}

/**
 * Creates a codec for messages of a protobuf type.
 *
 * @param type - for example `root.lookupType('Service')`, or a class made by `pbjs --target static-module`
 * @throws StateError `ERR_ARGUMENT_INVALID`
 * @remarks `T` is not checked against the type. Reads return the result of the type's `decode`: a message
 * instance, with defaults for absent fields on its prototype and 64-bit integers as configured in
 * protobufjs. Unknown fields are dropped, so writing a value back loses any fields that a newer peer
 * added. `verify` checks field types, and that each integer fits its field.
 */
export function protobuf<T extends object>(
  type: ProtobufType,
  options: ProtobufOptions = {},
): TableCodec<T> {
  tolerateFields({ what: 'protobuf', known: ['maxBytes', 'verify'] }, options, processWarner);
  const { maxBytes = DEFAULT_MAX_BYTES, verify = true } = options;
  const fields = { maxBytes, verify };
  checkArgument('protobuf', 'type', type, withMethods('verify', 'encode', 'decode'), fields);
  checkArgument('protobuf', 'maxBytes', maxBytes, integer(1), fields);
  checkArgument('protobuf', 'verify', verify, FLAG, fields);
  const checkSize = (sizeBytes: number): void => {
    if (sizeBytes <= maxBytes) return;
    const text = `the message has ${sizeBytes} bytes, but the limit is ${maxBytes}`;
    throw new StateError('ERR_TABLE_CODEC', text, { sizeBytes, limitBytes: maxBytes });
  };
  const check = (message: T): void => {
    const problem = verify ? type.verify(message as Record<string, unknown>) : null;
    if (problem === null) return;
    const field = /^[\w.]+(?=: )/.exec(problem)?.[0];
    throw new StateError(
      'ERR_TABLE_CODEC',
      `invalid message: ${problem}`,
      field === undefined ? {} : { field },
    );
  };
  const fitting = new Set<string>();
  return Object.freeze({
    encode: (value: T): Uint8Array => {
      check(value);
      const encoded = type.encode(value).finish();
      checkSize(encoded.length);
      if (verify) refuseLosses(value, () => type.decode(encoded), fitting);
      return encoded;
    },
    decode: (value: Uint8Array): T => {
      checkSize(value.length);
      const message = type.decode(value) as T;
      check(message);
      return message;
    },
  });
}

/**
 * Throws for what `verify` lets pass although protobufjs would change it: a lone surrogate, an integer that does not
 * fit, or an object whose contents are no fields. The type may ignore that field, and other libraries can write such
 * objects. So each is read back.
 *
 * @param fitting - the fields that have kept an integer, each with its sign and length. It spares most reads
 */
function refuseLosses(message: object, readBack: () => object, fitting: Set<string>): void {
  let decoded: object | undefined;
  const path: string[] = [];
  const seen = new Set<unknown>();
  const check = (what: string, isKept: (read: unknown) => boolean): void => {
    try {
      decoded ??= readBack();
      const read = path.reduce<unknown>((at, key) => Reflect.get(Object(at), key), decoded);
      if (read === undefined || isKept(read)) return;
    } catch {
      // The message does not read back at all.
    }
    const field = fieldOfPath(path);
    const text = `${field === undefined ? 'the value' : `the field ${field}`} ${what}, which protobuf cannot hold`;
    throw new StateError('ERR_TABLE_CODEC', text, field === undefined ? {} : { field });
  };
  const checkInteger = (value: number): void => {
    const bits = Math.floor(Math.log2(value < 0 ? -1 - value : value));
    const kind = `${Math.sign(value)} ${bits} ${path.join('.')}`;
    if (fitting.has(kind)) return;
    // A `float` rounds, whereas an integer that is cut changes by far more.
    const isKept = (read: unknown): boolean => Math.abs(Number(read) / value - 1) < 1e-6;
    check('is an integer outside the range of its type', isKept);
    if (fitting.size < MAX_FITTING) fitting.add(kind);
  };
  const visit = (value: unknown): void => {
    if (typeof value === 'number' && (value < 0 || value >= 2 ** 31) && Number.isInteger(value))
      checkInteger(value);
    if (typeof value === 'string' && !value.isWellFormed())
      check('has a lone surrogate', (read) => read === value);
    if (typeof value !== 'object' || value === null) return;
    if (ArrayBuffer.isView(value) || seen.has(value)) return;
    seen.add(value);
    const tag = value.constructor === Object ? '' : tagOf(value);
    if (OPAQUE_TAGS.includes(tag)) return check(`is a ${tag}`, (read) => tagOf(read) === tag);
    for (const key of Object.keys(value)) {
      path.push(key);
      visit(Reflect.get(value, key));
      path.pop();
    }
  };
  visit(message);
}

const OPAQUE_TAGS = ['Map', 'Set', 'Date', 'Promise'];
/** The keys of a map are parts of a field's path, so there is no end to those. */
const MAX_FITTING = 1_000;
const DEFAULT_MAX_BYTES = 1_048_576;

import $protobuf from 'protobufjs/minimal.js';

import { asCodecError } from '../errors.ts';
import { copyBytes, plainBytes } from './bytes.ts';
import { requireText } from './text.ts';

/*
 * Wraps protobufjs and converts its decoding errors to CodecError. Readers work on plain arrays, so the
 * fields that they read are never Node Buffers. Text is strict UTF-8 in both directions.
 */

/** A reader over all of `bytes`. */
export function readerOf(bytes: Uint8Array): $protobuf.Reader {
  return new $protobuf.Reader(plainBytes(bytes));
}

/** Skips the value of an unknown field. */
export function skipField(reader: $protobuf.Reader, tag: number): void {
  reader.skipType(tag & 7, 0, tag >>> 3);
}

/** Runs a decoder, and turns whatever it throws into a CodecError about `what`. */
export function decodeGuarded<T>(what: string, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw asCodecError(what, error);
  }
}

/** Rejects lone surrogates, which protobufjs would replace. */
class StrictWriter extends $protobuf.Writer {
  override string(value: string): $protobuf.Writer {
    return super.string(requireText(value));
  }
}

/** Encoding functions as protobufjs generates them. */
export interface GeneratedEncoder<P> {
  encode(properties: P, writer?: $protobuf.Writer): $protobuf.Writer;
}

/** Encodes a message into a new array. */
export function encodeBody<P>(encoder: GeneratedEncoder<P>, properties: P): Uint8Array {
  return copyBytes(encoder.encode(properties, new StrictWriter()).finish(true));
}

const scratch = new StrictWriter();

/** Encodes a small message. @returns a view, valid until the next call */
export function encodeView<P>(encoder: GeneratedEncoder<P>, properties: P): Uint8Array {
  return encoder.encode(properties, scratch.reset()).finish(true);
}

import $protobuf from 'protobufjs/minimal.js';

import { CodecError, GossipError } from '../../runtime/errors.ts';
import { malformedError, plainBytes, slabAlloc, varintBytes, writeVarint } from './bytes.ts';

/*
 * Wraps protobufjs and converts its decoding errors to CodecError. Readers are constructed directly
 * over plain arrays, so decoded fields are never Node Buffers, whatever the input.
 *
 * The schemas declare text as `string`. The generated proto3 code validates UTF-8 strictly, with a fast
 * path for short ASCII, so a name never decodes as a different name. Encoding never substitutes
 * characters either, because `requireText` rejects lone surrogates first.
 */

/** A reader over all of `bytes`. */
export function readerOf(bytes: Uint8Array): $protobuf.Reader {
  return new $protobuf.Reader(plainBytes(bytes));
}

/**
 * Whether the bytes look like a message: only fields 1 to 15, each a varint or length-delimited.
 * Random bytes almost never pass. Decodes nothing and never throws.
 */
export function hasMessageForm(bytes: Uint8Array, start: number): boolean {
  let at = start;
  while (at < bytes.length) {
    const tag = bytes[at] as number;
    const isPiece = (tag & 7) === 2;
    if (tag < 0x08 || tag >= 0x80 || !(isPiece || (tag & 7) === 0)) return false;
    let value = 0;
    let shift = 0;
    let byte: number | undefined;
    do {
      at += 1;
      byte = bytes[at];
      if (byte === undefined || shift > 63) return false;
      value += (byte & 0x7f) * 2 ** shift;
      shift += 7;
    } while (byte >= 0x80);
    at += 1 + (isPiece ? value : 0);
  }
  return at === bytes.length;
}

/** Runs a decoder, and turns whatever it throws into a CodecError about `what`. */
export function decodeGuarded<T>(what: string, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw asCodecError(what, error);
  }
}

/** Converts an exception from a decoder to a CodecError. */
export function asCodecError(what: string, error: unknown): GossipError {
  if (error instanceof GossipError) return error;
  // The reader throws RangeError only when it runs past the end.
  if (error instanceof RangeError) {
    return new CodecError('ERR_CODEC_TRUNCATED', `${what}: unexpected end of data`, {
      cause: error,
    });
  }
  return malformedError(`${what} cannot be read`, error);
}

/** Encoding functions as protobufjs generates them. */
export interface GeneratedEncoder<P> {
  encode(properties: P, writer?: $protobuf.Writer): $protobuf.Writer;
}

/** Encodes a message into a new array. */
export function encodeBody<P>(encoder: GeneratedEncoder<P>, properties: P): Uint8Array {
  const body = encodeScratch(encoder, properties);
  return new Uint8Array(body);
}

/** Encodes a message after its type byte. The result is a view; see `slabAlloc`. */
export function encodeTyped<P>(
  type: number,
  encoder: GeneratedEncoder<P>,
  properties: P,
): Uint8Array {
  const body = encodeScratch(encoder, properties);
  const out = slabAlloc(1 + body.length);
  out[0] = type;
  out.set(body, 1);
  return out;
}

/** Encodes a message with a length prefix. */
export function encodeRecord<P>(encoder: GeneratedEncoder<P>, properties: P): Uint8Array {
  const body = encodeScratch(encoder, properties);
  const out = new Uint8Array(varintBytes(body.length) + body.length);
  out.set(body, writeVarint(out, 0, body.length));
  return out;
}

/** Returns a view into the writer's larger, possibly shared array. The caller must copy it. */
function encodeScratch<P>(encoder: GeneratedEncoder<P>, properties: P): Uint8Array {
  return encoder.encode(properties, new $protobuf.Writer()).finish(true);
}

import { malformedError } from './bytes.ts';

/*
 * Both wires use strict UTF-8: a name never decodes as a different name, and a lone surrogate is
 * rejected rather than replaced.
 */

const LONE_SURROGATE = /\p{Surrogate}/u;
const encoder = new TextEncoder();
// A leading byte order mark is part of the name, like any other character.
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
/** Up to this length a loop is faster than the decoder. */
const SHORT_TEXT_BYTES = 32;

/** @throws CodecError `ERR_CODEC_MALFORMED` for text that has no UTF-8 form */
export function requireText(what: string, text: string): string {
  if (LONE_SURROGATE.test(text)) throw malformedError(`${what} is not well-formed text`);
  return text;
}

/** The UTF-8 form of well-formed text. */
export function encodeText(text: string): Uint8Array {
  return encoder.encode(text);
}

/** @throws CodecError `ERR_CODEC_MALFORMED` for bytes that are not UTF-8 */
export function decodeText(bytes: Uint8Array): string {
  const short = bytes.length <= SHORT_TEXT_BYTES ? decodeAscii(bytes) : null;
  const text = short ?? tryDecodeText(bytes);
  if (text === null) throw malformedError('text is not UTF-8');
  return text;
}

/** Decodes UTF-8 strictly. Returns null for invalid bytes. */
export function tryDecodeText(bytes: Uint8Array): string | null {
  try {
    return decoder.decode(bytes);
  } catch {
    return null;
  }
}

/** Decodes ASCII, or returns null if any byte is not ASCII. */
export function decodeAscii(bytes: Uint8Array): string | null {
  let text = '';
  for (let i = 0; i < bytes.length; i += 1) {
    const byte = bytes[i] as number;
    if (byte >= 0x80) return null;
    text += String.fromCharCode(byte);
  }
  return text;
}

/** @throws CodecError `ERR_CODEC_MALFORMED` unless `value` is an integer from 0 to `max` */
export function requireInteger(what: string, value: number, max: number): number {
  if (!Number.isInteger(value) || value < 0 || value > max) {
    throw malformedError(`${what} must be an integer from 0 to ${max}`);
  }
  return value;
}

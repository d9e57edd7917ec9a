import { malformedError } from '../errors.ts';

/*
 * Both wires use strict UTF-8: a name never decodes as a different name, and a lone surrogate is
 * rejected rather than replaced.
 */

/** For short strings, this is faster than a loop over the characters. */
export const ASCII: RegExp = /^[\0-\x7f]*$/;
const encoder = new TextEncoder();
// A leading byte order mark is part of the name, like any other character.
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** @throws CodecError `ERR_CODEC_MALFORMED` for text that has no UTF-8 form */
export function requireText(text: string): string {
  if (!text.isWellFormed()) throw malformedError('text contains a lone surrogate');
  return text;
}

/** The UTF-8 form of well-formed text. */
export function encodeText(text: string): Uint8Array {
  return encoder.encode(text);
}

/** @throws CodecError `ERR_CODEC_MALFORMED` for bytes that are not UTF-8 */
export function decodeText(bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes);
  } catch {
    throw malformedError('text is not UTF-8');
  }
}

/** Cuts text to at most `maxBytes` of UTF-8, and replaces lone surrogates. */
export function fitText(text: string, maxBytes: number): string {
  const bytes = new Uint8Array(maxBytes);
  return decodeText(bytes.subarray(0, encoder.encodeInto(text, bytes).written));
}

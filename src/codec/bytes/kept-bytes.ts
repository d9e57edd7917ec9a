import { Buffer } from 'node:buffer';

/*
 * Compact storage for large numbers of byte values, such as table values. On Node 20, a 100-byte array
 * costs 1 us, 300 bytes of overhead and three objects for the garbage collector to trace. The same bytes
 * as a string cost a tenth of the time, 16 bytes and one leaf object. GC pauses grow with the surviving
 * objects, so table values decide how long the event loop stalls when many entries arrive.
 *
 * Invariant: each character is one byte (at most U+00FF). In both forms `length` is the byte count.
 * A stored array is never modified.
 */

/** Stored bytes. Short values are strings with one character per byte. */
export type KeptBytes = string | Uint8Array;

/** Longer values are arrays: their overhead matters less, and strings count against the heap limit. */
export const MAX_TEXT_BYTES = 256;

/** `Buffer` methods that work on any Uint8Array but are missing from its type declarations. */
interface ByteText {
  latin1Slice(this: Uint8Array, start: number, end: number): string;
  latin1Write(this: Uint8Array, text: string, at: number, length: number): number;
}

const byteText = Buffer.prototype as unknown as ByteText;

/** Returns a range as a string with one character per byte. */
export function textAt(bytes: Uint8Array, start: number, end: number): string {
  return byteText.latin1Slice.call(bytes, start, end);
}

/** Writes a byte string, which must fit in `out`. @returns the next offset */
export function writeByteText(out: Uint8Array, at: number, text: string): number {
  byteText.latin1Write.call(out, text, at, text.length);
  return at + text.length;
}

/** Copies a range into its stored form. */
export function keepBytes(
  bytes: Uint8Array,
  start: number = 0,
  end: number = bytes.length,
): KeptBytes {
  if (end - start <= MAX_TEXT_BYTES) return textAt(bytes, start, end);
  return new Uint8Array(bytes.subarray(start, end));
}

/** Copies stored bytes into a new array. */
export function bytesOf(kept: KeptBytes): Uint8Array {
  if (typeof kept !== 'string') return new Uint8Array(kept);
  const bytes = new Uint8Array(kept.length);
  writeByteText(bytes, 0, kept);
  return bytes;
}

/** Writes stored bytes, which must fit in `out`. @returns the next offset */
export function writeKept(out: Uint8Array, at: number, kept: KeptBytes): number {
  if (typeof kept === 'string') return writeByteText(out, at, kept);
  out.set(kept, at);
  return at + kept.length;
}

/** Compares lexicographically and returns a negative number, zero or a positive number. */
export function compareKept(a: KeptBytes, b: KeptBytes): number {
  if (typeof a === 'string' && typeof b === 'string') return a < b ? -1 : a > b ? 1 : 0;
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i += 1) {
    const difference = byteAt(a, i) - byteAt(b, i);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

function byteAt(kept: KeptBytes, at: number): number {
  return typeof kept === 'string' ? kept.charCodeAt(at) : (kept[at] as number);
}

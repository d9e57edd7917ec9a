import { Buffer } from 'node:buffer';

/* Copies, compares and converts byte arrays. */

/** An empty byte array to share. */
export const NO_BYTES: Uint8Array = new Uint8Array(0);

/** Always copies, unlike `slice`, which returns a view on a Node Buffer. */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}

/** Up to this length, a loop copies faster than a built-in function. */
export const MAX_LOOP_BYTES = 16;

/** Copies a range of `bytes` to offset `at` of `out`. */
export function copyInto(
  out: Uint8Array,
  at: number,
  bytes: Uint8Array,
  start: number,
  end: number,
): void {
  // Creating the view costs as much as the call of `set`.
  if (end - start > 2 * MAX_LOOP_BYTES) out.set(bytes.subarray(start, end), at);
  else for (let i = start; i < end; i += 1) out[at + i - start] = bytes[i] as number;
}

/** Copies a range into a new array. */
export function copyRange(bytes: Uint8Array, start: number, end: number): Uint8Array {
  if (end - start > 2 * MAX_LOOP_BYTES) return plainBytes(bytes).slice(start, end);
  const copy = new Uint8Array(end - start);
  for (let i = start; i < end; i += 1) copy[i - start] = bytes[i] as number;
  return copy;
}

/** Views the same memory as a plain Uint8Array, so that `slice` and `subarray` return no Buffers. */
export function plainBytes(bytes: Uint8Array): Uint8Array {
  if (bytes.constructor === Uint8Array) return bytes;
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

export function totalBytes(parts: readonly Uint8Array[]): number {
  let sum = 0;
  for (const part of parts) sum += part.length;
  return sum;
}

/** Yields consecutive views of at most `maxBytes` each. */
export function* slicesOf(bytes: Uint8Array, maxBytes: number): Generator<Uint8Array, void, void> {
  for (let at = 0; at < bytes.length; at += maxBytes) yield bytes.subarray(at, at + maxBytes);
}

/** Joins the parts into a new array. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(totalBytes(parts));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** Whether both hold the same bytes. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a === b || (a.length === b.length && startsAt(a, 0, b));
}

/** Whether `bytes` holds `part` at an offset. */
export function startsAt(bytes: Uint8Array, at: number, part: Uint8Array): boolean {
  const { length } = part;
  if (at + length > bytes.length) return false;
  for (let i = 0; i < length; i += 1) if (bytes[at + i] !== part[i]) return false;
  return true;
}

/** The UTF-8 size of a text, counted natively. For a short name, `utf8Length` is faster. */
export function textBytes(text: string): number {
  return Buffer.byteLength(text);
}

/** Lower-case hexadecimal text of the bytes. */
export function toHex(bytes: Uint8Array): string {
  return bytes.toHex();
}

/** Decodes lower-case hex or unpadded base64url. Returns null for an invalid digit or an incomplete byte. */
export function fromDigits(digits: string, encoding: 'hex' | 'base64url'): Uint8Array | null {
  try {
    const bytes =
      encoding === 'hex' ? Uint8Array.fromHex(digits) : Uint8Array.fromBase64(digits, URL_SAFE);
    // The decoders also take upper case, white space, padding and spare bits.
    return (encoding === 'hex' ? bytes.toHex() : bytes.toBase64(URL_SAFE)) === digits
      ? bytes
      : null;
  } catch {
    return null;
  }
}

const URL_SAFE = { alphabet: 'base64url', omitPadding: true } as const;

/** Reads four bytes, big-endian, as 0 to 2^32 - 1. */
export function readUint32(bytes: Uint8Array, at: number): number {
  return readInt32(bytes, at) >>> 0;
}

/** Like {@link readUint32}, but signed, so that V8 never has to box the result. */
export function readInt32(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] as number) << 24) | ((bytes[at + 1] as number) << 16);
  return high | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number);
}

/** Writes four bytes, big-endian. */
export function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

/** Node documents that these work on any Uint8Array. */
export const byteText: Pick<Buffer, 'toString' | 'write'> = Buffer.prototype as Buffer;

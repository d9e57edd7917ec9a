import { ByteWriter } from './byte-writer.ts';
import { byteText } from './bytes.ts';

/*
 * A slab allocator for small messages and values. Allocating a small array costs several times more
 * than filling it, so small arrays are cut from larger ones.
 *
 * Invariant: pieces never overlap and are never reused. A piece keeps its whole slab alive, so short-lived
 * messages use large slabs and values that may be retained use small ones.
 */

const messages = new ByteWriter();
const values = new ByteWriter(new Uint8Array(4_096));
const encoder = new TextEncoder();
const MAX_TEXT_BYTES = 6_144;

/** Allocates zeroed bytes for a message that will be sent soon. */
export function slabAlloc(length: number): Uint8Array {
  return messages.alloc(length);
}

/** Encodes text for a message that will be sent soon. Lone surrogates are replaced. */
export function slabText(text: string): Uint8Array {
  // A UTF-16 unit takes at most three bytes.
  const maxBytes = 3 * text.length;
  if (maxBytes > MAX_TEXT_BYTES) return encoder.encode(text);
  messages.reserve(maxBytes);
  messages.at += byteText.write.call(messages.bytes, text, messages.at, maxBytes, 'utf8');
  return messages.finish();
}

/** Copies a range for a caller that may retain it. The copy keeps up to 4 KiB alive. */
export function slabCopy(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const copy = values.alloc(end - start);
  copy.set(bytes.subarray(start, end));
  return copy;
}

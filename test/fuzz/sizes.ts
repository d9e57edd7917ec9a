/**
 * Estimates the memory that a decoded value retains. A fixed rule makes the bounds the same on every machine: byte
 * arrays count their length, strings 2 bytes per character, objects and arrays 16 bytes, and fields 8.
 */

const OBJECT_BYTES = 16;
const FIELD_BYTES = 8;

/** Estimated size in bytes. The value must not be cyclic. */
export function sizeOf(value: unknown): number {
  if (typeof value === 'string') return value.length * 2;
  if (typeof value !== 'object' || value === null) return FIELD_BYTES;
  if (value instanceof Uint8Array) return OBJECT_BYTES + value.length;
  let size = OBJECT_BYTES;
  for (const item of Object.values(value)) size += FIELD_BYTES + sizeOf(item);
  return size;
}

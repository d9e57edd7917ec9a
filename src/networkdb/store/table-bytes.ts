import { textBytes } from '../../codec/index.ts';

/*
 * Counts what `limits.maxBytes` bounds, which includes the entries of left networks. The count can be lower than the
 * memory in use: a key that was cut from a long string keeps that whole string alive in its writer, unless the
 * application copies it with `structuredClone()`.
 */

/** The size of an entry, as `limits.maxBytes` and the statistics count it. */
export function entryBytes(key: string, valueBytes: number): number {
  return textBytes(key) + valueBytes;
}

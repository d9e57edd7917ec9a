/*
 * Interns strings that recur often, such as the names in every event. The same bytes return the same
 * string, so thousands of stored messages share each name and map lookups do not rehash it.
 *
 * Each slot holds its latest string. The hash covers every byte, because names in a cluster often differ
 * in only one. The slot count and the maximum string length bound the memory.
 */

const SLOTS = 256;
const MAX_BYTES = 255;

/** Decodes bytes as text, or returns null if it cannot. */
export type ReadText = (bytes: Uint8Array) => string | null;

/** A cache of strings, keyed by their bytes. */
export class TextCache {
  readonly #bytes: (Uint8Array | undefined)[];
  readonly #texts: string[];
  readonly #mask: number;

  /** @param slots - a power of two */
  constructor(slots: number = SLOTS) {
    this.#bytes = new Array<undefined>(slots);
    this.#texts = new Array<string>(slots).fill('');
    this.#mask = slots - 1;
  }

  /** Returns the string for a range, which must be in bounds. Calls `read` on a cache miss. */
  get(source: Uint8Array, start: number, length: number, read: ReadText): string | null {
    if (length === 0 || length > MAX_BYTES) return read(source.subarray(start, start + length));
    let hash = length;
    for (let at = start; at < start + length; at += 1) {
      hash = (Math.imul(hash, 31) + (source[at] as number)) | 0;
    }
    const slot = (hash ^ (hash >>> 8)) & this.#mask;
    const held = this.#bytes[slot];
    if (held?.length === length && startsAt(source, start, held)) {
      return this.#texts[slot] as string;
    }
    const bytes = new Uint8Array(source.subarray(start, start + length));
    const text = read(bytes);
    if (text === null) return null;
    this.#bytes[slot] = bytes;
    this.#texts[slot] = text;
    return text;
  }
}

/** Whether `source` contains `part` at `start`. The range must be in bounds. */
function startsAt(source: Uint8Array, start: number, part: Uint8Array): boolean {
  for (let i = 0; i < part.length; i += 1) if (source[start + i] !== part[i]) return false;
  return true;
}

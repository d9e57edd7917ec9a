import { nodeDigest } from '../../runtime/node/index.ts';

/*
 * A key in the table is the escaped namespace, a space, and the escaped key of Keyv. Cache keys are often URLs, and a
 * table's keys have a limit on their length. `test/golden/keyv-1.txt` is a sample.
 */

const MAX_KEY_BYTES = 1_024;
const MAX_NAMESPACE_BYTES = 256;

/** No escaped text has a space, so no namespace sees the keys of another. */
export function prefixOf(namespace: string | undefined): string {
  return `${escaped(namespace ?? '', MAX_NAMESPACE_BYTES)} `;
}

export function tableKeyOf(namespace: string | undefined, key: string): string {
  const prefix = prefixOf(namespace);
  return prefix + escaped(key, MAX_KEY_BYTES - prefix.length);
}

/** @returns the key that Keyv gave, or null if it was so long that only its start and its hash were kept */
export function cacheKeyOf(tableKey: string): string | null {
  const text = tableKey.slice(tableKey.indexOf(' ') + 1);
  return text.includes('#') ? null : decodeURIComponent(text);
}

function escaped(key: string, maxBytes: number): string {
  // As in Redis, half of a surrogate pair becomes U+FFFD.
  const text = encodeURIComponent(key.toWellFormed());
  if (text.length <= maxBytes) return text;
  return `${text.slice(0, maxBytes / 2)}#${nodeDigest(key, 'hex')}`;
}

/**
 * Memoises a function of a string, keeping the most recent results.
 *
 * Two generations approximate LRU order: a result can be evicted once `maxEntries / 2` others have been
 * requested since its last use. Unusually long strings are not cached, so memory is bounded for any input.
 *
 * @param compute - the function; its results are shared and must not be modified
 * @param maxEntries - maximum number of cached results
 */
export function memoize<V>(compute: (text: string) => V, maxEntries = 16_384): (text: string) => V {
  let young = new Map<string, V>();
  let old = new Map<string, V>();
  return (text) => {
    const known = young.get(text);
    if (known !== undefined) return known;
    const older = old.get(text);
    const value = older === undefined ? compute(text) : older;
    if (text.length > MAX_CACHED_CHARS) return value;
    young.set(text, value);
    if (young.size >= maxEntries / 2) {
      old = young;
      young = new Map();
    }
    return value;
  };
}

const MAX_CACHED_CHARS = 64;

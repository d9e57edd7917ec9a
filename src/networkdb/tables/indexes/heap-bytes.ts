/** V8 shares the texts up to this length among all values that `JSON.parse` makes. */
const SHARED_LENGTH = 10;
/** The walk ends after this many objects, because a codec can return a value that contains itself. */
const MAX_OBJECTS = 100_000;

/** An estimate of the heap that a decoded value takes. */
export function heapBytesOf(root: unknown): number {
  const found: object[] = [];
  let bytes = ownBytesOf(root, found);
  for (const value of found as Record<string, unknown>[]) {
    if (Array.isArray(value)) for (const item of value) bytes += 8 + ownBytesOf(item, found);
    else for (const name in value) bytes += 8 + ownBytesOf(value[name], found);
  }
  return bytes;
}

/** The bytes of a value without its parts. If it has some, it is added to `found`. */
function ownBytesOf(value: unknown, found: object[]): number {
  if (typeof value === 'string') return value.length > SHARED_LENGTH ? 16 + value.length : 0;
  if (typeof value !== 'object' || value === null) return 0;
  if (ArrayBuffer.isView(value)) return 96 + value.byteLength;
  if (found.length < MAX_OBJECTS) found.push(value);
  return Array.isArray(value) ? 48 : 24;
}

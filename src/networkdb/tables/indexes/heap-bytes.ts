/** V8 shares the texts up to this length among all values that `JSON.parse` makes. */
const SHARED_LENGTH = 10;
/** The walk ends after this many objects, because a codec can return a value that contains itself. */
const MAX_OBJECTS = 100_000;

/** An estimate of the heap that a decoded value takes. */
export function heapBytesOf(root: unknown): number {
  let bytes = 0;
  const found: object[] = [];
  const add = (value: unknown): void => {
    if (typeof value === 'string') bytes += value.length > SHARED_LENGTH ? 16 + value.length : 0;
    else if (typeof value !== 'object' || value === null) return;
    else if (ArrayBuffer.isView(value)) bytes += 96 + value.byteLength;
    else if (found.length < MAX_OBJECTS) found.push(value);
  };
  add(root);
  for (const value of found) {
    const children: unknown[] = Array.isArray(value) ? value : Object.values(value);
    bytes += (Array.isArray(value) ? 48 : 24) + 8 * children.length;
    for (const child of children) add(child);
  }
  return bytes;
}

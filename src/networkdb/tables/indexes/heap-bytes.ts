/** An estimate of the heap that a decoded value takes. */
export function heapBytesOf(root: unknown): number {
  let bytes = 0;
  const found = new Set([root]);
  for (const value of found) {
    if (typeof value === 'string') bytes += 16 + value.length;
    else if (ArrayBuffer.isView(value)) bytes += 96 + value.byteLength;
    else if (typeof value === 'object' && value !== null) {
      const children: unknown[] = Object.values(value);
      bytes += (Array.isArray(value) ? 48 : 24) + 8 * children.length;
      // V8 shares short texts.
      for (const child of children)
        if (typeof child !== 'string' || child.length > 10) found.add(child);
    }
  }
  return bytes;
}

/**
 * Freezes a value and all that it contains. It uses no recursion, because a peer chooses how deep a value is nested.
 */
export function freezeDeeply<T>(root: T): T {
  const objects = new Set<unknown>([root]);
  for (const value of objects) {
    if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) continue;
    for (const child of Object.values(Object.freeze(value)) as unknown[]) {
      if (typeof child === 'object') objects.add(child);
    }
  }
  return root;
}

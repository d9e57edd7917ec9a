/*
 * Which item of a new list is which of the old one? The field of one item must not move to another, so each rule pairs
 * only what the earlier ones have left:
 *
 *   1. The item is unchanged.
 *   2. It has the same `id`, `key` or `name`. Lists without those use their first text field that tells the items apart.
 *   3. In a list without those names, it is in the same place, and no item has moved, come or gone.
 */

const ID_NAMES = ['id', 'key', 'name'];

/**
 * Pairs the items of two lists of JSON values.
 *
 * @param outputs - the old items as the program has read them, as far as that is known
 * @returns each pair's position in `before` and in `after`
 */
export function pairItems(
  before: readonly unknown[],
  outputs: readonly unknown[],
  after: readonly unknown[],
): Map<number, number> {
  const pairs = new Map<number, number>();
  const unpaired = new Set(after.keys());
  const pairBy = (old: readonly unknown[], identify: (item: unknown) => unknown): void => {
    const places = new Map<unknown, number[]>();
    for (const at of [...unpaired].reverse()) {
      const id = identify(after[at]);
      if (places.has(id)) places.get(id)?.push(at);
      else if (id !== undefined) places.set(id, [at]);
    }
    for (const [was, item] of old.entries()) {
      const is = pairs.has(was) ? undefined : places.get(identify(item))?.pop();
      if (is !== undefined && unpaired.delete(is)) pairs.set(was, is);
    }
  };
  pairBy(outputs, textOf);
  const names = Object.keys(Object(before[0]) as object).filter((name) =>
    after.some((item) => idOf(item, name) !== undefined),
  );
  const isUnique = (name: string): boolean =>
    new Set(before.map((item) => idOf(item, name))).size === before.length;
  const idName = ID_NAMES.find((name) => names.includes(name) && isUnique(name));
  const name =
    idName ?? names.find((it) => typeof idOf(before[0], it) === 'string' && isUnique(it));
  if (name !== undefined) pairBy(before, (item) => idOf(item, name));
  const isInPlace = before.length === after.length && [...pairs].every(([was, is]) => was === is);
  if (idName === undefined && isInPlace) for (const at of unpaired) pairs.set(at, at);
  return pairs;
}

function idOf(item: unknown, name: string): string | number | undefined {
  const value = (Object(item) as Record<string, unknown>)[name];
  return typeof value === 'string' || typeof value === 'number' ? value : undefined;
}

function textOf(item: unknown): string | undefined {
  try {
    return JSON.stringify(item);
  } catch {
    // A schema can return a BigInt.
    return undefined;
  }
}

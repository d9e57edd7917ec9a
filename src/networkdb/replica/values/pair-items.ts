/*
 * Which item of a new list is which of the old one? A field that moves to another item can grant that one a right, so
 * it is better lost than guessed. Each rule pairs only what the earlier ones have left:
 *
 *   1. The item is unchanged.
 *   2. It has the same `id` or `key`.
 *   3. In a list without those, only its booleans have changed, and no other item has the rest. Any other field may be
 *      what tells it from others. An item with only booleans must be in the same place.
 */

const ID_NAMES = ['id', 'key'];

type Identify = (item: unknown, at: number) => unknown;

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
  const pairBy = (old: readonly unknown[], identify: Identify, isUnchanged = false): void => {
    const places = placesOf(after, unpaired, identify);
    const open = [...old.keys()].filter((was) => !pairs.has(was));
    for (const [id, olds] of placesOf(old, open, identify)) {
      const news = places.get(id) ?? [];
      if (!isUnchanged && (olds.length > 1 || news.length > 1)) continue;
      for (const [nth, is] of news.slice(0, olds.length).entries()) {
        pairs.set(olds[nth] as number, is);
        unpaired.delete(is);
      }
    }
  };
  pairBy(outputs, textOf, true);
  const idName = ID_NAMES.find(
    (name) =>
      after.some((item) => idOf(item, name) !== undefined) &&
      before.some((item) => idOf(item, name) !== undefined) &&
      new Set(before.map((item) => idOf(item, name))).size === before.length,
  );
  const identify: Identify = idName === undefined ? marksOf : (item) => idOf(item, idName);
  for (const old of [outputs, before]) pairBy(old, identify);
  return pairs;
}

/** Groups some positions of a list by the identity of their items. Items without one are left out. */
function placesOf(
  items: readonly unknown[],
  positions: Iterable<number>,
  identify: Identify,
): Map<unknown, number[]> {
  const places = new Map<unknown, number[]>();
  for (const at of positions) {
    const id = identify(items[at], at);
    if (places.has(id)) places.get(id)?.push(at);
    else if (id !== undefined) places.set(id, [at]);
  }
  return places;
}

function idOf(item: unknown, name: string): string | number | undefined {
  const value = (Object(item) as Record<string, unknown>)[name];
  return typeof value === 'string' || typeof value === 'number' ? value : undefined;
}

/** The fields that may say which item this is, or else its place. */
function marksOf(item: unknown, at: number): string | number {
  const marks = Object.entries(Object(item) as object)
    .filter(([, it]) => typeof it !== 'boolean' && it !== undefined)
    .map((field) => textOf(field));
  return marks.length === 0 ? at : marks.sort().join();
}

/** The JSON of a value, if it has one. */
export function textOf(item: unknown): string | undefined {
  try {
    return JSON.stringify(item);
  } catch {
    // A schema can return a BigInt.
    return undefined;
  }
}

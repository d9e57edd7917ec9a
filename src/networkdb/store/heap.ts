/** A binary heap whose items store their own position, so that any of them can be moved or removed. */
export class Heap<Item extends { index: number }> {
  readonly #items: Item[] = [];
  readonly #isBefore: (a: Item, b: Item) => boolean;

  constructor(isBefore: (a: Item, b: Item) => boolean) {
    this.#isBefore = isBefore;
  }

  get size(): number {
    return this.#items.length;
  }

  get first(): Item | undefined {
    return this.#items[0];
  }

  /** All items, in no particular order. */
  get items(): readonly Item[] {
    return this.#items;
  }

  add(item: Item): void {
    this.#settle(item, this.#items.length);
  }

  delete(item: Item): void {
    if (this.#items[item.index] !== item) return;
    const last = this.#items.pop() as Item;
    if (last !== item) this.#settle(last, item.index);
  }

  /** Moves an item of the heap whose rank has changed. */
  update(item: Item): void {
    this.#settle(item, item.index);
  }

  /** Puts an item into a gap, after moving the gap up or down to where the item belongs. */
  #settle(item: Item, gap: number): void {
    const items = this.#items;
    const isBefore = (a: Item | undefined, b: Item | undefined): boolean =>
      a !== undefined && b !== undefined && this.#isBefore(a, b);
    let at = gap;
    const moveGap = (to: number): void => {
      const moved = items[to] as Item;
      items[at] = moved;
      moved.index = at;
      items[to] = item;
      at = to;
    };
    while (at > 0 && isBefore(item, items[(at - 1) >> 1])) moveGap((at - 1) >> 1);
    for (;;) {
      const child = isBefore(items[2 * at + 2], items[2 * at + 1]) ? 2 * at + 2 : 2 * at + 1;
      if (!isBefore(items[child], item)) break;
      moveGap(child);
    }
    items[at] = item;
    item.index = at;
  }
}

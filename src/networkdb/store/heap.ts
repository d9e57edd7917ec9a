/** A binary heap whose items store their own position, so that any of them can be moved or removed. */
export class Heap<Item extends Record<Field, number>, Field extends string = 'index'> {
  readonly #items: Item[] = [];
  readonly #isBefore: (a: Item, b: Item) => boolean;
  readonly #field: Field;

  /** @param field - where an item stores its position. An item that is in two heaps needs two such fields */
  constructor(isBefore: (a: Item, b: Item) => boolean, field: Field) {
    this.#isBefore = isBefore;
    this.#field = field;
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
    const at = item[this.#field];
    if (this.#items[at] !== item) return;
    const last = this.#items.pop() as Item;
    if (last !== item) this.#settle(last, at);
  }

  /** Moves an item of the heap whose rank has changed. */
  update(item: Item): void {
    this.#settle(item, item[this.#field]);
  }

  /** Puts an item into a gap, after moving the gap up or down to where the item belongs. */
  #settle(item: Item, gap: number): void {
    const items = this.#items;
    const isBefore = (a: Item | undefined, b: Item | undefined): boolean =>
      a !== undefined && b !== undefined && this.#isBefore(a, b);
    let at = gap;
    const moveGap = (to: number): void => {
      const moved = items[to] as Item;
      this.#place(moved, at);
      items[to] = item;
      at = to;
    };
    while (at > 0 && isBefore(item, items[(at - 1) >> 1])) moveGap((at - 1) >> 1);
    for (;;) {
      const child = isBefore(items[2 * at + 2], items[2 * at + 1]) ? 2 * at + 2 : 2 * at + 1;
      if (!isBefore(items[child], item)) break;
      moveGap(child);
    }
    this.#place(item, at);
  }

  #place(item: Item, at: number): void {
    const positions: Record<Field, number> = item;
    positions[this.#field] = at;
    this.#items[at] = item;
  }
}

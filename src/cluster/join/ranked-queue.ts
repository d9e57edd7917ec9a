import { Fifo } from '../../runtime/index.ts';

/** A priority queue for a few small ranks. The lowest rank comes first, and items of one rank keep their order. */
export class RankedQueue<T> {
  readonly #ranks: (Fifo<T> | undefined)[] = [];
  /** No rank below this one has items. */
  #lowest = 0;

  push(item: T, rank: number): void {
    (this.#ranks[rank] ??= new Fifo()).push(item);
    this.#lowest = Math.min(this.#lowest, rank);
  }

  shift(): T | undefined {
    for (; this.#lowest < this.#ranks.length; this.#lowest += 1) {
      const item = this.#ranks[this.#lowest]?.take();
      if (item !== undefined) return item;
    }
    return undefined;
  }
}

/** Compact after this many items are taken, to release their slots. */
const COMPACT_AT = 1024;
/** A short queue keeps its array, because many are emptied after every item. */
const KEPT_SLOTS = 64;

/** A queue that, unlike `Array.shift`, does not move the other items on every removal. */
export class Fifo<T> {
  length = 0;
  #items: (T | undefined)[] = [];
  #head = 0;

  push(item: T): void {
    this.#items[this.#head + this.length] = item;
    this.length += 1;
  }

  /** Returns the oldest item without removing it. */
  peek(): T | undefined {
    return this.#items[this.#head];
  }

  /** Removes and returns the oldest item. */
  take(): T | undefined {
    const item = this.#items[this.#head];
    if (item === undefined) return undefined;
    this.#items[this.#head] = undefined;
    this.#head += 1;
    this.length -= 1;
    if (this.length === 0) {
      if (this.#items.length > KEPT_SLOTS) this.#items = [];
      this.#head = 0;
    } else if (this.#head >= COMPACT_AT && this.#head >= this.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return item;
  }

  clear(): void {
    this.#items = [];
    this.#head = this.length = 0;
  }
}

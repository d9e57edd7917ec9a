import type { ScratchFile, Terminal } from '../../runtime/index.ts';
import { printable } from '../../runtime/index.ts';

/*
 * Lists of any length in bounded memory. A member sends a table as fast as it can, a pipe may be slow, and standard
 * input cannot be read twice. So commands put what they receive here. A long list moves to a temporary file.
 */

/** Where a long list goes. */
export type Scratch = Pick<Terminal, 'openScratch' | 'tell'>;

/** Gives some items. */
type Block<Item> = () => readonly Item[];

/** How much a list keeps in memory, and sorts at once, by `lengthOf`. */
const MEMORY_LENGTH = 2 * 1024 * 1024;
const BLOCK_LENGTH = 32_768;
/** The blocks of an unsorted list. Even with each character escaped, one fits into the body of a query. */
const BATCH_LENGTH = 512 * 1024;
const BATCH_ITEMS = 2_000;
/** A merge holds one block of each run. Together they may have this length. */
const MERGE_LENGTH = 16 * 1024 * 1024;

/** A list of JSON values that can be read many times. Its items must not change. Close it to free its file. */
export class Spool<Item> implements Iterable<Item> {
  length = 0;
  readonly #blocks: Blocks;
  readonly #compare: ((a: Item, b: Item) => number) | undefined;
  /** Each run is in order. */
  readonly #runs: Block<Item>[][] = [];
  #last: Item | undefined;
  #waiting: Item[] = [];
  #waitingLength = 0;
  #longestBlock = BLOCK_LENGTH;

  /** @param compare - sorts the items. Equal ones, or all without it, stay in the order in which they were added */
  constructor(scratch: Scratch, compare?: (a: Item, b: Item) => number) {
    this.#blocks = new Blocks(scratch);
    this.#compare = compare;
  }

  add(item: Item): void {
    const length = lengthOf(item);
    const [limit, items] = this.#compare ? [MEMORY_LENGTH, Infinity] : [BATCH_LENGTH, BATCH_ITEMS];
    if (this.#waitingLength + length > limit || this.#waiting.length === items) this.#store();
    this.#waiting.push(item);
    this.length += 1;
    this.#waitingLength += length;
  }

  [Symbol.iterator](): Iterator<Item, void> {
    this.#store();
    this.#reduceRuns();
    return this.#merged(this.#runs);
  }

  /** The items of a list without `compare`, in batches for queries. An item that is too large for one comes alone. */
  *batches(): Generator<readonly Item[], void> {
    this.#store();
    for (const block of this.#runs[0] ?? []) yield block();
  }

  close(): void {
    this.#blocks.close();
  }

  /** Input that is in order already makes a single run. */
  #store(): void {
    const [waiting, compare, last] = [this.#waiting, this.#compare, this.#last];
    if (compare !== undefined) waiting.sort(compare);
    const [first] = waiting;
    if (first === undefined) return;
    if (last === undefined || (compare?.(last, first) ?? 0) > 0) this.#runs.push([]);
    const run = this.#runs.at(-1) ?? [];
    if (compare === undefined) run.push(this.#blocks.keep(waiting, this.#waitingLength));
    else this.#keep(waiting, run);
    [this.#last, this.#waiting, this.#waitingLength] = [waiting.at(-1), [], 0];
  }

  /** Adds items to the end of a run. */
  #keep(items: Iterable<Item>, run: Block<Item>[]): Block<Item>[] {
    let [block, length]: [Item[], number] = [[], 0];
    const endBlock = (): void => {
      run.push(this.#blocks.keep(block, length));
      this.#longestBlock = Math.max(this.#longestBlock, length);
      [block, length] = [[], 0];
    };
    for (const item of items) {
      block.push(item);
      length += lengthOf(item);
      if (length >= BLOCK_LENGTH) endBlock();
    }
    if (block.length > 0) endBlock();
    return run;
  }

  /** Merges neighbouring runs until one block of each fits in memory. Large items that are out of order need this. */
  #reduceRuns(): void {
    const width = Math.max(2, Math.floor(MERGE_LENGTH / this.#longestBlock));
    while (this.#runs.length > width) {
      const runs = this.#runs.splice(0);
      while (runs.length > 0) this.#runs.push(this.#keep(this.#merged(runs.splice(0, width)), []));
      this.#last = undefined;
    }
  }

  *#merged(runs: readonly (readonly Block<Item>[])[]): Generator<Item, void> {
    const compare = this.#compare;
    if (runs.length < 2 || compare === undefined) {
      for (const block of runs[0] ?? []) yield* block();
      return;
    }
    const half = runs.length >> 1;
    const [early, late] = [runs.slice(0, half), runs.slice(half)];
    const [a, b] = [new Cursor(this.#merged(early)), new Cursor(this.#merged(late))];
    while (a.head !== undefined && b.head !== undefined)
      yield (compare(a.head, b.head) <= 0 ? a : b).take();
    for (const rest of [a, b]) while (rest.head !== undefined) yield rest.take();
  }
}

/** About the bytes that a value takes in memory. */
function lengthOf(value: unknown): number {
  if (typeof value !== 'object') return typeof value === 'string' ? 8 + value.length : 8;
  let length = 8;
  for (const name in value) length += lengthOf(value[name as keyof object]);
  return length;
}

/** Keeps the first blocks in memory, and the others in a file if it can. */
class Blocks {
  readonly #scratch: Scratch;
  #file: ScratchFile | undefined;
  #heldLength = 0;
  #hasFailed = false;

  constructor(scratch: Scratch) {
    this.#scratch = scratch;
  }

  keep<Item>(items: readonly Item[], length: number): Block<Item> {
    if (this.#heldLength >= MEMORY_LENGTH && !this.#hasFailed) {
      try {
        this.#file ??= this.#scratch.openScratch?.();
        const read = this.#file?.keep(JSON.stringify(items));
        if (read !== undefined) return () => JSON.parse(read()) as Item[];
      } catch (error) {
        this.#hasFailed = true;
        const why = printable((error as Error).message);
        this.#scratch.tell(`note: using memory in place of a temporary file (set TMPDIR): ${why}`);
      }
    }
    this.#heldLength += length;
    return () => items;
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
  }
}

/** Reads a list with a look at the next item. */
export class Cursor<Item> {
  /** Undefined at the end. */
  head: Item | undefined;
  readonly #items: Iterator<Item, void>;

  constructor(items: Iterable<Item>) {
    this.#items = items[Symbol.iterator]() as Iterator<Item, void>;
    this.take();
  }

  take(): Item {
    const [taken, next] = [this.head, this.#items.next()];
    this.head = next.done === true ? undefined : next.value;
    return taken as Item;
  }

  *takeWhile(isWanted: (item: Item) => boolean): Generator<Item, void> {
    while (this.head !== undefined && isWanted(this.head)) yield this.take();
  }
}

interface Keyed {
  readonly key: string;
}

/** The order of names in a backup. */
export function compareNames(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

export function byKey(a: Keyed, b: Keyed): number {
  return compareNames(a.key, b.key);
}

/** Pairs the items of two lists that are sorted by `compare`. One side is undefined where it lacks the key. */
export function* paired<A extends Keyed, B extends Keyed>(
  left: Iterable<A>,
  right: Iterable<B>,
  compare: (a: A, b: B) => number = byKey,
): Generator<[A | undefined, B | undefined], void> {
  const [a, b] = [new Cursor(left), new Cursor(right)];
  while (a.head !== undefined || b.head !== undefined) {
    const order = a.head === undefined ? 1 : b.head === undefined ? -1 : compare(a.head, b.head);
    yield [order <= 0 ? a.take() : undefined, order >= 0 ? b.take() : undefined];
  }
}

import type { ScratchFile, Terminal } from '../../runtime/index.ts';
import { printable } from '../../runtime/index.ts';

/*
 * Lists of any length in bounded memory. A member sends a table as fast as it can, a pipe may be slow, and standard
 * input cannot be read twice. So commands put what they receive here. A long list moves to a temporary file.
 */

/** Where a long list goes. */
export type Scratch = Pick<Terminal, 'openScratch' | 'tell'>;

/** Gives some items as a JSON array. */
type Block = () => string;

/** Text that a list keeps in memory, and that is sorted at once. */
const MEMORY_LENGTH = 2 * 1024 * 1024;
const BLOCK_LENGTH = 32_768;
/** A merge holds one block of each run. Together they may have this length. */
const MERGE_LENGTH = 16 * 1024 * 1024;

/** A list of JSON values that can be read many times. Close it to free its file. */
export class Spool<Item> implements Iterable<Item> {
  length = 0;
  readonly #blocks: Blocks;
  readonly #compare: ((a: Item, b: Item) => number) | undefined;
  /** Each run is in order. */
  readonly #runs: Block[][] = [];
  #last: Item | undefined;
  #waiting: { readonly item: Item; readonly text: string }[] = [];
  #waitingLength = 0;
  #longestBlock = BLOCK_LENGTH;

  /** @param compare - sorts the items. Equal ones, or all without it, stay in the order in which they were added */
  constructor(scratch: Scratch, compare?: (a: Item, b: Item) => number) {
    this.#blocks = new Blocks(scratch);
    this.#compare = compare;
  }

  add(item: Item): void {
    const text = JSON.stringify(item);
    this.#waiting.push({ item, text });
    this.length += 1;
    this.#waitingLength += text.length;
    if (this.#waitingLength >= (this.#compare ? MEMORY_LENGTH : BLOCK_LENGTH)) this.#store();
  }

  [Symbol.iterator](): Iterator<Item, void> {
    this.#store();
    this.#reduceRuns();
    return this.#merged(this.#runs);
  }

  close(): void {
    this.#blocks.close();
  }

  /** Input that is in order already makes a single run. */
  #store(): void {
    const [waiting, compare, last] = [this.#waiting, this.#compare, this.#last];
    if (compare !== undefined) waiting.sort((a, b) => compare(a.item, b.item));
    const [first] = waiting;
    if (first === undefined) return;
    if (last === undefined || (compare?.(last, first.item) ?? 0) > 0) this.#runs.push([]);
    this.#keep(waiting, this.#runs.at(-1) ?? []);
    [this.#last, this.#waiting, this.#waitingLength] = [waiting.at(-1)?.item, [], 0];
  }

  /** Adds items to the end of a run. */
  #keep(items: Iterable<{ readonly text: string }>, run: Block[]): Block[] {
    let [texts, length]: [string[], number] = [[], 0];
    const endBlock = (): void => {
      run.push(this.#blocks.keep(`[${texts.join()}]`));
      this.#longestBlock = Math.max(this.#longestBlock, length);
      [texts, length] = [[], 0];
    };
    for (const { text } of items) {
      texts.push(text);
      length += text.length;
      if (length >= BLOCK_LENGTH) endBlock();
    }
    if (texts.length > 0) endBlock();
    return run;
  }

  /** Merges neighbouring runs until one block of each fits in memory. Large items that are out of order need this. */
  #reduceRuns(): void {
    const width = Math.max(2, Math.floor(MERGE_LENGTH / this.#longestBlock));
    while (this.#runs.length > width) {
      const runs = this.#runs.splice(0);
      while (runs.length > 0)
        this.#runs.push(this.#keep(asTexts(this.#merged(runs.splice(0, width))), []));
      this.#last = undefined;
    }
  }

  *#merged(runs: readonly (readonly Block[])[]): Generator<Item, void> {
    const compare = this.#compare;
    if (runs.length < 2 || compare === undefined) {
      for (const block of runs[0] ?? []) yield* JSON.parse(block()) as Item[];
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

function* asTexts(items: Iterable<unknown>): Generator<{ readonly text: string }, void> {
  for (const item of items) yield { text: JSON.stringify(item) };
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

  keep(text: string): Block {
    if (this.#heldLength >= MEMORY_LENGTH && !this.#hasFailed) {
      try {
        this.#file ??= this.#scratch.openScratch?.();
        if (this.#file !== undefined) return this.#file.keep(text);
      } catch (error) {
        this.#hasFailed = true;
        const why = printable((error as Error).message);
        this.#scratch.tell(`note: using memory in place of a temporary file (set TMPDIR): ${why}`);
      }
    }
    this.#heldLength += text.length;
    return () => text;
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

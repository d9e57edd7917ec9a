import { commonLength, compareText, rankAt } from './text-order.ts';

/*
 * A binary radix tree (a crit-bit tree), walked in the order of `compareText`, whose snapshots cost
 * nothing until something is written.
 *
 * Shape. A leaf is any object that holds its whole key. A branch holds the number of the first bit in which
 * the keys below it differ, so n keys need n - 1 branches. The bits of a key are those of its characters'
 * ranks, 32 for each.
 *
 *             (a bit of character 3)
 *              /                \
 *          "n1/a"      (a bit of character 5)
 *                        /            \
 *                    "n1/bc"       "n1/bcd"
 *
 * Snapshots. Leaves are immutable. A branch is mutable only in the generation that created it. A snapshot
 * starts a new generation, so later writes copy each branch on their path once. The copies are few, so
 * the tree does not track whether a snapshot is still in use.
 *
 * Nothing recurses, so long keys cannot overflow the stack. A path has at most one branch per bit of the
 * longest key, and usually about log2(n).
 */

/** An item of the tree. */
export interface Leaf {
  readonly key: string;
}

/** A key range and direction. Omitted fields do not restrict it. */
export interface RadixRange {
  /** The key prefix. */
  readonly prefix?: string | undefined;
  /** Inclusive lower bound. The key need not exist. */
  readonly from?: string | undefined;
  /** Exclusive upper bound. The key need not exist. */
  readonly to?: string | undefined;
  /** From the last key to the first. */
  readonly reverse?: boolean | undefined;
}

type Node<L> = L | Branch<L>;

interface Branch<L> {
  readonly bit: number;
  /** The keys in which that bit is clear, and those in which it is set. */
  low: Node<L>;
  high: Node<L>;
  readonly generation: number;
}

/** Lies beyond the bits of every key. */
const NO_DIFFERENCE = 2 ** 30;

function branch<L>(bit: number, low: Node<L>, high: Node<L>, generation: number): Branch<L> {
  return { bit, low, high, generation };
}

function isBranch<L extends Leaf>(node: Node<L>): node is Branch<L> {
  return 'bit' in node;
}

function isSet(key: string, bit: number): boolean {
  return rankAt(key, bit >> 5) << (bit & 31) < 0;
}

function firstDifference(a: string, b: string): number {
  if (a === b) return NO_DIFFERENCE;
  const at = commonLength(a, b);
  return 32 * at + Math.clz32(rankAt(a, at) ^ rankAt(b, at));
}

function childFor<L>(parent: Branch<L>, key: string): Node<L> {
  return isSet(key, parent.bit) ? parent.high : parent.low;
}

/** Stores a child on the key's side of its parent. */
function link<L, N extends Node<L>>(parent: Branch<L>, key: string, child: N): N {
  if (isSet(key, parent.bit)) parent.high = child;
  else parent.low = child;
  return child;
}

/** A leaf that shares the most leading bits with a key. */
function nearest<L extends Leaf>(root: Node<L>, key: string): L {
  let node = root;
  while (isBranch(node)) node = childFor(node, key);
  return node;
}

/** The subtrees that hold the keys from `start` on, in the given direction. The first to visit comes last. */
function subtreesFrom<L extends Leaf>(root: Node<L>, start: string, reverse: boolean): Node<L>[] {
  const bit = firstDifference(start, nearest(root, start).key);
  const subtrees: Node<L>[] = [];
  let node = root;
  for (; isBranch(node) && node.bit < bit; node = childFor(node, start)) {
    if (isSet(start, node.bit) === reverse) subtrees.push(reverse ? node.low : node.high);
  }
  // For `start` itself the bit is clear, so only a forward walk includes it.
  if (isSet(start, bit) === reverse) subtrees.push(node);
  return subtrees;
}

/** The tree as it was when the snapshot was taken; later writes never show in it. */
export type RadixSnapshot<L extends Leaf> = Pick<RadixTree<L>, 'get' | 'range'>;

/** A mutable radix tree with copy-on-write snapshots. */
export class RadixTree<L extends Leaf> {
  /** Acts as the parent of the root, which is its `low` because the first bit of every key is clear. */
  readonly #head = branch<L | undefined>(0, undefined, undefined, 0);
  #generation = 0;
  /**
   * The last search since the last write: its key, the leaf that it found and that leaf's parent. A write usually
   * follows a lookup of its key, and then need not search again.
   */
  #lastKey: string | null = null;
  #lastFound: L | undefined;
  #lastParent = this.#head;
  #snapshot: RadixTree<L> | null = null;

  get isEmpty(): boolean {
    return this.#root === undefined;
  }

  get #root(): Node<L> | undefined {
    return this.#head.low as Node<L> | undefined;
  }

  get(key: string): L | undefined {
    const leaf = this.#nearest(key);
    return leaf?.key === key ? leaf : undefined;
  }

  /** Yields the leaves in a range. Finding the first is linear in its key's length, not in the tree's size. */
  *range({ prefix = '', from, to, reverse = false }: RadixRange = {}): Generator<L, void> {
    let top = this.#root;
    if (top === undefined || !nearest(top, prefix).key.startsWith(prefix)) return;
    while (isBranch(top) && top.bit < 32 * prefix.length) top = childFor(top, prefix);
    const [start, end] = reverse ? [to, from] : [from, to];
    const pending = start === undefined ? [top] : subtreesFrom(top, start, reverse);
    for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
      while (isBranch(node)) {
        pending.push(reverse ? node.low : node.high);
        node = reverse ? node.high : node.low;
      }
      if (end !== undefined && compareText(node.key, end) < 0 === reverse) return;
      yield node;
    }
  }

  /** Adds a leaf. @returns the leaf with the same key that it replaces */
  set(leaf: L): L | undefined {
    const { key } = leaf;
    const near = this.#nearest(key);
    const bit = firstDifference(key, near?.key ?? key);
    const parent = this.#mutableAbove(key, bit);
    const isNew = bit !== NO_DIFFERENCE;
    const others = childFor(parent, key);
    const holder = isNew
      ? link(parent, key, branch(bit, others, others, this.#generation))
      : parent;
    link(holder, key, leaf);
    return isNew ? undefined : near;
  }

  /** Removes a key. @returns its leaf */
  delete(key: string): L | undefined {
    const leaf = this.get(key);
    if (leaf === undefined) return undefined;
    const parent = this.#mutableAbove(key, NO_DIFFERENCE);
    link(this.#mutableAbove(key, parent.bit), key, parent.low === leaf ? parent.high : parent.low);
    return leaf;
  }

  /** Takes a snapshot in constant time. Returns the same one until the next write. */
  snapshot(): RadixSnapshot<L> {
    if (this.#snapshot === null) {
      this.#snapshot = new RadixTree();
      this.#snapshot.#head.low = this.#root;
      this.#generation += 1;
    }
    return this.#snapshot;
  }

  #nearest(key: string): L | undefined {
    if (key === this.#lastKey) return this.#lastFound;
    let parent = this.#head;
    let node = this.#root;
    for (; node !== undefined && isBranch(node); node = childFor(node, key)) parent = node;
    this.#lastKey = key;
    this.#lastFound = node;
    this.#lastParent = parent;
    return node;
  }

  /** Makes the branches on a key's path mutable, as far as they come before `bit`. @returns the last of them */
  #mutableAbove(key: string, bit: number): Branch<L> {
    const last = key === this.#lastKey ? (this.#lastParent as Branch<L>) : null;
    this.#snapshot = null;
    this.#lastKey = null;
    this.#lastFound = undefined;
    this.#lastParent = this.#head;
    // Branches are copied from the top down, so all those above a mutable one are mutable too.
    if (last?.generation === this.#generation && last.bit < bit) return last;
    let parent = this.#head as Branch<L>;
    let node = this.#root;
    while (node !== undefined && isBranch(node) && node.bit < bit) {
      if (node.generation !== this.#generation) {
        node = link(parent, key, branch(node.bit, node.low, node.high, this.#generation));
      }
      parent = node;
      node = childFor(node, key);
    }
    return parent;
  }
}

/*
 * A radix tree, walked in the order of the keys' UTF-8 bytes, whose snapshots cost nothing until
 * something is written.
 *
 * Shape. A leaf is any object that holds its whole key. A branch marks where keys diverge: all keys below
 * it share their first `end` bytes. That prefix is read from `text`, which is any one of those keys.
 * Children are sorted by the byte at `end`, and a key that ends there sorts first. Invariant: a branch has
 * at least two children, so n keys need fewer than n branches.
 *
 *            (end 3, "n1/")
 *             /          \
 *         "n1/a"     (end 5, "n1/bc")
 *                    /      |       \
 *              "n1/bc"  "n1/bcd"  "n1/bcx"
 *
 * Snapshots. Leaves are immutable. A branch is mutable only in the generation that created it. A snapshot
 * starts a new generation, so later writes copy each branch on their path once. The copies are few, so
 * the tree does not track whether a snapshot is still in use.
 *
 * Nothing recurses, so long keys cannot overflow the stack. Keys are stored with one byte per character
 * (`utf8Bytes`), which leaves ASCII keys unchanged.
 */

/** An item of the tree. */
export interface Leaf {
  /** Its key, from {@link utf8Bytes}. */
  readonly text: string;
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

class Branch<L> {
  text: string;
  readonly end: number;
  /** Each child's {@link headAt}. Reading the children themselves would cause a cache miss for each. */
  heads: string;
  /** Replaced to grow, because growing in place would leave spare capacity in each branch. */
  children: Node<L>[];
  readonly generation: number;

  constructor(text: string, end: number, heads: string, children: Node<L>[], generation: number) {
    this.text = text;
    this.end = end;
    this.heads = heads;
    this.children = children;
    this.generation = generation;
  }

  /** The index of the child for a key, or the complement of the index at which to insert it. */
  indexOf(text: string): number {
    const { heads } = this;
    const wanted = headAt(text, this.end);
    let low = 0;
    let high = heads.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const head = heads.charCodeAt(middle);
      if (head === wanted) return middle;
      if (head < wanted) low = middle + 1;
      else high = middle;
    }
    return ~low;
  }

  childFor(text: string): Node<L> | undefined {
    const at = this.indexOf(text);
    // V8 looks up a negative index as a property name, which is many times slower.
    return at < 0 ? undefined : this.children[at];
  }

  /** Adds a child that shares its head with no other. */
  insert(child: L & Leaf): void {
    const at = ~this.indexOf(child.text);
    const head = String.fromCharCode(headAt(child.text, this.end));
    this.heads = this.heads.slice(0, at) + head + this.heads.slice(at);
    this.children = this.children.toSpliced(at, 0, child);
  }

  /** Removes the child for a key. */
  remove(text: string): void {
    const at = this.indexOf(text);
    this.heads = this.heads.slice(0, at) + this.heads.slice(at + 1);
    this.children = this.children.toSpliced(at, 1);
  }
}

/** The byte at a position plus one, or 0 after the end of the key. */
function headAt(text: string, at: number): number {
  return at < text.length ? text.charCodeAt(at) + 1 : 0;
}

/** How many of the first `end` bytes agree, given that the first `start` do. */
function commonLength(a: string, b: string, start: number, end: number): number {
  const limit = Math.min(a.length, end);
  let at = start;
  while (at < limit && a.charCodeAt(at) === b.charCodeAt(at)) at += 1;
  return at;
}

function find<L extends Leaf>(root: Node<L> | undefined, key: string): L | undefined {
  const text = utf8Bytes(key);
  let node = root;
  while (node instanceof Branch) node = node.childFor(text);
  return node?.text === text ? node : undefined;
}

/** The tree as it was when the snapshot was taken; later writes never show in it. */
export class RadixSnapshot<L extends Leaf> {
  readonly #root: Node<L> | undefined;

  constructor(root?: Node<L>) {
    this.#root = root;
  }

  get(key: string): L | undefined {
    return find(this.#root, key);
  }

  /** Yields the leaves in a range. Finding the first is linear in its key's length, not in the tree's size. */
  *range(range: RadixRange = {}): Generator<L, void> {
    const from = utf8Bytes(range.from ?? '');
    const to = range.to === undefined ? null : utf8Bytes(range.to);
    const pending = [this.#subtree(utf8Bytes(range.prefix ?? ''))];
    for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
      if (node instanceof Branch) {
        const { text, end, children } = node;
        // The shared prefix shows whether all keys below are outside the range.
        if (from !== '' && text.slice(0, end) < from.slice(0, end)) continue;
        if (to !== null && text.slice(0, end) >= to) continue;
        if (range.reverse === true) pending.push(...children);
        else for (let at = children.length - 1; at >= 0; at -= 1) pending.push(children[at]);
      } else if (node.text >= from && (to === null || node.text < to)) yield node;
    }
  }

  /** The node that holds exactly the keys with a prefix. */
  #subtree(prefix: string): Node<L> | undefined {
    let node = this.#root;
    while (node instanceof Branch && node.end < prefix.length) node = node.childFor(prefix);
    return node?.text.startsWith(prefix) === true ? node : undefined;
  }
}

/** A mutable radix tree with copy-on-write snapshots. */
export class RadixTree<L extends Leaf> {
  #root: Node<L> | undefined;
  #generation = 0;
  #snapshot: RadixSnapshot<L> | null = null;

  get isEmpty(): boolean {
    return this.#root === undefined;
  }

  get(key: string): L | undefined {
    return find(this.#root, key);
  }

  /** Adds a leaf. @returns the leaf with the same key that it replaces */
  set(leaf: L): L | undefined {
    this.#snapshot = null;
    const { text } = leaf;
    let parent: Branch<L> | undefined;
    let node = this.#root;
    while (node instanceof Branch) {
      if (commonLength(text, node.text, parent?.end ?? 0, node.end) < node.end) break;
      parent = this.#mutable(node, parent);
      node = parent.childFor(text);
    }
    if (node === undefined) {
      if (parent === undefined) this.#root = leaf;
      else parent.insert(leaf);
    } else if (node instanceof Branch || node.text !== text) {
      this.#fork(parent, node, leaf);
    } else {
      this.#link(parent, text, leaf);
      return node;
    }
    return undefined;
  }

  /** Removes a key. @returns its leaf */
  delete(key: string): L | undefined {
    const leaf = this.get(key);
    if (leaf === undefined) return undefined;
    this.#snapshot = null;
    const { text } = leaf;
    const path: Branch<L>[] = [];
    for (let node = this.#root; node instanceof Branch; node = node.childFor(text)) {
      path.push(this.#mutable(node, path.at(-1)));
    }
    const branch = path.at(-1);
    if (branch === undefined) this.#root = undefined;
    else branch.remove(text);
    if (branch?.children.length === 1) this.#link(path.at(-2), text, branch.children[0] as Node<L>);
    // A deleted key must not be kept in memory by the branches that read their bytes from it.
    for (const upper of path.reverse()) {
      if (upper.text === text) upper.text = (upper.children[0] as Node<L>).text;
    }
    return leaf;
  }

  /** Takes a snapshot in constant time. Returns the same one until the next write. */
  snapshot(): RadixSnapshot<L> {
    if (this.#snapshot === null) this.#generation += 1;
    return (this.#snapshot ??= new RadixSnapshot(this.#root));
  }

  /** Returns the branch if it is mutable. Otherwise replaces it with a copy. */
  #mutable(branch: Branch<L>, parent: Branch<L> | undefined): Branch<L> {
    if (branch.generation === this.#generation) return branch;
    const { text, end, heads, children } = branch;
    const copy = new Branch(text, end, heads, children.slice(), this.#generation);
    this.#link(parent, text, copy);
    return copy;
  }

  /** Stores `node` in the parent's slot for `text`, or as the root if there is no parent. */
  #link(parent: Branch<L> | undefined, text: string, node: Node<L>): void {
    if (parent === undefined) this.#root = node;
    else parent.children[parent.indexOf(text)] = node;
  }

  /** Replaces `node` with a branch at the byte where the leaf's key diverges from it. */
  #fork(parent: Branch<L> | undefined, node: Node<L>, leaf: L): void {
    const { text } = leaf;
    const end = commonLength(text, node.text, parent?.end ?? 0, node.text.length);
    const ours = headAt(text, end);
    const theirs = headAt(node.text, end);
    const heads = String.fromCharCode(Math.min(ours, theirs), Math.max(ours, theirs));
    const children = ours < theirs ? [leaf, node] : [node, leaf];
    this.#link(parent, text, new Branch(text, end, heads, children, this.#generation));
  }
}

/*
 * Converts text to and from a string with one character per UTF-8 byte. JavaScript compares strings by
 * UTF-16 unit, which puts U+E000..U+FFFF after U+10000 and up. The converted strings compare in byte
 * order, on which all nodes must agree. ASCII is unchanged.
 *
 * Name validation rejects lone surrogates earlier. If one did get here, it would be encoded like any
 * three-byte character and still round-trip.
 */

const ASCII = /^[\0-\x7f]*$/;

/** The UTF-8 bytes of `text`, one per character. */
export function utf8Bytes(text: string): string {
  if (ASCII.test(text)) return text;
  const units: string[] = [];
  for (const character of text) {
    const code = character.codePointAt(0) as number;
    if (code < 0x80) units.push(character);
    else if (code < 0x800) units.push(String.fromCharCode(0xc0 | (code >> 6), tail(code)));
    else if (code < 0x10000) {
      units.push(String.fromCharCode(0xe0 | (code >> 12), tail(code >> 6), tail(code)));
    } else {
      const [first, second, third] = [0xf0 | (code >> 18), tail(code >> 12), tail(code >> 6)];
      units.push(String.fromCharCode(first, second, third, tail(code)));
    }
  }
  return units.join('');
}

/** The text whose UTF-8 bytes, one per character, are `bytes`; the inverse of {@link utf8Bytes}. */
export function utf8Text(bytes: string): string {
  if (ASCII.test(bytes)) return bytes;
  const units: string[] = [];
  for (let at = 0; at < bytes.length;) {
    const first = bytes.charCodeAt(at);
    const length = first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    let code = length === 1 ? first : first & (0xff >> (length + 1));
    for (let i = 1; i < length; i += 1) code = (code << 6) | (bytes.charCodeAt(at + i) & 0x3f);
    units.push(String.fromCodePoint(code));
    at += length;
  }
  return units.join('');
}

function tail(code: number): number {
  return 0x80 | (code & 0x3f);
}

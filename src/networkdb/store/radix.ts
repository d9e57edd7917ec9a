/*
 * An ordered map from text to values: a radix tree, walked in the order of the keys' UTF-8 bytes,
 * whose snapshots cost nothing until something is written.
 *
 * Shape. A leaf holds a whole key and its value. A branch marks where keys diverge: all keys below it
 * share their first `end` bytes. That prefix is read from `text`, which is any one of those keys.
 * Children are sorted by the byte at `end`. A key that ends exactly there is the branch's own `leaf` and
 * sorts first. Invariant: a branch has at least two children, counting its own leaf, so n keys need fewer
 * than n branches. Deleting collapses a branch that has only one left.
 *
 *            (end 3, "n1/")
 *             /          \
 *   leaf "n1/a"      (end 5, "n1/bc")      own leaf "n1/bc"
 *                      /        \
 *               leaf "n1/bcd"  leaf "n1/bcx"
 *
 * Snapshots. Leaves are immutable. A branch is mutable only in the generation that created it. A snapshot
 * starts a new generation, so later writes copy each branch on their path once. The copies are few, so
 * the tree does not track whether a snapshot is still in use.
 *
 * Nothing recurses, so long keys cannot overflow the stack. Keys are stored with one byte per character
 * (`utf8Bytes`), which leaves ASCII keys unchanged.
 */

/** An immutable key (as UTF-8 bytes) and value. The value may be the leaf itself, which saves an object. */
export interface Leaf<V> {
  readonly text: string;
  readonly item: V;
}

/**
 * A node where keys diverge after `end` bytes. It is mutable only in the generation that created it.
 * `heads` holds each child's next byte, so a lookup touches one node per level. Comparing the children
 * themselves would cause a cache miss for each in a large tree.
 */
class Branch<V> {
  text: string;
  readonly end: number;
  leaf: Leaf<V> | null;
  heads: string;
  children: Node<V>[];
  readonly generation: number;

  constructor(
    text: string,
    end: number,
    leaf: Leaf<V> | null,
    heads: string,
    children: Node<V>[],
    generation: number,
  ) {
    this.text = text;
    this.end = end;
    this.leaf = leaf;
    this.heads = heads;
    this.children = children;
    this.generation = generation;
  }
}

/** A node of the tree. */
type Node<V> = Leaf<V> | Branch<V>;

/** Returns a branch's only child or leaf, or null if it has several. */
function onlyChild<V>(branch: Branch<V>): Node<V> | null {
  if (branch.children.length === 0) return branch.leaf;
  if (branch.children.length > 1 || branch.leaf !== null) return null;
  return branch.children[0] ?? null;
}

/** The leaf of a key, or null. */
function find<V>(root: Node<V> | null, text: string): Leaf<V> | null {
  let node = root;
  while (node instanceof Branch) {
    const branch: Branch<V> = node;
    if (branch.end === text.length) node = branch.leaf;
    else if (branch.end > text.length) node = null;
    else node = branch.children[childIndex(branch, text.charCodeAt(branch.end))] ?? null;
  }
  return node !== null && node.text === text ? node : null;
}

/** Where the child for `byte` is, or the complement of where it would be inserted. */
function childIndex<V>(branch: Branch<V>, byte: number): number {
  const { heads } = branch;
  let low = 0;
  let high = heads.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const at = heads.charCodeAt(middle);
    if (at === byte) return middle;
    if (at < byte) low = middle + 1;
    else high = middle;
  }
  return ~low;
}

/** How many of the first `end` bytes agree, given that the first `start` do. */
function commonLength(a: string, b: string, start: number, end: number): number {
  const limit = Math.min(a.length, end);
  let at = start;
  while (at < limit && a.charCodeAt(at) === b.charCodeAt(at)) at += 1;
  return at;
}

/** The top of the subtree that holds exactly the keys starting with `prefix`. */
function subtree<V>(root: Node<V> | null, prefix: string): Node<V> | null {
  let node = root;
  while (node instanceof Branch && node.end < prefix.length) {
    const branch: Branch<V> = node;
    node = branch.children[childIndex(branch, prefix.charCodeAt(branch.end))] ?? null;
  }
  return node?.text.startsWith(prefix) === true ? node : null;
}

/** Key bounds of a walk, as UTF-8 bytes, one per character. `to` is exclusive. */
interface WalkBounds {
  readonly prefix: string;
  readonly from: string;
  readonly to: string | null;
}

/**
 * Yields leaves in order, using an explicit stack.
 *
 * An empty `from` means no lower bound. Branches entirely before `from` are skipped, and the check stops
 * once a key has passed it. The walk ends at the first key at or after `to`.
 */
function* walk<V>(
  root: Node<V> | null,
  { prefix, from, to }: WalkBounds,
): Generator<[string, V], undefined, undefined> {
  const top = subtree(root, prefix);
  const pending: Node<V>[] = top === null ? [] : [top];
  let bound = from;
  for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
    if (!(node instanceof Branch)) {
      if (node.text < bound) continue;
      bound = '';
      if (to !== null && node.text >= to) return;
      yield [utf8Text(node.text), node.item];
    } else if (bound === '' || node.text.slice(0, node.end) >= bound.slice(0, node.end)) {
      for (let at = node.children.length - 1; at >= 0; at -= 1) {
        pending.push(node.children[at] as Node<V>);
      }
      if (node.leaf !== null) pending.push(node.leaf);
    }
  }
}

/** Leaves from the last to the first; the mirror image of {@link walk}. */
function* walkBack<V>(
  root: Node<V> | null,
  { prefix, from, to }: WalkBounds,
): Generator<[string, V], undefined, undefined> {
  const top = subtree(root, prefix);
  const pending: Node<V>[] = top === null ? [] : [top];
  let bound = to;
  for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
    if (!(node instanceof Branch)) {
      if (bound !== null && node.text >= bound) continue;
      bound = null;
      if (node.text < from) return;
      yield [utf8Text(node.text), node.item];
    } else if (bound === null || node.text.slice(0, node.end) < bound) {
      // All keys below share this prefix. If it is not before the bound, no key is.
      if (node.leaf !== null) pending.push(node.leaf);
      for (const child of node.children) pending.push(child);
    }
  }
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

/** Read access to a tree or snapshot. */
export interface RadixReader<V> {
  /** Number of keys. */
  readonly size: number;
  /** The value of a key, or undefined. */
  get(key: string): V | undefined;
  /** Whether the key exists. */
  has(key: string): boolean;
  /** The keys that start with `prefix` and their values, in the order of the keys' UTF-8 bytes. */
  entries(prefix?: string): IterableIterator<[string, V]>;
  /**
   * Iterates over the keys and values in a range, in UTF-8 byte order or in reverse.
   *
   * @remarks Finding the first key is linear in its length, regardless of the tree's size.
   */
  range(range: RadixRange): IterableIterator<[string, V]>;
}

/** The tree as it was when the snapshot was taken; later writes never show in it. */
export type RadixSnapshot<V> = RadixReader<V>;

class Snapshot<V> implements RadixReader<V> {
  readonly #root: Node<V> | null;
  readonly size: number;

  constructor(root: Node<V> | null, size: number) {
    this.#root = root;
    this.size = size;
  }

  get(key: string): V | undefined {
    return find(this.#root, utf8Bytes(key))?.item;
  }

  has(key: string): boolean {
    return find(this.#root, utf8Bytes(key)) !== null;
  }

  entries(prefix = ''): IterableIterator<[string, V]> {
    return this.range({ prefix });
  }

  range({ prefix = '', from = '', to, reverse }: RadixRange): IterableIterator<[string, V]> {
    const bounds = {
      prefix: utf8Bytes(prefix),
      from: utf8Bytes(from),
      to: to === undefined ? null : utf8Bytes(to),
    };
    return reverse === true ? walkBack(this.#root, bounds) : walk(this.#root, bounds);
  }
}

/** A mutable radix tree with copy-on-write snapshots. */
export class RadixTree<V> implements RadixReader<V> {
  #root: Node<V> | null = null;
  #size = 0;
  #generation = 0;
  #snapshot: RadixSnapshot<V> | null = null;

  /** Number of keys. */
  get size(): number {
    return this.#size;
  }

  /** The value of a key, or undefined. */
  get(key: string): V | undefined {
    return find(this.#root, utf8Bytes(key))?.item;
  }

  /** Whether the key exists. */
  has(key: string): boolean {
    return find(this.#root, utf8Bytes(key)) !== null;
  }

  /**
   * Sets the value of a key.
   *
   * @returns the value that it replaces, or undefined
   */
  set(key: string, value: V): V | undefined {
    return this.setLeaf({ text: utf8Bytes(key), item: value });
  }

  /** Like `set`, with a leaf supplied by the caller. */
  setLeaf(leaf: Leaf<V>): V | undefined {
    this.#snapshot = null;
    let parent: Branch<V> | null = null;
    let node = this.#root;
    while (node instanceof Branch) {
      const parting = commonLength(leaf.text, node.text, parent?.end ?? 0, node.end);
      if (parting < node.end) {
        this.#part(parent, node, parting, leaf);
        return undefined;
      }
      const branch: Branch<V> = this.#own(node, parent, leaf.text);
      parent = branch;
      if (leaf.text.length === branch.end) {
        const previous = branch.leaf;
        branch.leaf = leaf;
        return this.#replaced(previous);
      }
      const at = childIndex(branch, leaf.text.charCodeAt(branch.end));
      if (at < 0) {
        const { heads } = branch;
        branch.heads = heads.slice(0, ~at) + leaf.text.charAt(branch.end) + heads.slice(~at);
        branch.children = inserted(branch.children, ~at, leaf);
        return this.#replaced(null);
      }
      node = branch.children[at] as Node<V>;
    }
    if (node !== null && node.text !== leaf.text) {
      const length = Math.min(leaf.text.length, node.text.length);
      const parting = commonLength(leaf.text, node.text, parent?.end ?? 0, length);
      this.#part(parent, node, parting, leaf);
      return undefined;
    }
    this.#link(parent, leaf.text, leaf);
    return this.#replaced(node);
  }

  /**
   * Removes a key.
   *
   * @returns the value that it had, or undefined
   */
  delete(key: string): V | undefined {
    const text = utf8Bytes(key);
    const found = find(this.#root, text);
    if (found === null) return undefined;
    this.#snapshot = null;
    this.#size -= 1;
    const path: Branch<V>[] = [];
    let node = this.#root;
    while (node instanceof Branch) {
      const branch: Branch<V> = this.#own(node, path.at(-1) ?? null, text);
      path.push(branch);
      if (branch.end === text.length) break;
      node = branch.children[childIndex(branch, text.charCodeAt(branch.end))] as Node<V>;
    }
    this.#detach(path, text);
    return found.item;
  }

  /** Takes a snapshot in constant time. Returns the same one until the next write. */
  snapshot(): RadixSnapshot<V> {
    if (this.#snapshot === null) {
      this.#snapshot = new Snapshot<V>(this.#root, this.#size);
      this.#generation += 1;
    }
    return this.#snapshot;
  }

  /** Iterates over a snapshot, so later writes do not appear. */
  entries(prefix = ''): IterableIterator<[string, V]> {
    return this.snapshot().entries(prefix);
  }

  /** Iterates over a snapshot, so later writes do not appear. */
  range(range: RadixRange): IterableIterator<[string, V]> {
    return this.snapshot().range(range);
  }

  /** Removes every key. */
  clear(): void {
    this.#root = null;
    this.#size = 0;
    this.#snapshot = null;
  }

  #replaced(previous: Leaf<V> | null): V | undefined {
    if (previous !== null) return previous.item;
    this.#size += 1;
    return undefined;
  }

  /** Returns the branch if it is mutable. Otherwise replaces it with a copy under `parent`. */
  #own(branch: Branch<V>, parent: Branch<V> | null, text: string): Branch<V> {
    if (branch.generation === this.#generation) return branch;
    const { end, leaf, heads, children } = branch;
    const copy = new Branch(branch.text, end, leaf, heads, children.slice(), this.#generation);
    this.#link(parent, text, copy);
    return copy;
  }

  /** Stores `node` in the parent's slot for `text`, or as the root if there is no parent. */
  #link(parent: Branch<V> | null, text: string, node: Node<V>): void {
    if (parent === null) this.#root = node;
    else if (node.text.length === parent.end) parent.leaf = node as Leaf<V>;
    else parent.children[childIndex(parent, text.charCodeAt(parent.end))] = node;
  }

  /** Inserts a branch above `node`, from which the leaf's key diverges after `parting` bytes. */
  #part(parent: Branch<V> | null, node: Node<V>, parting: number, leaf: Leaf<V>): void {
    let own: Leaf<V> | null = null;
    let children: Node<V>[];
    if (leaf.text.length === parting) {
      own = leaf;
      children = [node];
    } else if (!(node instanceof Branch) && node.text.length === parting) {
      own = node;
      children = [leaf];
    } else {
      const isFirst = leaf.text.charCodeAt(parting) < node.text.charCodeAt(parting);
      children = isFirst ? [leaf, node] : [node, leaf];
    }
    const [first, second] = children as [Node<V>, Node<V> | undefined];
    const heads = first.text.charAt(parting) + (second?.text.charAt(parting) ?? '');
    const branch = new Branch<V>(leaf.text, parting, own, heads, children, this.#generation);
    this.#link(parent, leaf.text, branch);
    this.#size += 1;
  }

  /** Removes the leaf for `text` from the last branch of `path`, and collapses the branch if possible. */
  #detach(path: Branch<V>[], text: string): void {
    const branch = path.at(-1);
    if (branch === undefined) {
      this.#root = null;
      return;
    }
    if (branch.end === text.length) {
      branch.leaf = null;
    } else {
      const at = childIndex(branch, text.charCodeAt(branch.end));
      branch.heads = branch.heads.slice(0, at) + branch.heads.slice(at + 1);
      branch.children = branch.children.toSpliced(at, 1);
    }
    const only = onlyChild(branch);
    if (only !== null) {
      path.pop();
      this.#link(path.at(-1) ?? null, text, only);
    }
    // A deleted key must not be kept in memory by the branches that read their bytes from it.
    for (const upper of path.reverse()) {
      if (upper.text === text) upper.text = (upper.leaf ?? (upper.children[0] as Node<V>)).text;
    }
  }
}

/** Returns a copy with the item inserted. Growing in place would leave spare capacity in each branch. */
export function inserted<T>(items: readonly T[], at: number, item: T): T[] {
  return items.toSpliced(at, 0, item);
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

/*
 * Finds items by their key. A `Map` could do that, but it takes more memory, and grows in one step, which blocks the
 * event loop for long when it is large. A `Map` also compares a key with others in its bucket, and each comparison is a
 * cache miss.
 *
 * These hash tables use linear probing, and keep each hash beside its item. So a search for an absent key touches no
 * item, and neither does a resize. A large index is divided into shards, which resize one at a time.
 */

/** An item of an index. */
export interface Keyed {
  readonly key: string;
}

/** The size of a hash. V8 stores integers of this size without an allocation, on every platform. */
const HASH_BITS = 30;
const SHARD_BITS = 6;
const MAX_UNSHARDED = 4_096;

const MAX_LOAD = 0.8;
const MIN_LOAD = 0.2;
const MIN_SLOTS = 4;
const FREE = -1;

/** The most slots that a search inspects. Ordinary keys hardly ever need this many. */
const MAX_PROBES = 512;

/** FNV-1a over UTF-16 units, and a last round that mixes the high bits into the low ones. */
export function hashOfKey(key: string): number {
  let hash = 0x811c_9dc5 | 0;
  for (let at = 0; at < key.length; at += 1)
    hash = Math.imul(hash ^ key.charCodeAt(at), 0x0100_0193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x7feb_352d);
  return (hash ^ (hash >>> 15)) >>> (32 - HASH_BITS);
}

/** A set of items with different keys. */
export class HashIndex<T extends Keyed> {
  #shards = [new Shard<T>()];

  get(key: string): T | undefined {
    const hash = hashOfKey(key);
    return this.#shardOf(hash).get(hash, key);
  }

  /** @returns the item with the same key that it replaces */
  set(item: T): T | undefined {
    const hash = hashOfKey(item.key);
    const shard = this.#shardOf(hash);
    const replaced = shard.set(hash, item);
    if (shard.size > MAX_UNSHARDED && this.#shards.length === 1) {
      this.#shards = Array.from({ length: 2 ** SHARD_BITS }, () => new Shard<T>());
      shard.drain(MIN_SLOTS, (each, moved) => this.#shardOf(each).set(each, moved));
    }
    return replaced;
  }

  /** @returns the item that had the key */
  delete(key: string): T | undefined {
    const hash = hashOfKey(key);
    return this.#shardOf(hash).delete(hash, key);
  }

  #shardOf(hash: number): Shard<T> {
    const shards = this.#shards;
    return shards[(hash >> (HASH_BITS - SHARD_BITS)) & (shards.length - 1)] as Shard<T>;
  }
}

/** One hash table. */
class Shard<T extends Keyed> {
  size = 0;
  /** Two cells for each slot: a hash or {@link FREE}, and its item. The length is a power of two. */
  #cells = freeCells<T>(MIN_SLOTS);
  /**
   * The items that found no slot within {@link MAX_PROBES}. Our hash has no secret, so whoever chooses keys can make
   * them collide. A `Map` seeds its hash with a secret, so it resists that.
   */
  #overflow: Map<string, T> | undefined;

  get(hash: number, key: string): T | undefined {
    const at = this.#find(hash, key);
    return at < 0 ? this.#overflow?.get(key) : (this.#cells[at + 1] as T);
  }

  set(hash: number, item: T): T | undefined {
    const { key } = item;
    const at = this.#find(hash, key);
    const replaced = at < 0 ? this.#overflow?.get(key) : (this.#cells[at + 1] as T);
    if (at >= 0) this.#cells[at + 1] = item;
    else if (replaced !== undefined) this.#overflow?.set(key, item);
    else {
      this.#add(hash, item);
      this.#resize();
    }
    return replaced;
  }

  delete(hash: number, key: string): T | undefined {
    const item = this.get(hash, key);
    if (item === undefined) return undefined;
    if (this.#overflow?.delete(key) !== true) this.#free(this.#find(hash, key));
    this.size -= 1;
    this.#resize();
    return item;
  }

  /** Empties the table, gives it `slots` free slots, and passes each item that it had to `take`. */
  drain(slots: number, take: (hash: number, item: T) => void): void {
    const [cells, overflow] = [this.#cells, this.#overflow];
    this.size = 0;
    this.#cells = freeCells(slots);
    this.#overflow = undefined;
    for (let at = 0; at < cells.length; at += 2) {
      if (cells[at] !== FREE) take(cells[at] as number, cells[at + 1] as T);
    }
    for (const [key, item] of overflow ?? []) take(hashOfKey(key), item);
  }

  /** @returns the first cell of the key's slot, or -1 */
  #find(hash: number, key: string): number {
    const cells = this.#cells;
    for (let probe = 0; probe < MAX_PROBES; probe += 1) {
      const at = ((hash + probe) << 1) & (cells.length - 1);
      if (cells[at] === FREE) break;
      if (cells[at] === hash && (cells[at + 1] as T).key === key) return at;
    }
    return -1;
  }

  #add(hash: number, item: T): void {
    const cells = this.#cells;
    this.size += 1;
    for (let probe = 0; probe < MAX_PROBES; probe += 1) {
      const at = ((hash + probe) << 1) & (cells.length - 1);
      if (cells[at] !== FREE) continue;
      cells[at] = hash;
      cells[at + 1] = item;
      return;
    }
    (this.#overflow ??= new Map()).set(item.key, item);
  }

  /**
   * Frees a slot. A search ends at a free slot, so a gap would hide the items behind it. Each later item whose search
   * passes the gap therefore moves into it, and leaves a new gap.
   */
  #free(first: number): void {
    const cells = this.#cells;
    const mask = cells.length - 1;
    let gap = first;
    for (let at = (gap + 2) & mask; cells[at] !== FREE; at = (at + 2) & mask) {
      const hash = cells[at] as number;
      if (((at - (hash << 1)) & mask) < ((at - gap) & mask)) continue;
      cells[gap] = hash;
      cells[gap + 1] = cells[at + 1] as T;
      gap = at;
    }
    cells[gap] = cells[gap + 1] = FREE;
  }

  /** Doubles or halves the slots if the load is out of bounds. */
  #resize(): void {
    const slots = this.#cells.length / 2;
    const isFull = this.size > MAX_LOAD * slots;
    if (isFull || (this.size < MIN_LOAD * slots && slots > MIN_SLOTS))
      this.drain(isFull ? 2 * slots : slots / 2, (hash, item) => this.#add(hash, item));
  }
}

function freeCells<T>(slots: number): (number | T)[] {
  return new Array<number | T>(2 * slots).fill(FREE);
}

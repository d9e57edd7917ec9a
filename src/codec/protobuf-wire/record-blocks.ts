import { concatBytes, equalBytes } from '../bytes/bytes.ts';
import { MAX_STREAM_PIECE_BYTES } from '../limits.ts';
import type { PushPullNode } from '../messages.ts';
import type { NodeEncoder } from '../common/shared-records.ts';
import { hashOf } from '../bytes/cache.ts';

/*
 * In a stable cluster, all members hold the same records, so every push/pull sorted by name has the same
 * bytes. This process caches the records it recently encoded in blocks of whole records, and sends each
 * block as its own frame:
 *
 *   type, header | records, up to 64 KiB | ... | user state
 *                  block                  block
 *
 * A block is compressed only once. When a peer sends identical bytes, we skip decompression and decoding
 * and return the same record list object each time.
 *
 * Invariant: a block's bytes and records never change, and its records come from decoding its bytes. Only
 * blocks we encoded are cached, so peers do not control the cache. Block count and size are bounded.
 *
 * Not cached: clusters above {@link MAX_BLOCK_RECORDS}, which are rarely stable and would block the event
 * loop while sorting, and small clusters, where an extra frame is significant overhead.
 */

/** Maximum number of cached blocks: about three lists of the largest size. */
export const MAX_RECORD_BLOCKS = 16;
/** Lists with more records are not cached. */
export const MAX_BLOCK_RECORDS = 4_096;
/** Lists with fewer bytes are not cached. A compressed block is still at least a fraction of this. */
export const MIN_BLOCK_BYTES = 4_096;
const MIN_PACKED_BYTES = 256;

/** A run of whole, encoded push/pull records. */
export interface RecordBlock {
  readonly bytes: Uint8Array;
  readonly recordCount: number;
  /** The decoded records; null until the block is first read. */
  nodes: readonly PushPullNode[] | null;
  /** The block as a compressed frame, before encryption; null until first sent. */
  packed: Uint8Array | null;
  /** The cached record list that ends with this block, once requested. */
  list: RecordList | null;
}

interface RecordList {
  readonly blocks: readonly RecordBlock[];
  readonly nodes: readonly PushPullNode[];
}

/** Recently encoded blocks, keyed by content. */
export class RecordBlocks {
  readonly #maxBlocks: number;
  /** Keyed by a hash of the raw or compressed bytes. `#byBytes` has the least recently used first. */
  readonly #byBytes = new Map<number, RecordBlock>();
  readonly #byPacked = new Map<number, RecordBlock>();
  readonly #ofBytes = new WeakMap<Uint8Array, RecordBlock>();
  readonly #ofList = new WeakMap<readonly PushPullNode[], readonly RecordBlock[]>();

  constructor(maxBlocks: number = MAX_RECORD_BLOCKS) {
    this.#maxBlocks = maxBlocks;
  }

  /** Number of cached blocks. */
  get size(): number {
    return this.#byBytes.size;
  }

  /**
   * Returns a list's blocks, or null if the list is not frozen, too small or too large.
   *
   * @param encode - encodes a length-prefixed record; its errors propagate
   */
  blocksOf(nodes: readonly PushPullNode[], encode: NodeEncoder): readonly RecordBlock[] | null {
    if (!Object.isFrozen(nodes) || nodes.length > MAX_BLOCK_RECORDS) return null;
    const known = this.#ofList.get(nodes);
    if (known !== undefined) return known.length === 0 ? null : known;
    const blocks = this.#written(nodes.map(encode));
    this.#ofList.set(nodes, blocks);
    return blocks.length === 0 ? null : blocks;
  }

  /** Returns the shared record list for these blocks, or null if any has not been decoded yet. */
  listOf(blocks: readonly RecordBlock[]): readonly PushPullNode[] | null {
    const last = blocks.at(-1);
    if (last === undefined) return null;
    const known = last.list;
    if (known?.blocks.length === blocks.length && known.blocks.every((b, at) => b === blocks[at])) {
      return known.nodes;
    }
    const nodes: PushPullNode[] = [];
    for (const block of blocks) {
      if (block.nodes === null) return null;
      for (const node of block.nodes) nodes.push(node);
    }
    last.list = { blocks: [...blocks], nodes: Object.freeze(nodes) };
    this.#ofList.set(nodes, last.list.blocks);
    return nodes;
  }

  /** Finds a block by the identity of its array. A copy does not match. */
  ofBytes(bytes: Uint8Array): RecordBlock | null {
    return this.#ofBytes.get(bytes) ?? null;
  }

  /** Finds a cached block by content. */
  findBytes(bytes: Uint8Array): RecordBlock | null {
    if (bytes.length < MIN_PACKED_BYTES || this.#byBytes.size === 0) return null;
    const block = this.#byBytes.get(hashOf(bytes));
    return block !== undefined && equalBytes(block.bytes, bytes) ? block : null;
  }

  /** Finds a cached block by its compressed frame. */
  findPacked(packed: Uint8Array): RecordBlock | null {
    if (packed.length < MIN_PACKED_BYTES || this.#byPacked.size === 0) return null;
    const block = this.#byPacked.get(hashOf(packed));
    return block !== undefined && isPacked(block, packed) ? block : null;
  }

  /** Caches a block's compressed frame. */
  keepPacked(block: RecordBlock, packed: Uint8Array): void {
    block.packed = packed;
    if (this.#byBytes.get(hashOf(block.bytes)) === block) this.#byPacked.set(hashOf(packed), block);
  }

  #written(records: readonly Uint8Array[]): readonly RecordBlock[] {
    let size = 0;
    for (const record of records) size += record.length;
    if (size < MIN_BLOCK_BYTES || size > this.#maxBlocks * (MAX_STREAM_PIECE_BYTES >> 1)) return [];
    const blocks: RecordBlock[] = [];
    let gathered: Uint8Array[] = [];
    size = 0;
    for (const record of records) {
      // A record larger than a block needs the uncached path, which can split it.
      if (record.length > MAX_STREAM_PIECE_BYTES) return [];
      if (size + record.length > MAX_STREAM_PIECE_BYTES) {
        blocks.push(this.#shared(gathered));
        gathered = [];
        size = 0;
      }
      gathered.push(record);
      size += record.length;
    }
    blocks.push(this.#shared(gathered));
    return blocks;
  }

  /** Returns the cached block for these records, creating it if necessary. */
  #shared(records: readonly Uint8Array[]): RecordBlock {
    const bytes = concatBytes(records);
    const hash = hashOf(bytes);
    const known = this.findBytes(bytes);
    if (known !== null) {
      // Mark it as most recently used.
      this.#byBytes.delete(hash);
      this.#byBytes.set(hash, known);
      return known;
    }
    const recordCount = records.length;
    const block: RecordBlock = { bytes, recordCount, nodes: null, packed: null, list: null };
    this.#forget(this.#byBytes.get(hash));
    if (this.#byBytes.size >= this.#maxBlocks) {
      const [oldest] = this.#byBytes.values();
      this.#forget(oldest);
    }
    this.#byBytes.set(hash, block);
    this.#ofBytes.set(bytes, block);
    return block;
  }

  #forget(block: RecordBlock | undefined): void {
    if (block === undefined) return;
    this.#byBytes.delete(hashOf(block.bytes));
    if (block.packed === null) return;
    const packedHash = hashOf(block.packed);
    if (this.#byPacked.get(packedHash) === block) this.#byPacked.delete(packedHash);
  }
}

function isPacked({ packed: known }: RecordBlock, packed: Uint8Array): boolean {
  return known !== null && equalBytes(known, packed);
}

/** The default wire's cache. It is process-wide, because members mostly send the same records. */
export const recordBlocks: RecordBlocks = new RecordBlocks();

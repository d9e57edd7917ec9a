import type { KeepRequest } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import { liveSizeOf } from '../lasting.ts';

/*
 * A large network must not land on a small worker. So the copies that are not the last share a budget, and the largest
 * are given up when they outgrow it. A last copy is refused only if the node's own networks need the room.
 *
 * The own networks come first. Giving a copy up takes a moment, so their writes are judged as if it had gone already.
 */

type Context = Uses<'attachments' | 'life' | 'options' | 'replica' | 'store'>;

/** The memory that an entry takes beside its key and value. */
const ENTRY_BYTES = 300;
/** The shares of `limits.maxBytes` that second copies may take, and up to which any copy is accepted. */
const SECOND_SHARE = 0.25;
const BYTES_SHARE = 0.5;
/** The share of `limits.maxEntries` up to which any copy is accepted. */
const ENTRIES_SHARE = 0.9;
/** Second copies go when the node's tables take more than this share of either limit. */
const FULL_SHARE = 0.9;
/** The store frees the entries of a dropped copy within this time. */
const SWEEP_MS = 1_000;

interface SecondCopy {
  /** It includes what is still to be fetched. */
  readonly cost: number;
  /** What is live here. */
  readonly entries: number;
  readonly bytes: number;
}

/** What a copy counts against `limits.maxKeptBytes`. */
export function costOf({ bytes, entries }: Omit<KeepRequest, 'isLast'>): number {
  return bytes + ENTRY_BYTES * entries;
}

/** The room that this node has for the networks that it keeps. */
export class Room {
  readonly #state: Context;
  /** The copies that are not the last. */
  readonly #copies = new Map<string, SecondCopy>();
  #total = 0;

  constructor(state: Context) {
    this.#state = state;
  }

  admits(request: KeepRequest): boolean {
    const { attachments, options } = this.#state;
    const { maxNetworks, maxNetworksPerNode } = options.limits;
    if (!this.fits(request)) return false;
    if (attachments.keptNetworks.size >= (request.isLast ? maxNetworks : maxNetworksPerNode))
      return false;
    return request.isLast || this.#total + costOf(request) <= this.#budget;
  }

  /** Whether this many more entries leave enough room for the node's own networks. */
  fits({ bytes, entries }: Omit<KeepRequest, 'isLast'>): boolean {
    const { options, store } = this.#state;
    const { maxBytes, maxEntries } = options.limits;
    return (
      store.occupied + entries <= ENTRIES_SHARE * maxEntries &&
      store.bytes.live + bytes <= BYTES_SHARE * (maxBytes ?? Infinity)
    );
  }

  /** Counts a copy that is not the last. @param announced - its cost, if it is still being fetched */
  count(network: string, announced: number): void {
    const size = liveSizeOf(this.#state, network);
    const copy = { cost: Math.max(announced, costOf(size)), ...size };
    this.release(network);
    this.#copies.set(network, copy);
    this.#total += copy.cost;
    this.#setAside(copy, 1);
  }

  /** Call this when a copy has become the last, or this node's own. */
  release(network: string): void {
    const copy = this.#copies.get(network);
    if (copy === undefined) return;
    this.#copies.delete(network);
    this.#total -= copy.cost;
    this.#setAside(copy, -1);
  }

  dropped(network: string): void {
    const copy = this.#copies.get(network);
    if (copy === undefined) return;
    this.release(network);
    this.#setAside(copy, 1);
    this.#state.life.after(SWEEP_MS, () => this.#setAside(copy, -1));
  }

  /** The largest copies, without which the others and the node's own networks fit. */
  excess(): string[] {
    const { options, store } = this.#state;
    const { maxBytes, maxEntries } = options.limits;
    const over = {
      cost: this.#total - this.#budget,
      entries: store.occupied - FULL_SHARE * maxEntries,
      bytes: store.bytes.live - FULL_SHARE * (maxBytes ?? Infinity),
    };
    const fits = (): boolean => Math.max(over.cost, over.entries, over.bytes) <= 0;
    const excess: string[] = [];
    for (const [network, copy] of fits()
      ? []
      : [...this.#copies].sort(([, a], [, b]) => b.cost - a.cost)) {
      excess.push(network);
      for (const it of ['cost', 'entries', 'bytes'] as const) over[it] -= copy[it];
      if (fits()) break;
    }
    return excess;
  }

  #setAside({ bytes, entries }: SecondCopy, sign: 1 | -1): void {
    const { secondCopies } = this.#state.store;
    secondCopies.entries += sign * entries;
    secondCopies.bytes += sign * bytes;
  }

  get #budget(): number {
    const { maxBytes, maxKeptBytes } = this.#state.options.limits;
    return Math.min(maxKeptBytes, SECOND_SHARE * (maxBytes ?? Infinity));
  }
}

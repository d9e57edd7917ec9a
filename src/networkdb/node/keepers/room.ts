import type { KeepRequest } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import { keyspacesFor } from '../../store/keyspaces.ts';

/*
 * A large network must not land on a small worker. So the copies that are not the last share a budget, and the largest
 * are given up when they outgrow it. A last copy is refused only if the node's own networks need the room.
 */

type Context = Uses<'attachments' | 'options' | 'store'>;

/** The memory that an entry takes beside its key and value. */
const ENTRY_BYTES = 300;
/** The shares of `limits.maxBytes` that second copies may take, and up to which any copy is accepted. */
const SECOND_SHARE = 0.25;
const BYTES_SHARE = 0.5;
/** The share of `limits.maxEntries` up to which any copy is accepted. */
const ENTRIES_SHARE = 0.9;

/** The size of this node's lasting entries of a network. */
export function sizeOf({ store }: Uses<'store'>, network: string): Omit<KeepRequest, 'isLast'> {
  const keyspaces = keyspacesFor(network, 'network');
  return { entries: store.sizeOf(keyspaces), bytes: store.bytes.of(keyspaces) };
}

/** What a copy counts against `limits.maxKeptBytes`. */
export function costOf({ bytes, entries }: Omit<KeepRequest, 'isLast'>): number {
  return bytes + ENTRY_BYTES * entries;
}

/** The room that this node has for the networks that it keeps. */
export class Room {
  readonly #state: Context;
  /** The costs of the copies that are not the last. */
  readonly #costs = new Map<string, number>();
  #total = 0;
  /** Null after a change. */
  #excess: ReadonlySet<string> | null = null;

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

  /** @param cost - 0 for a copy that is the last, or has gone */
  count(network: string, cost: number): void {
    const change = cost - (this.#costs.get(network) ?? 0);
    if (change === 0) return;
    if (cost === 0) this.#costs.delete(network);
    else this.#costs.set(network, cost);
    this.#total += change;
    this.#excess = null;
  }

  /** The largest copies, without which the others fit. */
  excess(): ReadonlySet<string> {
    if (this.#excess !== null) return this.#excess;
    const excess = new Set<string>();
    let over = this.#total - this.#budget;
    for (const [network, cost] of over > 0 ? [...this.#costs].sort(([, a], [, b]) => b - a) : []) {
      excess.add(network);
      if ((over -= cost) <= 0) break;
    }
    return (this.#excess = excess);
  }

  get #budget(): number {
    const { maxBytes, maxKeptBytes } = this.#state.options.limits;
    return Math.min(maxKeptBytes, SECOND_SHARE * (maxBytes ?? Infinity));
  }
}

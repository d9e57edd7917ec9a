import { ExpiringSet } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';

/*
 * Buffers events that arrive before their prerequisite: a write before its owner's attachment (the record that a node
 * is on a network), or an attachment before its node is known to be alive. The prerequisite is usually one packet
 * behind, so the event is kept for a few seconds and replayed when it arrives. The Go implementation rejects such
 * events, so there an entry written right after a join may wait for the next bulk sync.
 */

type Context = Uses<'clock' | 'counters' | 'limits' | 'options'>;

/** Milliseconds that an early event is kept. */
export const EARLY_EVENT_MS = 5_000;

/** Cap on the size of all buffered events, including node names. */
const MAX_BYTES = 8_388_608;

/** A buffered event. */
export interface EarlyEvent {
  readonly node: string;
  /** The network of a write. An attachment has none, because it waits only for its node. */
  readonly network?: string;
  /** A copy of the received bytes. */
  readonly inner: Uint8Array;
  /**
   * Whether the event came in a bulk sync or a repair. Both can carry many entries of owners that failed before this
   * node joined. Such owners are unlikely to appear, so evicting their events deserves no warning.
   */
  readonly isSynced?: boolean;
  /** Whether its sender reaches all members itself, so that the write needs no gossip. */
  readonly isForAll?: boolean;
}

/** The buffered events, oldest first. */
export class EarlyEvents {
  readonly #state: Context;
  readonly #byNode = new Map<string, Set<EarlyEvent>>();
  readonly #all: ExpiringSet<EarlyEvent>;
  #bytes = 0;

  constructor(state: Context) {
    this.#state = state;
    this.#all = new ExpiringSet(state.clock, EARLY_EVENT_MS, (event) => this.#drop(event));
  }

  get size(): number {
    return this.#all.items.size;
  }

  /** The largest number of events buffered for one node. */
  mostOfOneNode(): number {
    let most = 0;
    for (const { size } of this.#byNode.values()) most = Math.max(most, size);
    return most;
  }

  /**
   * Buffers an event. At a limit, evicts the oldest event. That is worth a warning only for a write, because a node is
   * asked for its attachments when it appears, and only if neither event came from a bulk sync or a repair.
   */
  keep(event: EarlyEvent): void {
    const { counters, options } = this.#state;
    const bytes = bytesOf(event);
    if (bytes > MAX_BYTES) return counters.add('tables.early.dropped');
    const held = this.#byNode.get(event.node) ?? new Set<EarlyEvent>();
    const [oldestOfNode] = held;
    if (oldestOfNode !== undefined && held.size >= options.limits.maxEarlyEventsPerOwner) {
      this.#evict(oldestOfNode, event, 'maxEarlyEventsPerOwner');
    }
    for (const oldest of this.#all.items.keys()) {
      const hasRoom = this.#bytes + bytes <= MAX_BYTES;
      if (hasRoom && this.#all.items.size < options.limits.maxEarlyEvents) break;
      this.#evict(oldest, event, 'maxEarlyEvents');
    }
    const copy = { ...event, inner: new Uint8Array(event.inner) };
    this.#byNode.set(event.node, held.add(copy));
    this.#all.add(copy);
    this.#bytes += bytes;
    counters.add('tables.early.kept');
  }

  /** Removes and returns a node's writes to a network or, without `network`, its attachments. */
  take(node: string, network?: string): readonly EarlyEvent[] {
    const taken = [...(this.#byNode.get(node) ?? [])].filter((event) => event.network === network);
    for (const event of taken) this.#remove(event);
    this.#state.counters.add('tables.early.replayed', taken.length);
    return taken;
  }

  stop(): void {
    this.#byNode.clear();
    this.#all.stop();
  }

  #evict(
    old: EarlyEvent,
    by: EarlyEvent,
    limit: 'maxEarlyEvents' | 'maxEarlyEventsPerOwner',
  ): void {
    this.#drop(old);
    if (old.network !== undefined && old.isSynced !== true && by.isSynced !== true)
      this.#state.limits.reached(limit, { node: by.node });
  }

  #drop(event: EarlyEvent): void {
    this.#remove(event);
    this.#state.counters.add('tables.early.dropped');
  }

  #remove(event: EarlyEvent): void {
    this.#all.items.delete(event);
    this.#bytes -= bytesOf(event);
    const held = this.#byNode.get(event.node);
    held?.delete(event);
    if (held?.size === 0) this.#byNode.delete(event.node);
  }
}

function bytesOf({ inner, node }: EarlyEvent): number {
  return inner.length + node.length;
}

import type { Timer } from '../../runtime/index.ts';
import type { TableState } from '../engine/table-state.ts';

/*
 * Buffers events that arrive before their prerequisite: a write before its owner's attachment, or an
 * attachment before its node is known to be alive. The prerequisite is usually one packet behind, so
 * the event is kept for a few seconds and replayed when it arrives. Go rejects such events, so an entry
 * written right after a join may wait for the next bulk sync.
 */

/** Milliseconds that an early event is kept. */
export const EARLY_EVENT_MS = 5_000;

/** Cap on the size of all buffered events, including node names. */
const MAX_BYTES = 8_388_608;

/** A buffered event. */
export interface EarlyEvent {
  readonly kind: 'network' | 'table';
  readonly node: string;
  readonly network: string;
  /** A copy of the received bytes. */
  readonly inner: Uint8Array;
}

/** The buffered events, oldest first. */
export class EarlyEvents {
  readonly #state: TableState;
  readonly #byNode = new Map<string, Set<EarlyEvent>>();
  readonly #due = new Map<EarlyEvent, number>();
  #bytes = 0;
  #timer: Timer | null = null;

  constructor(state: TableState) {
    this.#state = state;
  }

  get size(): number {
    return this.#due.size;
  }

  /** The largest number of events buffered for one node. */
  mostOfOneNode(): number {
    let most = 0;
    for (const { size } of this.#byNode.values()) most = Math.max(most, size);
    return most;
  }

  /** Buffers an event. At a limit, evicts the oldest. */
  keep(event: EarlyEvent): void {
    const { clock, counters, limits, options } = this.#state;
    const bytes = bytesOf(event);
    if (bytes > MAX_BYTES) return counters.add('tables.early.dropped');
    const held = this.#byNode.get(event.node) ?? new Set<EarlyEvent>();
    const [oldestOfNode] = held;
    if (oldestOfNode !== undefined && held.size >= options.limits.maxEarlyEventsPerOwner) {
      this.#drop(oldestOfNode);
      limits.reached('maxEarlyEventsPerOwner', { node: event.node });
    }
    for (const oldest of this.#due.keys()) {
      const hasRoom = this.#bytes + bytes <= MAX_BYTES;
      if (hasRoom && this.#due.size < options.limits.maxEarlyEvents) break;
      this.#drop(oldest);
      limits.reached('maxEarlyEvents', { node: event.node });
    }
    const copy = { ...event, inner: new Uint8Array(event.inner) };
    this.#byNode.set(event.node, held.add(copy));
    this.#due.set(copy, clock.now() + EARLY_EVENT_MS);
    this.#bytes += bytes;
    counters.add('tables.early.kept');
    this.#arm();
  }

  /** Removes and returns a node's writes to a network, once its attachment has arrived. */
  takeWrites(node: string, network: string): readonly EarlyEvent[] {
    return this.#take(node, (event) => event.kind === 'table' && event.network === network);
  }

  /** Removes and returns a node's attachments, once it is known to be alive. */
  takeAttachments(node: string): readonly EarlyEvent[] {
    return this.#take(node, (event) => event.kind === 'network');
  }

  stop(): void {
    this.#byNode.clear();
    this.#due.clear();
  }

  #take(node: string, matches: (event: EarlyEvent) => boolean): readonly EarlyEvent[] {
    const taken = [...(this.#byNode.get(node) ?? [])].filter(matches);
    for (const event of taken) this.#remove(event);
    this.#state.counters.add('tables.early.replayed', taken.length);
    return taken;
  }

  #drop(event: EarlyEvent): void {
    this.#remove(event);
    this.#state.counters.add('tables.early.dropped');
  }

  #remove(event: EarlyEvent): void {
    this.#due.delete(event);
    this.#bytes -= bytesOf(event);
    const held = this.#byNode.get(event.node);
    held?.delete(event);
    if (held?.size === 0) this.#byNode.delete(event.node);
  }

  #arm(): void {
    if (this.#timer !== null) return;
    const [first] = this.#due.values();
    if (first === undefined) return;
    this.#timer = this.#state.after(Math.max(0, first - this.#state.clock.now()), () => {
      this.#timer = null;
      const now = this.#state.clock.now();
      for (const [event, dueAt] of this.#due) {
        if (dueAt > now) break;
        this.#drop(event);
      }
      this.#arm();
    });
  }
}

function bytesOf({ inner, node }: EarlyEvent): number {
  return inner.length + node.length;
}

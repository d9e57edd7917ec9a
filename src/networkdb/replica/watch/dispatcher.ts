import type { ReadBudget, Tally } from '../../../runtime/index.ts';
import { Fifo } from '../../../runtime/index.ts';
import { Heap } from '../../store/heap.ts';

/*
 * Calls the listeners of one channel or table in the order in which their items (messages or changes) arrived. Each
 * subscriber has a feed, which is the queue of its unread items. The dispatcher does a k-way merge of those feeds:
 *
 *   feed ─▶ subscriber holds its next item ─┐
 *   feed ─▶ subscriber holds its next item ─┴─▶ sorted by position ─▶ one call per microtask
 *
 * The backlog stays in the feeds, so their limits and their handling of overflow apply as they do to a watch. Each call
 * has a microtask of its own, so that a listener never runs inside the call that caused its item.
 */

/** A subscriber that holds an item. */
export interface Dispatched {
  /** The item's position in the order of arrival. */
  readonly position: number;
  /** Subscribers of the same item are called in the order of this number. */
  readonly serial: number;
  /** For the dispatcher: the subscriber's index in the heap. */
  index: number;
  readonly tally: Tally;
  /** Passes the item to the listener, and counts the call against the `ReadBudget`. Must not throw. */
  deliver(): void;
}

/**
 * Calls subscribers in order. Each call waits until the `ReadBudget`, which limits the reads in one turn of the event
 * loop, allows it.
 */
export class Dispatcher {
  readonly #budget: ReadBudget;
  /**
   * The waiting subscribers. Most are added in the right order, and go into this queue, which is much faster than a
   * heap. The others go into `#heap`.
   */
  readonly #queue = new Fifo<Dispatched>();
  readonly #heap = new Heap<Dispatched>((it) => it.position, 'index', isBefore);
  #lastQueued: Dispatched | null = null;
  #lastSerial = 0;

  constructor(budget: ReadBudget) {
    this.#budget = budget;
  }

  get isEmpty(): boolean {
    return this.#queue.length + this.#heap.size === 0;
  }

  nextSerial(): number {
    return (this.#lastSerial += 1);
  }

  add(subscriber: Dispatched): void {
    if (this.#lastQueued !== null && isBefore(subscriber, this.#lastQueued))
      this.#heap.add(subscriber);
    else this.#queue.push((this.#lastQueued = subscriber));
    // Schedule the budget's reset now, so that it runs before any `setImmediate` that the publisher calls next.
    this.#budget.useTurn();
    void RESOLVED.then(this.#deliverFirst);
  }

  /**
   * Delivers the earliest waiting item. For each subscriber that holds an item, one call of this function is pending.
   */
  readonly #deliverFirst = (): void => {
    const queued = this.#queue.peek();
    const other = this.#heap.first;
    const first = queued === undefined || (other && isBefore(other, queued)) ? other : queued;
    if (first === undefined) return;
    if (!this.#budget.allows(first.tally))
      return this.#budget.wait(first.tally, this.#deliverFirst);
    if (first === queued) this.#queue.take();
    else this.#heap.delete(first);
    if (first === this.#lastQueued) this.#lastQueued = null;
    first.deliver();
  };
}

function isBefore(a: Dispatched, b: Dispatched): boolean {
  return a.position < b.position || (a.position === b.position && a.serial < b.serial);
}

const RESOLVED = Promise.resolve();

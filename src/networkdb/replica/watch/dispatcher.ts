import type { Place } from '../../../memberlist/index.ts';
import type { Clock } from '../../../runtime/index.ts';
import { Fifo, ITEMS_PER_SPARE_STEP, ITEMS_PER_TURN } from '../../../runtime/index.ts';
import { Heap } from '../../store/heap.ts';

/*
 * Calls the listeners of one channel or table in the order in which their items arrived. It is a k-way merge:
 *
 *   feed ─▶ subscriber holds its next item ─┐
 *   feed ─▶ subscriber holds its next item ─┴─▶ sorted by position ─▶ one call per microtask
 *
 * The backlog stays in the feeds, so their limits and their handling of overflow apply as they do to a watch. Each call
 * has a microtask of its own, so that a listener never runs inside the call that caused its item.
 */

/** A subscriber that holds an item. */
export interface Dispatched {
  /** The item's place in the order of arrival. */
  readonly position: number;
  /** Subscribers of the same item are called in the order of this number. */
  readonly serial: number;
  /** For the dispatcher: the subscriber's place in the heap, and how many items it has had in the period `period`. */
  index: number;
  itemCount: number;
  period: object | null;
  /** Passes the item to the listener. Must not throw. */
  deliver(): void;
}

/** Orders the calls of some subscribers, and yields to the event loop when one of them has had many. */
export class Dispatcher {
  readonly #clock: Clock;
  /** Most subscribers are added in the right order, and a queue is much faster than the heap that takes the others. */
  readonly #queue = new Fifo<Dispatched>();
  readonly #heap = new Heap<Dispatched>(isBefore, 'index');
  #lastQueued: Dispatched | null = null;
  /** Stands for the time between two pauses. Null during a pause. */
  #period: object | null = {};

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(subscriber: Dispatched): void {
    if (this.#lastQueued !== null && isBefore(subscriber, this.#lastQueued))
      this.#heap.add(subscriber);
    else this.#queue.push((this.#lastQueued = subscriber));
    if (this.#period !== null) void RESOLVED.then(this.#deliverFirst);
  }

  /** Counts an item of a subscriber. @returns false if it must wait for a later turn of the event loop */
  admit(subscriber: Dispatched): boolean {
    if (this.#period === null) return false;
    if (subscriber.period !== this.#period) subscriber.itemCount = 0;
    subscriber.period = this.#period;
    if ((subscriber.itemCount += 1) <= ITEMS_PER_TURN) return true;
    subscriber.itemCount -= ITEMS_PER_SPARE_STEP;
    if (this.#clock.hasSpareTime?.() === true) return true;
    this.#period = null;
    this.#clock.afterPendingInput(() => {
      this.#period = {};
      for (let left = this.#queue.length + this.#heap.size; left > 0; left -= 1)
        void RESOLVED.then(this.#deliverFirst);
    });
    return false;
  }

  readonly #deliverFirst = (): void => {
    const queued = this.#queue.peek();
    const other = this.#heap.first;
    const first = queued === undefined || (other && isBefore(other, queued)) ? other : queued;
    if (first === undefined || !this.admit(first)) return;
    if (first === queued) this.#queue.take();
    else this.#heap.delete(first);
    if (first === this.#lastQueued) this.#lastQueued = null;
    first.deliver();
  };
}

/** A subscriber's share in a dispatcher. */
export interface DispatcherShare {
  readonly dispatcher: Dispatcher;
  readonly serial: number;
  /** Call this once, when the subscription has ended. */
  release(): void;
}

/** One dispatcher for each channel and table that has subscribers, so that a backlog of one delays no other. */
export class Dispatchers {
  readonly #clock: Clock;
  readonly #byPlace = new Map<string, { readonly dispatcher: Dispatcher; users: number }>();
  #serial = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  acquire({ kind, network, name }: Place): DispatcherShare {
    const key = JSON.stringify([kind, network, name]);
    const shared = this.#byPlace.get(key) ?? { dispatcher: new Dispatcher(this.#clock), users: 0 };
    this.#byPlace.set(key, shared);
    shared.users += 1;
    const release = (): void => {
      if ((shared.users -= 1) === 0) this.#byPlace.delete(key);
    };
    return { dispatcher: shared.dispatcher, serial: (this.#serial += 1), release };
  }
}

function isBefore(a: Dispatched, b: Dispatched): boolean {
  return a.position < b.position || (a.position === b.position && a.serial < b.serial);
}

const RESOLVED = Promise.resolve();

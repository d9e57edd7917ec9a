import type { Side } from './ring.ts';

/*
 * Queued table events, each with its send count.
 *
 * There is one FIFO queue per send count, and a packet is filled from the lowest count up. Events removed
 * out of order are only marked, then skipped later. Nothing is searched or sorted, so operations cost
 * the same with ten events or 100,000.
 *
 * Invariants: each key has only its latest event; marked slots outnumber live ones by at most MARKED_MIN
 * per queue, which bounds memory; `take` skips at most LOOKAHEAD events that do not fit.
 */

/** How many events may be skipped because they do not fit in the rest of a packet. */
const LOOKAHEAD = 16;

/** Marked slots tolerated before compaction, however few are live. */
const MARKED_MIN = 64;

/** A queued event. */
export interface WaitingEvent {
  readonly key: string;
  /** The encoded event, including its envelope. */
  readonly message: Uint8Array;
  /** Times it was sent. */
  readonly sends: number;
  /** Time of the last send. Meaningless while `sends` is 0. */
  readonly sentAt: number;
  /** Neighbours that have it, null for none. */
  ackedBy: Record<Side, boolean> | null;
}

/** Limits for one `take`. */
export interface TakeBudget {
  /** Overhead per event. */
  readonly overheadBytes: number;
  /** Cap on the total size, including overhead. */
  readonly limitBytes: number;
  /** Only events that were never sent, or only those last sent at this time or before. */
  readonly which: 'fresh' | { readonly sentUntil: number };
  /** Drops larger events, which no longer fit because packet space has shrunk. Default: no limit. */
  readonly maxEventBytes?: number;
}

interface Slot {
  event: WaitingEvent;
  isGone: boolean;
}

interface Tier {
  slots: Slot[];
  head: number;
  live: number;
}

/** Queues table events by send count, then by age. */
export class EventList {
  readonly #maxEvents: number;
  readonly #onFull: () => void;
  readonly #tiers: Tier[] = [];
  readonly #byKey = new Map<string, Slot>();
  #bytes = 0;
  #freshBytes = 0;
  #work = 0;
  #droppedCount = 0;

  /**
   * @param maxEvents - above this, the oldest of the most often sent events is evicted
   * @param onFull - called for each eviction
   */
  constructor(maxEvents: number, onFull: () => void = () => undefined) {
    this.#maxEvents = maxEvents;
    this.#onFull = onFull;
  }

  get length(): number {
    return this.#byKey.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Bytes of events that were never sent. */
  get freshBytes(): number {
    return this.#freshBytes;
  }

  /** Events visited or moved so far. Tests check this instead of elapsed time. */
  get work(): number {
    return this.#work;
  }

  /** Events dropped because the list was full or they no longer fit in a packet. */
  get droppedCount(): number {
    return this.#droppedCount;
  }

  /** Returns the queued event for a key. */
  get(key: string): WaitingEvent | undefined {
    return this.#byKey.get(key)?.event;
  }

  /** Adds an event, replacing any with the same key. */
  put(event: WaitingEvent): void {
    this.delete(event.key);
    while (this.#tiers.length <= event.sends) this.#tiers.push({ slots: [], head: 0, live: 0 });
    const tier = this.#tiers[event.sends] as Tier;
    const slot = { event, isGone: false };
    tier.slots.push(slot);
    tier.live += 1;
    this.#byKey.set(event.key, slot);
    this.#count(event, 1);
    this.#work += 1;
    if (this.#byKey.size > this.#maxEvents) this.#dropOne();
  }

  /** Drops the event of a key. @returns whether there was one */
  delete(key: string): boolean {
    const slot = this.#byKey.get(key);
    if (slot === undefined) return false;
    this.#remove(slot);
    return true;
  }

  /** Removes and returns events: least often sent first, then oldest first. */
  take({ overheadBytes, limitBytes, which, maxEventBytes = Infinity }: TakeBudget): WaitingEvent[] {
    const taken: Slot[] = [];
    const tooLarge: Slot[] = [];
    const tiers = which === 'fresh' ? this.#tiers.slice(0, 1) : this.#tiers.slice(1);
    let left = limitBytes - overheadBytes;
    let passes = LOOKAHEAD;
    for (const tier of tiers) {
      for (let at = this.#headOf(tier); at < tier.slots.length; at += 1) {
        if (left <= 0 || passes === 0) break;
        const slot = tier.slots[at] as Slot;
        this.#work += 1;
        if (slot.isGone) continue;
        const { event } = slot;
        // Each queue is ordered by send time.
        if (which !== 'fresh' && event.sentAt > which.sentUntil) break;
        if (event.message.length > left) {
          if (event.message.length > maxEventBytes) tooLarge.push(slot);
          else passes -= 1;
          continue;
        }
        left -= event.message.length + overheadBytes;
        taken.push(slot);
      }
    }
    // Remove after the loop, because removal may compact the queue.
    for (const slot of [...taken, ...tooLarge]) this.#remove(slot);
    this.#droppedCount += tooLarge.length;
    return taken.map(({ event }) => event);
  }

  #headOf(tier: Tier): number {
    while (tier.head < tier.slots.length && tier.slots[tier.head]?.isGone === true) {
      tier.head += 1;
      this.#work += 1;
    }
    return tier.head;
  }

  #remove(slot: Slot): void {
    const { event } = slot;
    slot.isGone = true;
    this.#byKey.delete(event.key);
    this.#count(event, -1);
    const tier = this.#tiers[event.sends] as Tier;
    tier.live -= 1;
    if (tier.live === 0) {
      tier.slots = [];
      tier.head = 0;
    } else if (tier.slots.length > 2 * tier.live + MARKED_MIN) {
      this.#work += tier.slots.length;
      tier.slots = tier.slots.filter(({ isGone }) => !isGone);
      tier.head = 0;
    }
  }

  #dropOne(): void {
    const tier = this.#tiers.findLast(({ live }) => live > 0);
    const slot = tier?.slots[this.#headOf(tier)];
    if (slot === undefined) return;
    this.#remove(slot);
    this.#droppedCount += 1;
    this.#onFull();
  }

  #count(event: WaitingEvent, sign: 1 | -1): void {
    this.#bytes += sign * event.message.length;
    if (event.sends === 0) this.#freshBytes += sign * event.message.length;
  }
}

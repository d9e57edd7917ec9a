import { OrderedList } from '../members/ordered-list.ts';
import { guarded } from '../../runtime/index.ts';

/*
 * Queued messages are piggybacked on outgoing packets a limited number of times: enough to reach every
 * node with high probability, while leaving room for newer messages.
 *
 * Order: fewest transmits first, then the longest message, then the newest. Taking long messages first packs a packet
 * well, because short ones with the same number of transmits (the same tier) fill the remaining space.
 *
 * Invariants: a message is sent at most once per call and max(1, limit) times in total. Each key has one
 * entry, the latest. `finished` runs once per message after it leaves the queue, and only when the queue
 * is consistent, so the callback may use the queue. Entry ids are never reused: Go resets them when its
 * queue is empty, which can lose a message.
 */

/** A message to spread. */
export interface Broadcast {
  /** The bytes are not copied, so do not modify them afterwards. */
  readonly message: Uint8Array;
  /** The message replaces any queued message with the same key. Null replaces nothing. */
  readonly key: string | null;
  /** Called once when the message has left the queue for good: sent often enough, replaced or dropped. */
  readonly finished?: (() => void) | undefined;
  /** Whether it is sent only as often as in the smallest cluster. */
  readonly isBrief?: boolean | undefined;
}

/** Options of a {@link BroadcastQueue}. */
export interface BroadcastQueueOptions {
  /** Returns the number of nodes, including this one. Called at each fetch. */
  readonly nodeCount: () => number;
  /** Factor of {@link retransmitLimit}, 1 or more. */
  readonly retransmitMult: number;
  /**
   * Maximum number of entries. On overflow, the lowest-priority entry is dropped and counted.
   *
   * @defaultValue 131072
   */
  readonly maxQueued?: number;
  /** Receives what `finished` callbacks throw or reject with. Must not throw. */
  readonly onError?: (error: unknown) => void;
}

interface Entry {
  transmits: number;
  readonly length: number;
  readonly id: number;
  readonly broadcast: Broadcast;
}

const DEFAULT_MAX_QUEUED = 131_072;

/**
 * How often each message is sent, for a cluster of `nodeCount` nodes.
 *
 * @param mult - retransmit multiplier, 1 or more
 * @param nodeCount - nodes, ourselves included; 0 or more
 * @returns `mult * ceil(log10(nodeCount + 1))`: 0 for none, `mult` up to 9, twice that up to 99
 * @remarks SWIM section 4.1: O(log n) transmissions reach every node with high probability. Counting
 * decimal digits avoids the rounding errors of a floating-point logarithm.
 */
export function retransmitLimit(mult: number, nodeCount: number): number {
  let digits = 0;
  for (let power = 1; power < nodeCount + 1; power *= 10) digits += 1;
  return mult * digits;
}

/** A priority queue that hands out each message a limited number of times. */
export class BroadcastQueue {
  readonly #options: BroadcastQueueOptions;
  readonly #maxQueued: number;
  readonly #ordered = new OrderedList<Entry>(compareEntries);
  readonly #byKey = new Map<string, Entry>();
  readonly #onError = (error: unknown): void => this.#options.onError?.(error);
  #nextId = 0;
  #freshCount = 0;
  #freshBytes = 0;
  #queuedBytes = 0;
  #droppedCount = 0;

  constructor(options: BroadcastQueueOptions) {
    this.#options = options;
    this.#maxQueued = options.maxQueued ?? DEFAULT_MAX_QUEUED;
  }

  /** Entries queued. */
  get length(): number {
    return this.#ordered.length;
  }

  /** Entries that were never sent. */
  get freshCount(): number {
    return this.#freshCount;
  }

  /** Message bytes of the entries that were never sent. */
  get freshBytes(): number {
    return this.#freshBytes;
  }

  /** Message bytes of all entries. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Entries dropped so far because more than `maxQueued` were waiting. */
  get droppedCount(): number {
    return this.#droppedCount;
  }

  /** Comparisons and pointer moves so far. Tests check this instead of elapsed time. */
  get work(): number {
    return this.#ordered.work;
  }

  /** Adds a message, replacing the queued one of the same key. */
  queue(broadcast: Broadcast): void {
    const { isBrief, key, message } = broadcast;
    const finished = broadcast.finished && guarded(broadcast.finished, this.#onError);
    const replaced = key === null ? undefined : this.#byKey.get(key);
    if (replaced !== undefined) this.#remove(replaced);
    this.#add({
      transmits: 0,
      length: message.length,
      id: this.#nextId,
      broadcast: { message, key, finished, isBrief },
    });
    this.#nextId += 1;
    if (replaced !== undefined) return this.#finish([replaced]);
    if (this.length <= this.#maxQueued) return;
    this.#droppedCount += this.length - this.#maxQueued;
    this.prune(this.#maxQueued);
  }

  /** Drops the message with this key, if any. */
  drop(key: string): void {
    const entry = this.#byKey.get(key);
    if (entry !== undefined) this.#finish([this.#remove(entry)]);
  }

  /**
   * Takes messages for one packet and counts one transmit for each.
   *
   * @param overheadBytes - added to each message's length
   * @param limitBytes - maximum total size, including overhead
   * @returns the messages, fewest transmits first, then longest, then newest; empty if none fits
   */
  getBroadcasts(overheadBytes: number, limitBytes: number): Uint8Array[] {
    return this.#take(overheadBytes, limitBytes, Number.MAX_SAFE_INTEGER);
  }

  /** Like {@link BroadcastQueue.getBroadcasts}, but only messages that were never sent before. */
  takeFresh(overheadBytes: number, limitBytes: number): Uint8Array[] {
    return this.#freshCount === 0 ? [] : this.#take(overheadBytes, limitBytes, 0);
  }

  /** Drops the lowest-priority entries (most transmits, then shortest, then oldest) until `keep` remain. */
  prune(keep: number): void {
    const gone: Entry[] = [];
    while (this.length > Math.max(0, keep)) gone.push(this.#remove(this.#ordered.last as Entry));
    this.#finish(gone);
  }

  /** Drops messages that no longer fit after the packet size has shrunk. */
  dropLongerThan(lengthBytes: number): void {
    const gone = this.#ordered.filter(({ length }) => length > lengthBytes);
    this.#finish(gone.map((entry) => this.#remove(entry)));
  }

  /** Drops everything. */
  clear(): void {
    this.dropLongerThan(-1);
  }

  #take(overheadBytes: number, limitBytes: number, lastTier: number): Uint8Array[] {
    if (this.#ordered.length === 0) return [];
    const { nodeCount, retransmitMult } = this.#options;
    const transmitsMax = retransmitLimit(retransmitMult, nodeCount());
    const isSpent = ({ broadcast, transmits }: Entry): boolean =>
      transmits >= (broadcast.isBrief === true ? retransmitMult : transmitsMax);
    const taken: Entry[] = [];
    let cursor = { chunk: 0, index: 0 };
    let room = limitBytes - overheadBytes;
    let entry = this.#ordered.itemAt(cursor);
    while (entry !== undefined && entry.transmits <= lastTier && room > 0) {
      if (entry.length > room) {
        // Skip to the longest entry of this tier that still fits.
        const { transmits, broadcast } = entry;
        cursor = this.#ordered.lowerBound({ transmits, length: room, id: this.#nextId, broadcast });
      } else {
        taken.push(this.#remove(entry, cursor));
        room -= entry.length + overheadBytes;
      }
      entry = this.#ordered.itemAt(cursor);
    }
    for (const sent of taken) {
      sent.transmits += 1;
      if (!isSpent(sent)) this.#add(sent);
    }
    this.#finish(taken.filter(isSpent));
    return taken.map((sent) => sent.broadcast.message);
  }

  #add(entry: Entry): void {
    this.#ordered.insert(entry);
    const { key } = entry.broadcast;
    if (key !== null) this.#byKey.set(key, entry);
    this.#count(entry, 1);
  }

  #remove(entry: Entry, cursor = this.#ordered.lowerBound(entry)): Entry {
    this.#ordered.removeAt(cursor);
    const { key } = entry.broadcast;
    if (key !== null) this.#byKey.delete(key);
    this.#count(entry, -1);
    return entry;
  }

  #count(entry: Entry, sign: 1 | -1): void {
    this.#queuedBytes += sign * entry.length;
    if (entry.transmits > 0) return;
    this.#freshCount += sign;
    this.#freshBytes += sign * entry.length;
  }

  #finish(gone: readonly Entry[]): void {
    for (const { broadcast } of gone) broadcast.finished?.();
  }
}

function compareEntries(a: Entry, b: Entry): number {
  return a.transmits - b.transmits || b.length - a.length || b.id - a.id;
}

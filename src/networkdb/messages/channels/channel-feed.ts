import type { MessageBatch, MessageReader } from '../../../codec/index.ts';
import type { Clock, Timer } from '../../../runtime/index.ts';
import { Feed, Fifo, SKIPPED, StateError } from '../../../runtime/index.ts';
import { ITEM_COST_BYTES } from '../../links/lane.ts';
import type { ReceivedHeaders } from '../../tracing/headers.ts';

/*
 * A feed is the queue behind one watch or subscription of a channel. Senders pause once it holds a megabyte. If the
 * application then does not read the watch in time, the watch fails, so that it cannot block the senders any longer.
 */

/** One message of a channel. */
export interface ChannelMessage<T> {
  /** Name of the member that sent it. */
  readonly from: string;
  /** The decoded message. */
  readonly message: T;
  /** The topics that it was published with; empty if it has none. A watch always gives them. */
  readonly topics?: readonly string[];
}

/** Decodes a message for the reader. Must not throw. @param index - its place in the batch */
export type MessageDecoder<T> = (
  bytes: Uint8Array,
  arrival: Arrival,
  index: number,
) => T | typeof SKIPPED;

/** A batch that has arrived, shared by the feeds that got it. */
export interface Arrival {
  readonly from: string;
  readonly batch: MessageBatch;
  readonly headers: ReceivedHeaders | null;
  /**
   * The position of the batch's first message in this node's order of arrival: how many messages had arrived before it.
   */
  readonly position: number;
  /** How many feeds got the batch. */
  readerCount: number;
  /**
   * For each message of a `send()`: how many feeds could not decode it, or ended before reading it. Created on demand.
   */
  missCounts?: Uint32Array;
}

/** The memory that a batch occupies while it waits. */
export function costOf({ batch, headers }: Arrival): number {
  return batch.messages.sizeBytes + (headers?.sizeBytes ?? 0) + ITEM_COST_BYTES;
}

/**
 * The part of `costOf` that is due to headers. It includes the fixed overhead, because headers split a burst into many
 * small batches.
 */
function headerCostOf({ headers }: Arrival): number {
  return headers === null ? 0 : headers.sizeBytes + ITEM_COST_BYTES;
}

/** The callbacks through which a feed reaches the rest of the channel. */
export interface FeedEvents {
  /** The queue is no longer full. */
  resume(): void;
  /** Messages of this member were discarded or could not be decoded, and the member should be told. */
  unread(from: string): void;
  /** How many calls of `publish()` and `send()` on this node have found a queue full so far. */
  waitCount(): number;
}

/** Queues a channel's messages for one reader. */
export class ChannelFeed<T> extends Feed<T> {
  bufferedCount = 0;
  /** The part of `queuedBytes` that is due to headers. */
  headerBytes = 0;
  /** Whether the feed also gets the messages that this node publishes. */
  isLocal = false;
  /**
   * Whether the reader is a subscription. A subscription never fails for not being read, because the library does the
   * reading, and only earlier listeners can delay that.
   */
  isSubscription = false;
  /** The topics that it reads, or null for all. */
  topics: Set<string> | null = null;
  /**
   * State for `deadlock-breaker.ts`. `waitsBeforeRead` is the value of `waitCount()` when the reader took its latest
   * message. `usedBypasses` counts the calls that have since been allowed to skip their wait because of this feed.
   */
  waitsBeforeRead: number = Infinity;
  usedBypasses = 0;
  readonly #clock: Clock;
  readonly #stallTimeoutMs: number;
  readonly #decode: MessageDecoder<T>;
  readonly #events: FeedEvents;
  readonly #queue = new Fifo<Arrival>();
  /** Reads the first batch of the queue. */
  #reader: MessageReader | null = null;
  #leftCount = 0;
  #queuedBytes = 0;
  /** Fails the watch if it is not read. It runs only while the queue is full. */
  #stallTimer: Timer | null = null;
  #hasRead = false;
  #hasOverflowed = false;

  constructor(clock: Clock, stallTimeoutMs: number, decode: MessageDecoder<T>, events: FeedEvents) {
    super();
    this.#stallTimeoutMs = stallTimeoutMs;
    this.#clock = clock;
    this.#decode = decode;
    this.#events = events;
  }

  /** Whether senders must pause. */
  get isFull(): boolean {
    return this.#queuedBytes >= FULL_BYTES;
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  override isFarBehind(): boolean {
    return this.#queuedBytes >= FAR_BEHIND_BYTES;
  }

  push(arrival: Arrival): void {
    const { count } = arrival.batch.messages;
    if (count === 0) return;
    this.#queue.push(arrival);
    this.#queuedBytes += costOf(arrival);
    this.headerBytes += headerCostOf(arrival);
    this.bufferedCount += count;
    this.onReadable();
    if (this.isFull && !this.isEnded) this.#stallTimer ??= this.#failIfUnread();
  }

  take(): T | typeof SKIPPED | null {
    this.#hasRead = true;
    const arrival = this.#queue.peek();
    if (arrival === undefined) return null;
    this.waitsBeforeRead = this.#events.waitCount();
    this.usedBypasses = 0;
    const { messages } = arrival.batch;
    if (this.#reader === null) {
      this.#reader = messages.open();
      this.#leftCount = messages.count;
    }
    const message = this.#reader.next() as Uint8Array;
    const at = messages.count - this.#leftCount;
    this.position = arrival.position + at;
    this.bufferedCount -= 1;
    this.#leftCount -= 1;
    if (this.#leftCount === 0) {
      this.#reader = null;
      this.#queue.take();
      this.headerBytes -= headerCostOf(arrival);
      this.#release(costOf(arrival));
    }
    const decoded = this.#decode(message, arrival, at);
    if (decoded === SKIPPED && miss(arrival, at, at + 1)) this.#events.unread(arrival.from);
    return decoded;
  }

  override end(): void {
    this.#stallTimer?.cancel();
    super.end();
  }

  clear(): void {
    const senders = new Set<string>();
    for (let arrival = this.#queue.take(); arrival !== undefined; arrival = this.#queue.take()) {
      const { count } = arrival.batch.messages;
      const isUnread = miss(arrival, this.#reader === null ? 0 : count - this.#leftCount, count);
      if (isUnread || this.#hasOverflowed) senders.add(arrival.from);
      this.#reader = null;
    }
    this.bufferedCount = this.headerBytes = 0;
    this.#release(this.#queuedBytes);
    for (const from of senders) this.#events.unread(from);
  }

  /** Fails the watch, because its reader is too far behind. */
  overflow(text: string): void {
    this.#hasOverflowed = true;
    this.onFailure(new StateError('ERR_WATCH_OVERFLOW', text, { waiting: this.bufferedCount }));
  }

  #release(bytes: number): void {
    this.#queuedBytes -= bytes;
    if (this.isFull || this.#stallTimer === null) return;
    this.#stallTimer.cancel();
    this.#stallTimer = null;
    this.#events.resume();
  }

  #failIfUnread(): Timer {
    this.#hasRead = false;
    return this.#clock.schedule(this.#stallTimeoutMs, () => {
      if (this.#hasRead || this.isSubscription || this.isHeldBack())
        this.#stallTimer = this.#failIfUnread();
      else
        this.overflow(
          `a channel watch was not read for ${this.#stallTimeoutMs / 1_000} s while a megabyte was queued, so it has lost messages: open a new one, and read it without long pauses`,
        );
    });
  }
}

/**
 * Notes that one feed will not read the messages of a batch from index `start` up to `end`.
 *
 * @returns whether the batch came from `send()`, and all feeds have now missed one of those messages
 */
function miss(arrival: Arrival, start: number, end: number): boolean {
  const { batch, readerCount } = arrival;
  if (!batch.isDirect) return false;
  const counts = (arrival.missCounts ??= new Uint32Array(batch.messages.count));
  for (let at = start; at < end; at += 1) counts[at] = (counts[at] ?? 0) + 1;
  return counts.subarray(start, end).includes(readerCount);
}

const FULL_BYTES = 1_048_576;
/**
 * From this size, the reader counts as far behind, and may read more in each turn of the event loop. Other members
 * pause long before this, but this node's own messages may keep coming until they are dropped.
 */
const FAR_BEHIND_BYTES = 4 * FULL_BYTES;

import type { MessageReader } from '../../codec/index.ts';
import type { Clock, Timer } from '../../runtime/index.ts';
import { StateError } from '../../runtime/index.ts';
import { Fifo } from '../store/fifo.ts';
import type { FeedListener, SKIPPED } from '../reading/watch-feed.ts';
import type { Feed } from '../reading/watch.ts';
import type { Arrival } from './inbox.ts';

/*
 * Senders pause once a megabyte is queued for a reader. If the reader then takes nothing for 10 s, its
 * watch fails, so that it cannot block them any longer.
 */

/** One message of a channel. */
export interface ChannelMessage<T> {
  /** Name of the member that sent it. */
  readonly from: string;
  readonly message: T;
}

/** Dependencies of a feed. */
export interface ChannelFeedParts<T> {
  readonly clock: Clock;
  readonly listener: FeedListener;
  /** Decodes a message for the reader. Must not throw. */
  readonly read: (bytes: Uint8Array, from: string) => ChannelMessage<T> | typeof SKIPPED;
  /** Subscribes the feed to the channel. */
  readonly attach: () => void;
  readonly detach: () => void;
  /** Called when the queue is no longer full. */
  readonly resume: () => void;
}

/** The side of a feed that receives messages. */
export interface ChannelReader {
  /** Whether senders must pause. */
  readonly isFull: boolean;
  push(arrival: Arrival): void;
  /** Ends the feed. Queued messages can still be read. */
  end(): void;
}

/** Queues a channel's messages for one reader. */
export class ChannelFeed<T> implements Feed<ChannelMessage<T>>, ChannelReader {
  readonly #parts: ChannelFeedParts<T>;
  readonly #queue = new Fifo<Arrival>();
  #current: Arrival | null = null;
  #reader: MessageReader = EMPTY_READER;
  #queuedBytes = 0;
  #count = 0;
  #stallTimer: Timer | null = null;
  #hasRead = false;
  #isEnded = false;
  readonly readableSince = 0;

  constructor(parts: ChannelFeedParts<T>) {
    this.#parts = parts;
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  get bufferedCount(): number {
    return this.#count;
  }

  get isFull(): boolean {
    return this.#queuedBytes >= FULL_BYTES;
  }

  attach(): void {
    this.#parts.attach();
  }

  push(arrival: Arrival): void {
    if (this.#isEnded) return;
    this.#queue.push(arrival);
    this.#queuedBytes += arrival.messages.sizeBytes;
    this.#count += arrival.messages.count;
    if (this.isFull) this.#startStallTimer();
    this.#parts.listener.news();
  }

  take(): ChannelMessage<T> | typeof SKIPPED | null {
    this.#hasRead = true;
    for (;;) {
      const message = this.#reader.next();
      if (message !== null) {
        this.#count -= 1;
        return this.#parts.read(message, (this.#current as Arrival).from);
      }
      if (!this.#advance()) return null;
    }
  }

  end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#stallTimer?.cancel();
    this.#parts.detach();
    this.#parts.listener.news();
  }

  drop(): void {
    this.#queue.clear();
    this.#current = null;
    this.#reader = EMPTY_READER;
    this.#count = 0;
    this.#release(this.#queuedBytes);
    this.end();
  }

  /** Moves to the next batch. Returns false if the queue is empty. */
  #advance(): boolean {
    const read = this.#current;
    this.#current = this.#queue.take() ?? null;
    this.#reader = this.#current?.messages.open() ?? EMPTY_READER;
    if (read !== null) this.#release(read.messages.sizeBytes);
    return this.#current !== null;
  }

  #release(bytes: number): void {
    const isLast = this.isFull && this.#queuedBytes - bytes < FULL_BYTES;
    this.#queuedBytes -= bytes;
    if (!isLast) return;
    this.#stallTimer?.cancel();
    this.#stallTimer = null;
    this.#parts.resume();
  }

  #startStallTimer(): void {
    if (this.#stallTimer !== null) return;
    this.#hasRead = false;
    this.#stallTimer = this.#parts.clock.schedule(STALL_TIMEOUT_MS, () => {
      this.#stallTimer = null;
      if (this.#hasRead) return this.#startStallTimer();
      const text = 'a channel watch was not read for 10 s while a megabyte was queued';
      this.#parts.listener.failed(
        new StateError('ERR_WATCH_OVERFLOW', text, { waiting: this.#count }),
      );
    });
  }
}

const EMPTY_READER: MessageReader = { next: () => null };
const FULL_BYTES = 1_048_576;
const STALL_TIMEOUT_MS = 10_000;

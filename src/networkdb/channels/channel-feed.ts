import type { BatchMessages, MessageReader } from '../../codec/index.ts';
import type { Clock, SKIPPED, Timer } from '../../runtime/index.ts';
import { Feed, Fifo, StateError } from '../../runtime/index.ts';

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

/** Decodes a message for the reader. Must not throw. */
export type MessageDecoder<T> = (bytes: Uint8Array, from: string) => T | typeof SKIPPED;

/** Queues a channel's messages for one reader. */
export class ChannelFeed<T> extends Feed<T> {
  bufferedCount = 0;
  readonly #clock: Clock;
  readonly #decode: MessageDecoder<T>;
  readonly #resume: () => void;
  readonly #batches = new Fifo<{ from: string; reader: MessageReader; sizeBytes: number }>();
  #queuedBytes = 0;
  /** Set while the queue is full. */
  #stallTimer: Timer | null = null;
  #hasRead = false;

  /** @param resume - called when the queue is no longer full */
  constructor(clock: Clock, decode: MessageDecoder<T>, resume: () => void) {
    super();
    this.#clock = clock;
    this.#decode = decode;
    this.#resume = resume;
  }

  /** Whether senders must pause. */
  get isFull(): boolean {
    return this.#queuedBytes >= FULL_BYTES;
  }

  push(from: string, messages: BatchMessages): void {
    this.#batches.push({ from, reader: messages.open(), sizeBytes: messages.sizeBytes });
    this.#queuedBytes += messages.sizeBytes;
    this.bufferedCount += messages.count;
    if (this.isFull) this.#stallTimer ??= this.#failIfUnread();
    this.onReadable();
  }

  take(): T | typeof SKIPPED | null {
    this.#hasRead = true;
    for (let batch = this.#batches.peek(); batch !== undefined; batch = this.#batches.peek()) {
      const message = batch.reader.next();
      if (message !== null) {
        this.bufferedCount -= 1;
        return this.#decode(message, batch.from);
      }
      this.#batches.take();
      this.#release(batch.sizeBytes);
    }
    return null;
  }

  override end(): void {
    this.#stallTimer?.cancel();
    super.end();
  }

  clear(): void {
    this.#batches.clear();
    this.bufferedCount = 0;
    this.#release(this.#queuedBytes);
  }

  #release(bytes: number): void {
    this.#queuedBytes -= bytes;
    if (this.isFull || this.#stallTimer === null) return;
    this.#stallTimer.cancel();
    this.#stallTimer = null;
    this.#resume();
  }

  #failIfUnread(): Timer {
    this.#hasRead = false;
    return this.#clock.schedule(STALL_TIMEOUT_MS, () => {
      const waiting = this.bufferedCount;
      if (this.#hasRead) this.#stallTimer = this.#failIfUnread();
      else this.onFailure(new StateError('ERR_WATCH_OVERFLOW', STALLED, { waiting }));
    });
  }
}

const STALLED = 'a channel watch was not read for 10 s while a megabyte was queued';
const FULL_BYTES = 1_048_576;
const STALL_TIMEOUT_MS = 10_000;

import type { MessageReader } from '../../codec/index.ts';
import type { Clock, Timer } from '../../runtime/index.ts';
import { StateError } from '../../runtime/index.ts';
import type { SKIPPED } from '../../memberlist/index.ts';
import { Feed, Fifo } from '../../memberlist/index.ts';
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

/** Decodes a message for the reader. Must not throw. */
export type MessageDecoder<T> = (bytes: Uint8Array, from: string) => T | typeof SKIPPED;

/** Queues a channel's messages for one reader. */
export class ChannelFeed<T> extends Feed<T> {
  readonly #clock: Clock;
  readonly #decode: MessageDecoder<T>;
  readonly #resume: () => void;
  readonly #queue = new Fifo<Arrival>();
  #current: Arrival | null = null;
  #reader: MessageReader = EMPTY_READER;
  #queuedBytes = 0;
  #count = 0;
  #stallTimer: Timer | null = null;
  #hasRead = false;

  /** @param resume - called when the queue is no longer full */
  constructor(clock: Clock, decode: MessageDecoder<T>, resume: () => void) {
    super();
    this.#clock = clock;
    this.#decode = decode;
    this.#resume = resume;
  }

  get bufferedCount(): number {
    return this.#count;
  }

  /** Whether senders must pause. */
  get isFull(): boolean {
    return this.#queuedBytes >= FULL_BYTES;
  }

  push(arrival: Arrival): void {
    this.#queue.push(arrival);
    this.#queuedBytes += arrival.messages.sizeBytes;
    this.#count += arrival.messages.count;
    if (this.isFull) this.#startStallTimer();
    this.onReadable();
  }

  take(): T | typeof SKIPPED | null {
    this.#hasRead = true;
    for (;;) {
      const message = this.#reader.next();
      if (message !== null) {
        this.#count -= 1;
        return this.#decode(message, (this.#current as Arrival).from);
      }
      if (!this.#advance()) return null;
    }
  }

  override end(): void {
    this.#stallTimer?.cancel();
    super.end();
  }

  clear(): void {
    this.#queue.clear();
    this.#current = null;
    this.#reader = EMPTY_READER;
    this.#count = 0;
    this.#release(this.#queuedBytes);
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
    this.#resume();
  }

  #startStallTimer(): void {
    if (this.#stallTimer !== null) return;
    this.#hasRead = false;
    this.#stallTimer = this.#clock.schedule(STALL_TIMEOUT_MS, () => {
      this.#stallTimer = null;
      if (this.#hasRead) return this.#startStallTimer();
      const text = 'a channel watch was not read for 10 s while a megabyte was queued';
      this.onFailure(new StateError('ERR_WATCH_OVERFLOW', text, { waiting: this.#count }));
    });
  }
}

const EMPTY_READER: MessageReader = { next: () => null };
const FULL_BYTES = 1_048_576;
const STALL_TIMEOUT_MS = 10_000;

import type { MessageReader } from '../../codec/index.ts';
import type { Clock, Timer } from '../../runtime/index.ts';
import { StateError } from '../../runtime/index.ts';
import { Fifo } from '../store/fifo.ts';
import type { FeedListener, SKIPPED } from '../reading/watch-feed.ts';
import type { Feed } from '../reading/watch.ts';
import type { Arrival } from './inbox.ts';

/*
 * Messages of a channel that wait for one reader. With a megabyte waiting their senders are told to hold. A reader that
 * takes nothing for 10 s then loses the watch, so that it holds up nobody for longer.
 */

/** One message of a channel. */
export interface ChannelMessage<T> {
  /** Name of the member that sent it. */
  readonly from: string;
  readonly message: T;
}

/** What a feed needs. */
export interface ChannelFeedParts<T> {
  readonly clock: Clock;
  readonly listener: FeedListener;
  /** What the reader gets of a message; must not throw. */
  readonly read: (bytes: Uint8Array, from: string) => ChannelMessage<T> | typeof SKIPPED;
  /** The feed wants to hear the channel from now on. */
  readonly attach: () => void;
  /** And no more. */
  readonly detach: () => void;
  /** There is room again. */
  readonly resume: () => void;
}

/** A feed as the senders' side knows it. */
export interface ChannelReader {
  /** Whether senders must hold. */
  readonly isFull: boolean;
  push(arrival: Arrival): void;
  /** Nothing more will come; what waits can be read. */
  end(): void;
}

/** See the head of the file. */
export class ChannelFeed<T> implements Feed<ChannelMessage<T>>, ChannelReader {
  readonly #parts: ChannelFeedParts<T>;
  readonly #waiting = new Fifo<Arrival>();
  #present: Arrival | null = null;
  #reader: MessageReader = NOTHING;
  #waitingBytes = 0;
  #count = 0;
  #patience: Timer | null = null;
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
    return this.#waitingBytes >= FULL_BYTES;
  }

  attach(): void {
    this.#parts.attach();
  }

  push(arrival: Arrival): void {
    if (this.#isEnded) return;
    this.#waiting.push(arrival);
    this.#waitingBytes += arrival.messages.sizeBytes;
    this.#count += arrival.messages.count;
    if (this.isFull) this.#beImpatient();
    this.#parts.listener.news();
  }

  take(): ChannelMessage<T> | typeof SKIPPED | null {
    this.#hasRead = true;
    for (;;) {
      const message = this.#reader.next();
      if (message !== null) {
        this.#count -= 1;
        return this.#parts.read(message, (this.#present as Arrival).from);
      }
      if (!this.#advance()) return null;
    }
  }

  end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#patience?.cancel();
    this.#parts.detach();
    this.#parts.listener.news();
  }

  drop(): void {
    this.#waiting.clear();
    this.#present = null;
    this.#reader = NOTHING;
    this.#count = 0;
    this.#release(this.#waitingBytes);
    this.end();
  }

  /** Goes on to what arrived next; false when nothing waits. */
  #advance(): boolean {
    const read = this.#present;
    this.#present = this.#waiting.take() ?? null;
    this.#reader = this.#present?.messages.open() ?? NOTHING;
    if (read !== null) this.#release(read.messages.sizeBytes);
    return this.#present !== null;
  }

  #release(bytes: number): void {
    const isLast = this.isFull && this.#waitingBytes - bytes < FULL_BYTES;
    this.#waitingBytes -= bytes;
    if (!isLast) return;
    this.#patience?.cancel();
    this.#patience = null;
    this.#parts.resume();
  }

  #beImpatient(): void {
    if (this.#patience !== null) return;
    this.#hasRead = false;
    this.#patience = this.#parts.clock.schedule(PATIENCE_MS, () => {
      this.#patience = null;
      if (this.#hasRead) return this.#beImpatient();
      const text = 'the watch of a channel was not read for 10 s, with a megabyte waiting';
      this.#parts.listener.failed(
        new StateError('ERR_WATCH_OVERFLOW', text, { waiting: this.#count }),
      );
    });
  }
}

const NOTHING: MessageReader = { next: () => null };
const FULL_BYTES = 1_048_576;
const PATIENCE_MS = 10_000;

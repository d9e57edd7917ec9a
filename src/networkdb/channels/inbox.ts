import type {
  BatchMessages,
  ChannelBatch,
  ChannelGreeting,
  MessageReader,
} from '../../codec/index.ts';
import { decodeBatch, encodeChannelReceipt, equalBytes, GrowingBytes } from '../../codec/index.ts';
import type { StandingHandlers, StandingStream } from '../../memberlist/index.ts';
import type { Clock, Timer } from '../../runtime/index.ts';
import { StateError } from '../../runtime/index.ts';

/*
 * Batches are numbered from 1 in each session, and a new stream resumes after the last one received. So each
 * batch is delivered once, however often the stream breaks.
 *
 * A receipt is sent after 256 KiB, after half a second, or on request. While a reader's queue is full,
 * receipts ask the sender to pause. They repeat, because the sender drops a session after 10 s of silence.
 */

/** Messages that arrived together, or one large one. */
export interface Arrival {
  readonly network: string;
  readonly channel: string;
  readonly from: string;
  readonly messages: BatchMessages;
}

/** Dependencies of an inbox. */
export interface InboxParts {
  readonly clock: Clock;
  readonly from: string;
  readonly maxMessageBytes: number;
  /** Whether the reassembly budget allows another large message. */
  readonly hasRoomFor: (messageBytes: number) => boolean;
  /** Passes messages to their readers. @returns whether any reader's queue is full */
  readonly deliver: (arrival: Arrival) => boolean;
  /** Reports that messages from this sender were lost. */
  readonly lost: () => void;
}

interface Reassembly {
  readonly bytes: GrowingBytes | null;
  readonly messageBytes: number;
  leftBytes: number;
}

/** Receives and acknowledges the batches from one member. */
export class Inbox {
  readonly #parts: InboxParts;
  #process: Uint8Array;
  #session: number;
  #arrived: number;
  /** The message being reassembled. Pieces of an oversized message are discarded. */
  #reassembly: Reassembly | null = null;
  #stream: StandingStream | null = null;
  #unackedBytes = 0;
  #timer: Timer | null = null;
  #isFull = false;

  constructor(parts: InboxParts, { process, session, arrived }: ChannelGreeting) {
    this.#parts = parts;
    this.#process = process;
    this.#session = session;
    this.#arrived = arrived;
  }

  /** Whether the sender has a stream open. */
  get isOpen(): boolean {
    return this.#stream !== null;
  }

  /** Full size of the message being reassembled. */
  get reassemblyBytes(): number {
    return this.#reassembly?.messageBytes ?? 0;
  }

  /** Accepts a new stream from the sender. @returns null if it belongs to an earlier session */
  accept(
    greeting: ChannelGreeting,
    stream: StandingStream,
  ): { readonly answer: Uint8Array; readonly handlers: StandingHandlers } | null {
    const isSameProcess = equalBytes(greeting.process, this.#process);
    if (isSameProcess && greeting.session < this.#session) return null;
    this.close();
    if (!isSameProcess || greeting.session > this.#session) {
      this.#process = greeting.process;
      this.#session = greeting.session;
      this.#arrived = greeting.arrived;
      this.#reassembly = null;
      // A process only starts a new session when messages were lost.
      if (isSameProcess) this.#parts.lost();
    }
    this.#stream = stream;
    this.#isFull = false;
    return {
      answer: encodeChannelReceipt({ arrived: this.#arrived, isFull: false }),
      handlers: {
        onRecord: (record) => {
          this.#onRecord(record);
        },
        onClose: () => {
          if (this.#stream === stream) this.close();
        },
      },
    };
  }

  /** Resumes the sender if it was paused. */
  resume(): void {
    if (!this.#isFull) return;
    this.#isFull = false;
    this.#confirm();
  }

  /** Sends any pending receipt now. */
  confirm(): void {
    if (this.#timer !== null) this.#confirm();
  }

  /** Closes the stream but keeps the session state. */
  close(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#unackedBytes = 0;
    this.#stream?.close();
    this.#stream = null;
  }

  #onRecord(record: Uint8Array): void {
    if (record.length === 0) return this.confirm();
    const arrival = this.#read(decodeBatch(record));
    this.#arrived = (this.#arrived + 1) >>> 0;
    this.#unackedBytes += record.length;
    const wasFull = this.#isFull;
    if (arrival !== null) this.#isFull = this.#parts.deliver(arrival) || this.#isFull;
    if (this.#unackedBytes >= RECEIPT_BYTES || (this.#isFull && !wasFull)) this.#confirm();
    else this.#confirmLater(RECEIPT_MS);
  }

  #read(batch: ChannelBatch): Arrival | null {
    const { network, channel } = batch;
    const { from } = this.#parts;
    if (batch.kind === 'whole') return { network, channel, from, messages: batch.messages };
    const message = this.#reassemble(batch.messageBytes, batch.piece);
    return message === null ? null : { network, channel, from, messages: singleMessage(message) };
  }

  /** Adds a piece to a large message. @returns the message once it is whole */
  #reassemble(messageBytes: number, piece: Uint8Array): Uint8Array | null {
    this.#reassembly ??= this.#begin(messageBytes);
    const { bytes } = this.#reassembly;
    bytes?.take(piece);
    this.#reassembly.leftBytes -= piece.length;
    if (this.#reassembly.leftBytes > 0) return null;
    this.#reassembly = null;
    return bytes?.bytes ?? null;
  }

  #begin(messageBytes: number): Reassembly {
    const { maxMessageBytes, hasRoomFor, lost } = this.#parts;
    if (messageBytes > maxMessageBytes) {
      lost();
      return { bytes: null, messageBytes: 0, leftBytes: messageBytes };
    }
    // Throwing closes the stream, and the sender retries from this batch.
    if (!hasRoomFor(messageBytes)) throw new StateError('ERR_STREAM_LIMIT', OVER_BUDGET);
    return { bytes: new GrowingBytes(messageBytes), messageBytes, leftBytes: messageBytes };
  }

  #confirm(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#unackedBytes = 0;
    const isFull = this.#isFull;
    const receipt = encodeChannelReceipt({ arrived: this.#arrived, isFull });
    // Disconnect a sender that has left 64 KiB of receipts unread.
    if (this.#stream?.write([receipt]) === false) return this.close();
    if (isFull) this.#confirmLater(FULL_MS);
  }

  #confirmLater(delayMs: number): void {
    this.#timer ??= this.#parts.clock.schedule(delayMs, () => {
      this.#confirm();
    });
  }
}

function singleMessage(message: Uint8Array): BatchMessages {
  const open = (): MessageReader => {
    let next: Uint8Array | null = message;
    return {
      next: () => {
        const given = next;
        next = null;
        return given;
      },
    };
  };
  return { count: 1, sizeBytes: message.length, open };
}

const OVER_BUDGET = 'too many large messages are arriving at once';
/** Unacknowledged bytes that trigger a receipt: a quarter of the sender's window. */
const RECEIPT_BYTES = 262_144;
/** Maximum delay of a receipt. */
const RECEIPT_MS = 500;
/** Interval between receipts while the sender is paused. */
const FULL_MS = 1_000;

import type { BatchMessages, ChannelBatch, ChannelGreeting } from '../../../codec/index.ts';
import {
  decodeOlderBatch,
  decodeChannelGreeting,
  encodeChannelReceipt,
  equalBytes,
  GrowingBytes,
} from '../../../codec/index.ts';
import type { LongLivedAcceptor, LongLivedStream } from '../../../memberlist/index.ts';
import type { Timer } from '../../../runtime/index.ts';
import { StateError } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';

/*
 * Receives channel messages from members of release 0.2. Batches are numbered from 1 in each session, and a new stream
 * resumes after the last one received. So each batch is delivered once, however often the stream breaks.
 *
 * An acknowledgement, called a receipt, is sent after 256 KiB, after half a second, or on request. While a reader's
 * queue is full, acknowledgements ask the sender to pause. They repeat, because the sender drops a session after 10 s
 * of silence.
 */

type Context = Uses<'clock' | 'life' | 'localName' | 'membership'>;

/** The callbacks by which the inbox reports received and missed messages to the channels. */
export interface InboxEvents {
  /** @param pause - pauses the sender, and returns the function that ends the pause */
  received(
    from: string,
    batch: ChannelBatch,
    messages: BatchMessages,
    pause: () => () => void,
  ): void;
  missed(from: string): void;
}

/** The session of one sender. It outlives its streams. */
class Session {
  readonly greeting: ChannelGreeting;
  /** The number of the last batch received, modulo 2^32. */
  arrived: number;
  /** The message being reassembled. An oversized one has no `bytes`: its pieces are discarded. */
  large: { bytes: GrowingBytes | null; reservedBytes: number; leftBytes: number } | null = null;
  stream: LongLivedStream | null = null;
  unackedBytes = 0;
  receiptTimer: Timer | null = null;
  /** Holds a token for each channel whose reader is behind. The sender stays paused while there is any. */
  readonly pauses: Set<object> = new Set();

  constructor(greeting: ChannelGreeting) {
    this.greeting = greeting;
    this.arrived = greeting.arrived;
  }

  get isPaused(): boolean {
    return this.pauses.size > 0;
  }

  cancelReceipt(): void {
    this.receiptTimer?.cancel();
    this.receiptTimer = null;
    this.unackedBytes = 0;
  }

  disconnect(): void {
    this.cancelReceipt();
    this.stream?.close();
    this.stream = null;
    this.pauses.clear();
  }
}

/** Receives and acknowledges the batches of all senders, and passes their messages to the readers. */
export class Inbox {
  readonly #state: Context;
  readonly #events: InboxEvents;
  /** By sender, least recently connected first. */
  readonly #sessions = new Map<string, Session>();

  constructor(state: Context, events: InboxEvents) {
    this.#state = state;
    this.#events = events;
  }

  /** Accepts a sender's stream, unless it belongs to an earlier session or there are too many. */
  readonly accept: LongLivedAcceptor = (bytes, stream) => {
    const greeting = decodeChannelGreeting(bytes);
    if (this.#state.life.isClosed || greeting.to !== this.#state.localName) return null;
    const session = this.#sessionFor(greeting);
    if (session === null) return null;
    this.#sessions.get(greeting.from)?.disconnect();
    this.#sessions.delete(greeting.from);
    this.#sessions.set(greeting.from, session);
    session.stream = stream;
    return {
      answer: encodeChannelReceipt({ arrived: session.arrived, isFull: false }),
      handlers: {
        onRecord: (record) => this.#onRecord(session, record),
        onClose: () => {
          if (session.stream === stream) session.disconnect();
        },
      },
    };
  };

  /** Sends the pending receipts now. */
  confirm(sessions: Iterable<Session> = this.#sessions.values()): void {
    for (const session of sessions) if (session.receiptTimer !== null) this.#sendReceipt(session);
  }

  /**
   * Closes a member's stream. A member that has left may still be sending its last batches, so its stream stays open
   * for `LEAVING_MS`.
   */
  memberGone(member: string, hasLeft: boolean): void {
    const session = this.#sessions.get(member);
    if (session === undefined) return;
    if (!hasLeft) return session.disconnect();
    this.#state.life.after(LEAVING_MS, () => {
      session.disconnect();
      if (this.#sessions.get(member) === session) this.#sessions.delete(member);
    });
  }

  stop(): void {
    for (const session of this.#sessions.values()) session.disconnect();
  }

  #sessionFor(greeting: ChannelGreeting): Session | null {
    const known = this.#sessions.get(greeting.from);
    if (known === undefined && !this.#makeRoom()) return null;
    if (known !== undefined && equalBytes(greeting.process, known.greeting.process)) {
      if (greeting.session < known.greeting.session) return null;
      if (greeting.session === known.greeting.session) return known;
      // A process only starts a new session when messages were lost.
      this.#events.missed(greeting.from);
    }
    return new Session(greeting);
  }

  #makeRoom(): boolean {
    let openCount = 0;
    for (const [name, { stream }] of this.#sessions) {
      if (stream !== null) openCount += 1;
      else if (this.#sessions.size >= MAX_SESSIONS) this.#sessions.delete(name);
    }
    return openCount < MAX_CHANNEL_STREAMS;
  }

  #onRecord(session: Session, record: Uint8Array): void {
    if (record.length === 0) return this.confirm([session]);
    const batch = decodeOlderBatch(record);
    const messages = batch.kind === 'whole' ? batch.messages : this.#reassemble(session, batch);
    session.arrived = (session.arrived + 1) >>> 0;
    session.unackedBytes += record.length;
    const wasPaused = session.isPaused;
    if (messages !== null) {
      this.#events.received(session.greeting.from, batch, messages, () => this.#pause(session));
    }
    const isUrgent = session.unackedBytes >= RECEIPT_BYTES || (session.isPaused && !wasPaused);
    if (isUrgent) this.#sendReceipt(session);
    else
      session.receiptTimer ??= this.#state.life.after(RECEIPT_MS, () => this.#sendReceipt(session));
  }

  /** Adds a piece to a large message. @returns the message once it is whole */
  #reassemble(session: Session, batch: ChannelBatch & { kind: 'piece' }): BatchMessages | null {
    const large = (session.large ??= this.#reserve(session.greeting.from, batch.messageBytes));
    large.bytes?.take(batch.piece);
    large.leftBytes -= batch.piece.length;
    if (large.leftBytes > 0) return null;
    session.large = null;
    return large.bytes === null ? null : singleMessage(large.bytes.bytes);
  }

  #reserve(from: string, leftBytes: number): NonNullable<Session['large']> {
    const maxBytes = this.#state.membership.maxStreamMessageBytes;
    if (leftBytes > maxBytes) {
      this.#events.missed(from);
      return { bytes: null, reservedBytes: 0, leftBytes };
    }
    let sum = leftBytes;
    for (const { large } of this.#sessions.values()) sum += large?.reservedBytes ?? 0;
    // Throwing closes the stream, and the sender retries from this batch.
    if (sum > MAX_REASSEMBLIES * maxBytes) throw new StateError('ERR_STREAM_LIMIT', OVER_BUDGET);
    return { bytes: new GrowingBytes(leftBytes), reservedBytes: leftBytes, leftBytes };
  }

  /** @returns the function that ends this pause */
  #pause(session: Session): () => void {
    const pause = {};
    session.pauses.add(pause);
    return () => {
      if (session.pauses.delete(pause) && !session.isPaused) this.#sendReceipt(session);
    };
  }

  #sendReceipt(session: Session): void {
    const { arrived, isPaused: isFull, stream } = session;
    session.cancelReceipt();
    const receipt = encodeChannelReceipt({ arrived, isFull });
    // Disconnect a sender that has left 64 KiB of receipts unread.
    if (stream?.write([receipt]) === false) return session.disconnect();
    if (isFull)
      session.receiptTimer = this.#state.life.after(FULL_MS, () => this.#sendReceipt(session));
  }
}

function singleMessage(message: Uint8Array): BatchMessages {
  const open: BatchMessages['open'] = () => {
    const unread = [message];
    return { next: () => unread.pop() ?? null };
  };
  return { count: 1, sizeBytes: message.length, open };
}

const LEAVING_MS = 2_000;
/** Limit on senders with an open stream. */
const MAX_CHANNEL_STREAMS = 128;
/** Limit on senders whose session is kept. */
const MAX_SESSIONS = 1_024;
/** The memory for all messages that are being reassembled, as a multiple of the largest message size. */
const MAX_REASSEMBLIES = 4;
const OVER_BUDGET = 'too many large messages are arriving at once';
/** Unacknowledged bytes that trigger a receipt: a quarter of the sender's window. */
const RECEIPT_BYTES = 262_144;
/** Maximum delay of a receipt. */
const RECEIPT_MS = 500;
/** Interval between receipts while the sender is paused. */
const FULL_MS = 1_000;

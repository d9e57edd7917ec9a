import type { ChannelGreeting } from '../../../codec/index.ts';
import { decodeChannelReceipt, encodeChannelGreeting } from '../../../codec/index.ts';
import type { LongLivedHandlers, LongLivedStream } from '../../../memberlist/index.ts';
import type { Timer, Waiter, WaitOptions } from '../../../runtime/index.ts';
import { CodecError } from '../../../runtime/index.ts';
import { stallTimeoutMs } from '../../replica/peers/stall-timeout.ts';
import type { Uses } from '../../replica/context.ts';

/*
 * The send queue for one member:
 *
 *   [ written to the stream | waiting ]        acknowledged batches are removed from the front
 *
 * Invariant: a batch stays queued until it is acknowledged. If the stream breaks, the next one resumes
 * after the last batch received, with no loss or duplicates.
 *
 * The queue is dropped and a new session starts if the member acknowledges nothing in time, fails or leaves,
 * or if the queue overflows. The member detects the loss from the new session number.
 */

/** Why a queue was dropped. */
export type QueueLoss = 'silent' | 'gone' | 'full' | 'closed';

type Context = Uses<'clock' | 'life' | 'membership' | 'waiters'>;

/** One batch of messages, as buffers that are written one after another. */
export type Batch = readonly Uint8Array[];

/** Identifies a session. It is sent in the greeting, the first message of each of the session's streams. */
export type SessionId = Omit<ChannelGreeting, 'arrived'>;

/** Sends batches to one member, reliably and in order. */
export class SendQueue {
  readonly member: string;
  /** Whether the member has failed or left. If so, the queue does not connect until the member returns. */
  isGone = false;
  readonly #state: Context;
  readonly #newSession: () => SessionId;
  readonly #onLost: (reason: QueueLoss) => void;
  #session: SessionId;
  /** The number of the last acknowledged batch, modulo 2^32. */
  #arrived = 0;
  #batches: Batch[] = [];
  #queuedBytes = 0;
  /** Number of queued batches written to the current stream. */
  #written = 0;
  #writtenBytes = 0;
  #stream: LongLivedStream | null = null;
  #cancelDial: (() => void) | null = null;
  #retry: Timer | null = null;
  #check: Timer | null = null;
  #silentChecks = 0;
  #hasProgress = false;
  /**
   * Writing pauses while the connection's buffer is full (`#isBackedUp`), or the member's readers are behind
   * (`#isFull`).
   */
  #isBackedUp = false;
  #isFull = false;
  /** Whether the new session has yet to be announced to the member. */
  #mustAnnounce = false;
  /** The callers that wait for the queue to shrink, each with the size in bytes that it waits for. */
  readonly #waiters = new Map<Waiter<boolean>, number>();

  constructor(state: Context, newSession: () => SessionId, lost: (reason: QueueLoss) => void) {
    this.#state = state;
    this.#newSession = newSession;
    this.#onLost = lost;
    this.#session = newSession();
    this.member = this.#session.to;
  }

  /** Whether another message can be queued without waiting. */
  get hasRoom(): boolean {
    return this.#queuedBytes < HIGH_WATER_BYTES;
  }

  /** Queues batches. All pieces of a message must be passed in one call. */
  push(batches: readonly Batch[]): void {
    if (this.#queuedBytes > MAX_QUEUED_BYTES) this.#dropSession('full');
    for (const batch of batches) {
      this.#batches.push(batch);
      this.#queuedBytes += sizeOf(batch);
    }
    this.#scheduleCheck();
    if (this.#stream === null) this.#dial();
    else this.#write();
  }

  /** Resolves to true when there is space, or to false if the session is lost. */
  untilRoom(wait: WaitOptions): Promise<boolean> {
    return this.#untilDrainedTo(HIGH_WATER_BYTES - 1, wait);
  }

  /** Like {@link untilRoom}, but waits for an empty queue and requests an immediate acknowledgement. */
  untilEmpty(wait: WaitOptions): Promise<boolean> {
    if (this.#queuedBytes > 0) this.#stream?.write(RECEIPT_REQUEST);
    return this.#untilDrainedTo(0, wait);
  }

  /** Drops the queue and closes the stream, because the member has gone or this node closes. */
  stop(reason: 'gone' | 'closed'): void {
    this.isGone = true;
    this.#check?.cancel();
    this.#check = null;
    this.#dropSession(reason);
  }

  /** Reconnects to a member that has rejoined. Unless it restarted, it learns that it missed messages. */
  memberBack(): void {
    if (!this.isGone) return;
    this.isGone = false;
    this.#dial();
  }

  async #untilDrainedTo(maxBytes: number, wait: WaitOptions): Promise<boolean> {
    if (this.#queuedBytes <= maxBytes) return true;
    const waiter = this.#state.waiters.create<boolean>(
      `room in the send queue for ${this.member}`,
      wait,
    );
    this.#waiters.set(waiter, maxBytes);
    return waiter.promise.finally(() => this.#waiters.delete(waiter));
  }

  #disconnect(): void {
    this.#cancelDial?.();
    this.#cancelDial = null;
    this.#stream?.close();
    this.#stream = null;
    this.#written = 0;
    this.#writtenBytes = 0;
  }

  #dial(): void {
    if (this.isGone || this.#stream !== null || this.#cancelDial !== null) return;
    const greeting = encodeChannelGreeting({ ...this.#session, arrived: this.#arrived });
    this.#cancelDial = this.#state.membership.openStream(this.member, greeting, {
      onAnswer: (answer, stream) => this.#opened(answer, stream),
      onFailed: () => {
        this.#cancelDial = null;
        this.#redialLater();
      },
    });
  }

  #opened(answer: Uint8Array, stream: LongLivedStream): LongLivedHandlers {
    this.#cancelDial = null;
    this.#confirm(decodeChannelReceipt(answer).arrived, this.#batches.length);
    this.#stream = stream;
    this.#isBackedUp = false;
    this.#isFull = false;
    this.#mustAnnounce = false;
    this.#write();
    return {
      onRecord: (record) => {
        const { arrived, isFull } = decodeChannelReceipt(record);
        if (this.#confirm(arrived, this.#written) > 0 || isFull) this.#hasProgress = true;
        this.#isFull = isFull;
        this.#write();
      },
      onDrain: () => {
        this.#isBackedUp = false;
        this.#write();
      },
      onClose: () => this.#redialLater(),
    };
  }

  #redialLater(): void {
    this.#disconnect();
    if (this.isGone || (this.#batches.length === 0 && !this.#mustAnnounce)) return;
    this.#retry ??= this.#state.life.after(RETRY_MS, () => {
      this.#retry = null;
      this.#dial();
    });
  }

  #write(): void {
    while (this.#stream !== null && !this.#isBackedUp && !this.#isFull) {
      const batch = this.#batches[this.#written];
      if (batch === undefined || this.#writtenBytes >= WINDOW_BYTES) return;
      this.#written += 1;
      this.#writtenBytes += sizeOf(batch);
      this.#isBackedUp = !this.#stream.write(batch);
    }
  }

  /** Removes up to `maxCount` acknowledged batches. @returns how many */
  #confirm(arrived: number, maxCount: number): number {
    const count = (arrived - this.#arrived) >>> 0;
    if (count > maxCount) {
      throw new CodecError('ERR_CODEC_MALFORMED', 'a member acknowledged an unsent batch');
    }
    this.#arrived = arrived;
    let bytes = 0;
    for (const batch of this.#batches.splice(0, count)) bytes += sizeOf(batch);
    this.#queuedBytes -= bytes;
    this.#written = Math.max(0, this.#written - count);
    this.#writtenBytes = Math.max(0, this.#writtenBytes - bytes);
    for (const [waiter, maxBytes] of this.#waiters) {
      if (this.#queuedBytes <= maxBytes) waiter.resolve(true);
    }
    return count;
  }

  /**
   * Checks periodically that the member makes progress, and drops the session if it stays silent. It counts the checks
   * without progress rather than the time, so that a local stall is not blamed on the member.
   */
  #scheduleCheck(): void {
    this.#check ??= this.#state.clock.schedule(CHECK_MS, () => {
      this.#check = this.#state.clock.afterPendingInput(() => {
        this.#check = null;
        if (this.#batches.length === 0) return;
        this.#silentChecks = this.#hasProgress ? 0 : this.#silentChecks + 1;
        this.#hasProgress = false;
        this.#scheduleCheck();
        if (this.#silentChecks * CHECK_MS >= stallTimeoutMs(this.#state))
          this.#dropSession('silent');
        else if (this.#silentChecks > 0 && this.#stream !== null) {
          // During a partition TCP backs off its retransmissions, so a new connection recovers sooner.
          this.#disconnect();
          this.#dial();
        }
      });
    });
  }

  #dropSession(reason: QueueLoss): void {
    const hadBatches = this.#batches.length > 0;
    this.#session = this.#newSession();
    this.#arrived = 0;
    this.#batches = [];
    this.#queuedBytes = 0;
    this.#silentChecks = 0;
    this.#mustAnnounce = true;
    this.#redialLater();
    if (hadBatches) this.#onLost(reason);
    // When the node closes, it rejects the waiters itself, so do not resolve them here.
    if (reason !== 'closed') for (const waiter of this.#waiters.keys()) waiter.resolve(false);
  }
}

function sizeOf(batch: Batch): number {
  let bytes = 0;
  for (const part of batch) bytes += part.length;
  return bytes;
}

/** An empty record asks the member for an immediate acknowledgement. */
const RECEIPT_REQUEST: Batch = [];
/** Queue size at which `publish` waits. */
const HIGH_WATER_BYTES = 4_194_304;
/** Limit on unacknowledged bytes in flight. */
const WINDOW_BYTES = 1_048_576;
/** Hard limit on the queue, for callers that do not await `publish`. */
const MAX_QUEUED_BYTES = 67_108_864;
const RETRY_MS = 250;
const CHECK_MS = 2_500;

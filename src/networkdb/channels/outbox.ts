import type { ChannelGreeting, ChannelReceipt } from '../../codec/index.ts';
import { decodeChannelReceipt } from '../../codec/index.ts';
import type { StandingDialler, StandingHandlers, StandingStream } from '../../memberlist/index.ts';
import type { Clock, Timer } from '../../runtime/index.ts';
import { CodecError } from '../../runtime/index.ts';

/*
 * The send queue for one member:
 *
 *   [ written to the stream | waiting ]        acknowledged batches are removed from the front
 *
 * Invariant: a batch stays queued until it is acknowledged. If the stream breaks, the next one resumes
 * after the last batch received, with no loss or duplicates.
 *
 * The queue is dropped and a new session starts if the member acknowledges nothing for 10 s, fails or leaves,
 * or if the queue overflows. The member detects the loss from the new session number.
 */

/** One batch, in parts. */
export type Batch = readonly Uint8Array[];

/** Why a session was lost. */
export type LossReason = 'silent' | 'gone' | 'full' | 'closed';

/** Dependencies of an outbox. */
export interface OutboxParts {
  readonly clock: Clock;
  readonly member: string;
  /** Opens a stream to the member. @returns a function that cancels the attempt */
  readonly dial: (
    greeting: Pick<ChannelGreeting, 'session' | 'arrived'>,
    dialler: StandingDialler,
  ) => () => void;
  /** Numbers the sessions of this node. */
  readonly nextSession: () => number;
  /** Reports that unacknowledged batches were dropped. */
  readonly lost: (reason: LossReason) => void;
}

/** Sends batches to one member, reliably and in order. */
export class Outbox {
  readonly member: string;
  readonly #parts: OutboxParts;
  #session: number;
  /** The last acknowledged batch, modulo 2^32. */
  #arrived = 0;
  #batches: Batch[] = [];
  #queuedBytes = 0;
  /** Number of queued batches written to the current stream. */
  #written = 0;
  #writtenBytes = 0;
  #stream: StandingStream | null = null;
  #cancelDial: (() => void) | null = null;
  #retry: Timer | null = null;
  #check: Timer | null = null;
  #silentChecks = 0;
  #hasProgress = false;
  /** Backpressure from the connection and from the member's readers, respectively. */
  #isBackedUp = false;
  #isFull = false;
  /** Whether the new session has yet to be announced to the member. */
  #mustAnnounce = false;
  #isGone = false;
  /** Callbacks, each with the queue size in bytes that it waits for. */
  readonly #waiters = new Map<(hasArrived: boolean) => void, number>();

  constructor(parts: OutboxParts) {
    this.#parts = parts;
    this.member = parts.member;
    this.#session = parts.nextSession();
  }

  /** Whether another message can be queued without waiting. */
  get hasRoom(): boolean {
    return this.#queuedBytes < HIGH_WATER_BYTES;
  }

  /** Whether the member has gone; the outbox waits for its return. */
  get isGone(): boolean {
    return this.#isGone;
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

  /** Calls back once: true when there is space, false if the session is lost. @returns a cancel function */
  whenRoom(run: (hasRoom: boolean) => void): () => void {
    return this.#whenDrainedTo(HIGH_WATER_BYTES - 1, run);
  }

  /** Like {@link whenRoom}, but waits for an empty queue and requests an immediate receipt. */
  whenEmpty(run: (hasArrived: boolean) => void): () => void {
    if (this.#queuedBytes > 0) this.#stream?.write(RECEIPT_REQUEST);
    return this.#whenDrainedTo(0, run);
  }

  /** The member has failed or left. */
  memberGone(): void {
    this.#isGone = true;
    this.#dropSession('gone');
    this.#close();
  }

  /** Reconnects to a member that has rejoined. Unless it restarted, it learns that it missed messages. */
  memberBack(): void {
    if (!this.#isGone) return;
    this.#isGone = false;
    this.#dial();
  }

  /** Drops the queue and closes the stream for good. */
  stop(): void {
    this.#isGone = true;
    if (this.#queuedBytes > 0) this.#parts.lost('closed');
    this.#waiters.clear();
    this.#batches = [];
    this.#close();
  }

  #whenDrainedTo(maxBytes: number, run: (hasArrived: boolean) => void): () => void {
    if (this.#queuedBytes <= maxBytes) run(true);
    else this.#waiters.set(run, maxBytes);
    return () => this.#waiters.delete(run);
  }

  #close(): void {
    this.#retry?.cancel();
    this.#check?.cancel();
    this.#retry = null;
    this.#check = null;
    this.#disconnect();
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
    if (this.#isGone || this.#stream !== null || this.#cancelDial !== null) return;
    this.#retry?.cancel();
    this.#retry = null;
    const greeting = { session: this.#session, arrived: this.#arrived };
    this.#cancelDial = this.#parts.dial(greeting, {
      onAnswer: (answer, stream) => {
        this.#cancelDial = null;
        return this.#opened(answer, stream);
      },
      onFailed: () => {
        this.#cancelDial = null;
        this.#dialLater();
      },
    });
  }

  #opened(answer: Uint8Array, stream: StandingStream): StandingHandlers {
    const { arrived } = decodeChannelReceipt(answer);
    this.#confirm(arrived, this.#batches.length);
    this.#stream = stream;
    this.#isBackedUp = false;
    this.#isFull = false;
    this.#mustAnnounce = false;
    this.#write();
    return {
      onRecord: (record) => {
        this.#onReceipt(decodeChannelReceipt(record));
      },
      onDrain: () => {
        this.#isBackedUp = false;
        this.#write();
      },
      onClose: () => {
        this.#disconnect();
        this.#dialLater();
      },
    };
  }

  #dialLater(): void {
    if (this.#isGone || (this.#batches.length === 0 && !this.#mustAnnounce)) return;
    this.#retry ??= this.#parts.clock.schedule(RETRY_MS, () => {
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

  #onReceipt({ arrived, isFull }: ChannelReceipt): void {
    const hasMoved = this.#confirm(arrived, this.#written);
    this.#hasProgress ||= hasMoved || isFull;
    this.#isFull = isFull;
    this.#write();
  }

  /** Removes up to `maxCount` acknowledged batches. @returns whether there were any */
  #confirm(arrived: number, maxCount: number): boolean {
    const count = (arrived - this.#arrived) >>> 0;
    if (count > maxCount) {
      throw new CodecError('ERR_CODEC_MALFORMED', 'a member acknowledged an unsent batch');
    }
    if (count === 0) return false;
    this.#arrived = arrived;
    let bytes = 0;
    for (const batch of this.#batches.splice(0, count)) bytes += sizeOf(batch);
    this.#queuedBytes -= bytes;
    this.#written = Math.max(0, this.#written - count);
    this.#writtenBytes = Math.max(0, this.#writtenBytes - bytes);
    this.#settle(true);
    return true;
  }

  /** Counts silent checks rather than time, so that a local stall is not blamed on the member. */
  #scheduleCheck(): void {
    this.#check ??= this.#parts.clock.schedule(CHECK_MS, () => {
      this.#check = this.#parts.clock.afterPendingInput(() => {
        this.#check = null;
        if (this.#batches.length === 0) return;
        this.#silentChecks = this.#hasProgress ? 0 : this.#silentChecks + 1;
        this.#hasProgress = false;
        this.#scheduleCheck();
        if (this.#silentChecks >= MAX_SILENT_CHECKS) this.#dropSession('silent');
        else if (this.#silentChecks > 0 && this.#stream !== null) this.#reconnect();
      });
    });
  }

  /** During a partition TCP backs off its retransmissions, so a new connection recovers sooner. */
  #reconnect(): void {
    this.#disconnect();
    this.#dial();
  }

  #dropSession(reason: LossReason): void {
    const hadBatches = this.#batches.length > 0;
    this.#disconnect();
    this.#session = this.#parts.nextSession();
    this.#arrived = 0;
    this.#batches = [];
    this.#queuedBytes = 0;
    this.#silentChecks = 0;
    this.#mustAnnounce = true;
    if (hadBatches) this.#parts.lost(reason);
    this.#settle(false);
    this.#dialLater();
  }

  #settle(hasArrived: boolean): void {
    for (const [run, maxBytes] of [...this.#waiters]) {
      if (hasArrived && this.#queuedBytes > maxBytes) continue;
      this.#waiters.delete(run);
      run(hasArrived);
    }
  }
}

function sizeOf(batch: Batch): number {
  let bytes = 0;
  for (const part of batch) bytes += part.length;
  return bytes;
}

/** An empty record requests a receipt. */
const RECEIPT_REQUEST: Batch = [];
/** Queue size at which `publish` waits. */
const HIGH_WATER_BYTES = 4_194_304;
/** Limit on unacknowledged bytes in flight. */
const WINDOW_BYTES = 1_048_576;
/** Hard limit on the queue, for callers that do not await `publish`. */
const MAX_QUEUED_BYTES = 67_108_864;
const RETRY_MS = 250;
const CHECK_MS = 2_500;
/** Amounts to 10 s of silence, plus at most one check interval. */
const MAX_SILENT_CHECKS = 4;

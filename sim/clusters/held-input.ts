import type { Clock, StreamHandlers } from '../../src/runtime/index.ts';

/**
 * Queues the input of a stalled member: stream events, and packets up to the size of a socket buffer. When the member
 * resumes, stream events are delivered at once, since Go has a goroutine per stream. Packets are delivered one at a
 * time with a delay, since one goroutine reads them all. If the member stalls again, the rest stay queued.
 *
 * Invariant: packets are delivered in arrival order, and immediately if the member is running and the queue is empty.
 */

/** How a member reads. */
export interface ReadingOptions {
  /** Time to process one queued packet. */
  readonly readMs: number;
  /** Buffer size. Packets that do not fit are dropped. */
  readonly bufferBytes: number;
}

interface Packet {
  readonly sizeBytes: number;
  readonly hear: () => void;
}

/** One member's input queue. */
export class HeldInput {
  readonly #clock: Clock;
  readonly #options: ReadingOptions;
  readonly #onLost: () => void;
  #packets: Packet[] = [];
  #streams: (() => void)[] = [];
  #waitingBytes = 0;
  #heldUntil = -Infinity;
  #isReading = false;

  /** @param onLost - called for each dropped packet */
  constructor(clock: Clock, options: ReadingOptions, onLost: () => void) {
    this.#clock = clock;
    this.#options = options;
    this.#onLost = onLost;
  }

  /** Holds all input for `durationMs`. */
  hold(durationMs: number): void {
    this.#heldUntil = this.#clock.now() + durationMs;
    this.#clock.schedule(durationMs, () => {
      // A later hold may have taken the place of this one.
      if (this.#isHeld) return;
      for (const hear of this.#streams.splice(0)) hear();
      this.#read();
    });
  }

  /** A packet arrived. */
  packet(sizeBytes: number, hear: () => void): void {
    if (!this.#isHeld && this.#packets.length === 0) {
      hear();
      return;
    }
    if (this.#waitingBytes + sizeBytes > this.#options.bufferBytes) {
      this.#onLost();
      return;
    }
    this.#waitingBytes += sizeBytes;
    this.#packets.push({ sizeBytes, hear });
  }

  /** Wraps a stream's handlers so that events wait while input is held. */
  stream(handlers: () => StreamHandlers): StreamHandlers {
    let real: StreamHandlers | null = null;
    const heard = (): StreamHandlers => (real ??= handlers());
    const pass = (hear: () => void): void => {
      if (this.#isHeld || this.#streams.length > 0) this.#streams.push(hear);
      else hear();
    };
    pass(() => void heard());
    return {
      onOpen: () => pass(() => heard().onOpen?.()),
      onData: (bytes) => pass(() => heard().onData(bytes)),
      onEnd: () => pass(() => heard().onEnd?.()),
      onDrain: () => pass(() => heard().onDrain?.()),
      onClose: (error) => pass(() => heard().onClose(error)),
    };
  }

  get #isHeld(): boolean {
    return this.#clock.now() < this.#heldUntil;
  }

  #read(): void {
    if (this.#isReading) return;
    if (this.#options.readMs === 0) {
      for (let next = this.#take(); next !== undefined; next = this.#take()) next.hear();
      return;
    }
    this.#isReading = true;
    this.#clock.schedule(this.#options.readMs, () => {
      this.#isReading = false;
      if (this.#isHeld) return;
      this.#take()?.hear();
      if (this.#packets.length > 0) this.#read();
    });
  }

  #take(): Packet | undefined {
    const next = this.#packets.shift();
    if (next !== undefined) this.#waitingBytes -= next.sizeBytes;
    return next;
  }
}

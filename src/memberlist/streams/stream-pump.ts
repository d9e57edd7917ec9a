import type { StreamMessage, StreamSealer, Wire } from '../../codec/index.ts';
import type { Clock, GossipError, StreamConnection, Timer } from '../../runtime/index.ts';

/**
 * Writes one message to a stream in chunks.
 *
 * A chunk is at most 64 KiB. The pump yields to the event loop between chunks and respects backpressure,
 * so a large message neither blocks the loop nor piles up in memory. If the whole message must be
 * compressed before sending, that is also done in chunks.
 */
export class StreamPump {
  readonly #clock: Clock;
  readonly #pieces: Iterator<Uint8Array>;
  readonly #o: StreamPumpInit;
  #rest: Iterator<readonly Uint8Array[]> | null = null;
  #turn: Timer | null = null;
  #isWaiting = false;
  #isDone = false;

  constructor(clock: Clock, o: StreamPumpInit) {
    this.#clock = clock;
    this.#o = o;
    this.#pieces = o.wire.encodeStreamMessage(o.message)[Symbol.iterator]();
  }

  /** Writes the next chunk and schedules the rest. */
  run(): void {
    if (this.#isDone) return;
    try {
      this.#writeNext();
    } catch (error) {
      this.stop();
      this.#o.onFailed(error as GossipError);
    }
  }

  /** Resumes writing after backpressure. */
  onDrain(): void {
    if (!this.#isWaiting) return;
    this.#isWaiting = false;
    this.run();
  }

  stop(): void {
    this.#isDone = true;
    this.#turn?.cancel();
  }

  #writeNext(): void {
    const chunks = this.#nextChunks();
    const canWrite = this.#write(chunks ?? []);
    if (chunks === null) {
      this.#isDone = true;
      this.#o.onWritten();
    } else if (canWrite) {
      this.#turn = this.#clock.afterPendingInput(() => {
        this.run();
      });
    } else {
      this.#isWaiting = true;
    }
  }

  /** Runs one encoding step and returns its output, or null when finished. */
  #nextChunks(): readonly Uint8Array[] | null {
    const { sealer } = this.#o;
    if (this.#rest === null) {
      const next = this.#pieces.next();
      if (next.done !== true) return sealer.push(next.value);
      this.#rest = sealer.finishInSteps();
    }
    const step = this.#rest.next();
    return step.done === true ? null : step.value;
  }

  #write(chunks: readonly Uint8Array[]): boolean {
    let canWrite = true;
    for (const chunk of chunks) {
      canWrite = this.#o.connection.write(chunk);
      this.#o.onMoved(chunk.length);
    }
    return canWrite;
  }
}

/** The inputs and callbacks of a {@link StreamPump}. */
export interface StreamPumpInit {
  readonly wire: Wire;
  readonly connection: StreamConnection;
  readonly sealer: StreamSealer;
  readonly message: StreamMessage;
  /** Called with the size of each chunk queued on the connection. */
  readonly onMoved: (bytes: number) => void;
  /** Called once, when every byte is queued on the connection. */
  readonly onWritten: () => void;
  /** Called if the message exceeds a codec limit and cannot be written. */
  readonly onFailed: (error: GossipError) => void;
}

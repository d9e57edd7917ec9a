import type { StreamMessage, StreamOpener, StreamReader, StreamSealer } from '../../codec/index.ts';
import { MAX_PUSH_PULL_NODES } from '../../codec/index.ts';
import type { GossipError, StreamConnection, StreamHandlers, Timer } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import type { IntakeEvents } from './stream-intake.ts';
import { StreamIntake } from './stream-intake.ts';

/** What a stream reports to the client or the server. */
export interface MessageStreamEvents extends IntakeEvents {
  /** Called with the total received so far, before it is read. May call `stopReading`. */
  readonly onArrived?: (totalBytes: number) => void;
  readonly onTimeout: () => void;
  readonly onClose: (error: GossipError | null) => void;
}

/**
 * One end of a stream that carries one message each way. The client and the server both use it.
 *
 * It reads and writes one chunk per turn of the event loop and respects backpressure, so a large message neither
 * blocks the loop nor piles up in memory. The transport drops idle streams. The deadline here drops slow ones:
 * it allows a base time plus one second per MiB transferred.
 */
export class MessageStream {
  readonly reader: StreamReader;
  /** Give these to the transport. */
  readonly handlers: StreamHandlers;
  receivedBytes = 0;
  readonly #context: MemberContext;
  readonly #intake: StreamIntake;
  #sentBytes = 0;
  #deadline: Timer;
  #nextWrite: Timer | null = null;
  #afterDrain: (() => void) | null = null;
  #standing: StreamHandlers | null = null;
  #isStopped = false;

  constructor(
    context: MemberContext,
    opener: StreamOpener,
    timeoutMs: number,
    events: MessageStreamEvents,
  ) {
    const { config, counters, ports, wire } = context;
    this.#context = context;
    this.reader = wire.createStreamReader({
      maxUserMessageBytes: config.limits.maxStreamMessageBytes,
      // Records that cannot fit in our table are not worth reading, but a peer may have a higher member limit.
      maxNodes: Math.min(MAX_PUSH_PULL_NODES, Math.max(2 * config.limits.maxMembers, 4096)),
    });
    this.#intake = new StreamIntake(ports.clock, { opener, reader: this.reader, ...events });
    this.#deadline = this.#armDeadline(ports.clock.now() + timeoutMs, events.onTimeout);
    this.handlers = {
      onData: (bytes) => {
        if (this.#standing !== null) return this.#standing.onData(bytes);
        if (this.#intake.isOver) return;
        this.receivedBytes += bytes.length;
        counters.add('streams.receivedBytes', bytes.length);
        events.onArrived?.(this.receivedBytes);
        this.#intake.push(bytes);
      },
      onDrain: () => {
        this.#afterDrain?.();
        this.#standing?.onDrain?.();
      },
      onEnd: () => {
        this.#intake.end();
        this.#standing?.onEnd?.();
      },
      onClose: (error) => {
        events.onClose(error);
        this.#standing?.onClose(error);
      },
    };
  }

  get isKeptOpen(): boolean {
    return this.#standing !== null;
  }

  /** Lifts the deadline and passes the connection's further events to these handlers. */
  keepOpen(handlers: StreamHandlers): void {
    this.#standing = handlers;
    this.#deadline.cancel();
  }

  /** @param done - called when every byte is queued on the connection, or the message exceeds a codec limit */
  write(
    connection: StreamConnection,
    sealer: StreamSealer,
    message: StreamMessage,
    done: (error: GossipError | null) => void,
  ): void {
    const { counters, ports, wire } = this.#context;
    const steps = sealInSteps(wire.encodeStreamMessage(message), sealer);
    const writeNext = (): void => {
      this.#afterDrain = null;
      if (this.#isStopped) return;
      try {
        const step = steps.next();
        if (step.done === true) return done(null);
        let hasRoom = true;
        for (const chunk of step.value) {
          hasRoom = connection.write(chunk);
          this.#sentBytes += chunk.length;
          counters.add('streams.sentBytes', chunk.length);
        }
        if (hasRoom) this.#nextWrite = ports.clock.afterPendingInput(writeNext);
        else this.#afterDrain = writeNext;
      } catch (error) {
        done(error as GossipError);
      }
    };
    writeNext();
  }

  stopReading(): void {
    this.#intake.stop();
  }

  /** Ends reading, writing and the deadline. The connection stays as it is. */
  stop(): void {
    this.#isStopped = true;
    this.#deadline.cancel();
    this.#intake.stop();
    this.#nextWrite?.cancel();
  }

  #armDeadline(baseAt: number, onTimeout: () => void): Timer {
    const { clock } = this.#context.ports;
    const leftMs = (): number =>
      baseAt + (this.receivedBytes + this.#sentBytes) * MS_PER_BYTE - clock.now();
    return clock.schedule(Math.max(1, leftMs()), () => {
      if (leftMs() > 0) this.#deadline = this.#armDeadline(baseAt, onTimeout);
      else this.#deadline = clock.afterPendingInput(onTimeout);
    });
  }
}

/** Each step handles at most 64 KiB, even if the whole message must be compressed before it is sent. */
function* sealInSteps(
  pieces: Iterable<Uint8Array>,
  sealer: StreamSealer,
): Generator<readonly Uint8Array[], void> {
  for (const piece of pieces) yield sealer.push(piece);
  yield* sealer.finishInSteps();
}

const MS_PER_BYTE = 1000 / 2 ** 20;

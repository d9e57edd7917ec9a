import type { StreamMessage, StreamOpener, StreamReader, StreamSealer } from '../../codec/index.ts';
import { hasStreamEnded, MAX_PUSH_PULL_NODES, MESSAGE_TYPE, NO_BYTES } from '../../codec/index.ts';
import type { GossipError, StreamConnection, StreamHandlers, Timer } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import type { Steps } from './task.ts';
import { Task } from './task.ts';

type Context = Uses<'config' | 'counters' | 'listening' | 'ports' | 'wire'>;

/** What a stream reports to the client or the server. */
export interface MessageStreamEvents {
  /** Called with the total received so far, before it is read. May call `stopReading`. */
  readonly onArrived?: (totalBytes: number) => void;
  /** Called with the size of each plaintext chunk. If it throws, the error goes to `onFailed`. */
  readonly onRead?: (bytes: number) => void;
  /** Called once when the stream is complete. Check the reader to see whether the message is complete too. */
  readonly onWhole: () => void;
  /** The stream ended or broke before it was complete. No further calls follow. */
  readonly onCut: () => void;
  /** The stream could not be decoded. No further calls follow. */
  readonly onFailed: (error: GossipError) => void;
  readonly onTimeout: () => void;
  readonly onClose: (error: GossipError | null) => void;
}

/**
 * One end of a stream that carries one message each way. The client and the server both use it.
 *
 * It reads and writes one chunk per turn of the event loop and respects backpressure, so a large message neither blocks
 * the loop nor piles up in memory. The transport drops idle streams. The deadline here drops slow ones: it allows a
 * base time plus one second per MiB transferred. A user message carries tables, which may have to pass a slow uplink, so
 * it gets another millisecond per byte, up to five minutes. So does a first frame that has yet to show its type. Stalls
 * of this process are not the peer's fault, so the deadline leaves them out.
 */
export class MessageStream {
  readonly reader: StreamReader;
  /** The handlers to give to the transport for this stream's connection. */
  readonly handlers: StreamHandlers;
  receivedBytes = 0;
  readonly #context: Context;
  /** Received bytes that are not decrypted yet. Null marks the end of the stream. */
  readonly #arrived: (Uint8Array | null)[] = [];
  readonly #reading: Task;
  #writing: Task | null = null;
  #sentBytes = 0;
  #allowedMs = 0;
  /** The size of a user message that is being sent, or the authenticated part of one that is being received. */
  #userBytes = 0;
  /** The type of the message that is being received, once its first frame has been read. */
  #type: number | undefined;
  #deadline: Timer;
  #longLived: StreamHandlers | null = null;
  #isStopped = false;

  constructor(
    context: Context,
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
    this.#reading = new Task(ports.clock, this.#read(opener, events), (error) => {
      this.stopReading();
      if (error !== null) events.onFailed(error);
      else if (hasStreamEnded(opener, this.reader)) events.onWhole();
      else events.onCut();
    });
    const arrive = (bytes: Uint8Array | null): void => {
      if (!this.#reading.isOver) this.#arrived.push(bytes);
      this.#reading.resume();
    };
    this.#deadline = this.#armDeadline(context.listening.now() + timeoutMs, events.onTimeout);
    this.handlers = {
      onData: (bytes) => {
        if (this.#longLived !== null) return this.#longLived.onData(bytes);
        if (this.#reading.isOver) return;
        this.receivedBytes += bytes.length;
        counters.add('streams.receivedBytes', bytes.length);
        events.onArrived?.(this.receivedBytes);
        arrive(bytes);
      },
      onDrain: () => {
        this.#writing?.resume();
        this.#longLived?.onDrain?.();
      },
      onEnd: () => {
        arrive(null);
        this.#longLived?.onEnd?.();
      },
      onClose: (error) => {
        events.onClose(error);
        this.#longLived?.onClose(error);
      },
    };
  }

  get isKeptOpen(): boolean {
    return this.#longLived !== null;
  }

  /** Lifts the deadline and passes the connection's further events to these handlers. */
  keepOpen(handlers: StreamHandlers): void {
    this.#longLived = handlers;
    this.#deadline.cancel();
  }

  /** @param done - called when every byte is queued on the connection, or the message exceeds a codec limit */
  write(
    connection: StreamConnection,
    sealer: StreamSealer,
    message: StreamMessage,
    done: (error: GossipError | null) => void,
  ): void {
    const { ports, wire } = this.#context;
    if (message.type === 'user') this.#userBytes += message.payload.length;
    const chunks = sealInSteps(wire.encodeStreamMessage(message), sealer);
    this.#writing = new Task(ports.clock, this.#write(connection, chunks), done);
    if (!this.#isStopped) this.#writing.resume();
  }

  /** Moves the deadline. */
  allow(extraMs: number): void {
    this.#allowedMs += extraMs;
  }

  writeHandshake(connection: StreamConnection, bytes: Uint8Array): void {
    if (this.#isStopped) return;
    connection.write(bytes);
    this.#context.counters.add('streams.sentBytes', bytes.length);
  }

  stopReading(): void {
    this.#reading.stop();
    this.#arrived.length = 0;
  }

  /** Ends reading, writing and the deadline. The connection stays as it is. */
  stop(): void {
    this.#isStopped = true;
    this.#deadline.cancel();
    this.stopReading();
    this.#writing?.stop();
  }

  /**
   * A compressed frame can expand a hundredfold and hold thousands of records, and Node delivers up to 2 MB of a
   * stream in one turn. So a turn decrypts about 64 KiB and parses one piece. Small chunks share a turn.
   */
  *#read(opener: StreamOpener, { onRead }: MessageStreamEvents): Steps {
    let turnBytes = 0;
    for (;;) {
      while (opener.hasMore !== true && this.#arrived.length === 0) yield 'resume';
      const bytes = opener.hasMore === true ? NO_BYTES : (this.#arrived.shift() ?? null);
      if (bytes === null) return;
      const plaintexts = opener.push(bytes);
      for (const { length } of plaintexts) onRead?.(length);
      turnBytes += bytes.length;
      let parsedBytes = 0;
      for (const plaintext of plaintexts) {
        const type = (this.#type ??= plaintext[0]);
        if (type === MESSAGE_TYPE.user) this.#userBytes += plaintext.length;
        const pieceBytes = type === MESSAGE_TYPE.pushPull ? RECORDS_PIECE_BYTES : TURN_BYTES;
        for (let at = 0; at < plaintext.length;) {
          if (parsedBytes === pieceBytes) {
            yield 'nextTurn';
            parsedBytes = turnBytes = 0;
          }
          const piece = plaintext.subarray(at, at + pieceBytes - parsedBytes);
          this.reader.push(piece);
          at += piece.length;
          parsedBytes += piece.length;
        }
        // The reader has copied the data, so the buffer can be reused.
        opener.release?.(plaintext);
      }
      if (opener.hasMore !== true && hasStreamEnded(opener, this.reader)) return;
      turnBytes += parsedBytes;
      if (opener.hasMore !== true && turnBytes < TURN_BYTES) continue;
      yield 'nextTurn';
      turnBytes = 0;
    }
  }

  *#write(connection: StreamConnection, steps: Iterable<readonly Uint8Array[]>): Steps {
    for (const chunks of steps) {
      let hasRoom = true;
      for (const chunk of chunks) {
        hasRoom = connection.write(chunk);
        this.#sentBytes += chunk.length;
        this.#context.counters.add('streams.sentBytes', chunk.length);
      }
      yield hasRoom ? 'nextTurn' : 'resume';
    }
  }

  #armDeadline(baseAt: number, onTimeout: () => void): Timer {
    const clock = this.#context.listening;
    const firstBytes = (): number =>
      this.#type === undefined && this.receivedBytes >= MIN_FIRST_BYTES
        ? Math.min(this.receivedBytes, TURN_BYTES)
        : 0;
    const extraMs = (): number =>
      (this.receivedBytes + this.#sentBytes) * MS_PER_BYTE +
      Math.min((this.#userBytes + firstBytes()) * MS_PER_USER_BYTE, MAX_USER_MS);
    const leftMs = (): number => baseAt + this.#allowedMs + extraMs() - clock.now();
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
const MS_PER_USER_BYTE = 1;
const MAX_USER_MS = 300_000;
/** A stream that has brought less is stuck, not slow. */
const MIN_FIRST_BYTES = 1_024;
/**
 * The bytes of a push/pull that are parsed in one turn: a few hundred records, or about two milliseconds of work. Other
 * messages are only copied, so they use the larger {@link TURN_BYTES}.
 */
const RECORDS_PIECE_BYTES = 16_384;
const TURN_BYTES = 65_536;

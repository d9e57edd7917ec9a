import type { StreamOpener, StreamReader } from '../../codec/index.ts';
import { hasStreamEnded, MESSAGE_TYPE, NO_BYTES } from '../../codec/index.ts';
import type { Clock, GossipError, Timer } from '../../runtime/index.ts';

/** What a {@link StreamIntake} reports. */
export interface IntakeEvents {
  /** Called with the size of each plaintext chunk. If it throws, the error goes to `onFailed`. */
  readonly onRead?: (bytes: number) => void;
  /** Called once when the stream is complete. Check the reader to see whether the message is complete too. */
  readonly onWhole: () => void;
  /** The stream ended or broke before it was complete. No further calls follow. */
  readonly onCut: () => void;
  /** The stream could not be decoded. No further calls follow. */
  readonly onFailed: (error: GossipError) => void;
}

type StreamIntakeInit = IntakeEvents & {
  readonly opener: StreamOpener;
  readonly reader: StreamReader;
};

/**
 * Reads a stream, one bounded chunk per turn of the event loop.
 *
 * A compressed frame can expand a hundredfold and hold thousands of records, and Node delivers up to
 * 2 MB of a stream in one turn. So this yields after every full chunk and buffers data that arrives in
 * the meantime. The end of the stream is handled only after the buffer has been read.
 */
export class StreamIntake {
  readonly #clock: Clock;
  readonly #o: StreamIntakeInit;
  /** Received bytes that are not decrypted yet. */
  readonly #arrived: Uint8Array[] = [];
  /** Plaintext that is not parsed yet. */
  readonly #waiting: Uint8Array[] = [];
  /** Bytes to parse per turn. Depends on the message type in the first byte. */
  #pieceBytes = 0;
  /** Bytes decrypted and parsed since the last yield. */
  #doneBytes = 0;
  #turn: Timer | null = null;
  #hasEnded = false;
  #isOver = false;

  constructor(clock: Clock, o: StreamIntakeInit) {
    this.#clock = clock;
    this.#o = o;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  push(bytes: Uint8Array): void {
    if (this.#isOver) return;
    this.#arrived.push(bytes);
    if (this.#turn === null) this.#step();
  }

  /** Signals that the peer has finished sending. */
  end(): void {
    this.#hasEnded = true;
    if (!this.#isOver) this.#next();
  }

  /** Stops reading without calling any callback. */
  stop(): void {
    this.#isOver = true;
    this.#arrived.length = 0;
    this.#waiting.length = 0;
    this.#turn?.cancel();
    this.#turn = null;
  }

  /** Does one turn's work. New frames are decrypted only after the earlier ones are fully parsed. */
  #step(): void {
    try {
      do {
        if (this.#waiting.length === 0) this.#openNext();
        this.#read();
      } while (this.#hasRoomForMore());
    } catch (error) {
      this.stop();
      return this.#o.onFailed(error as GossipError);
    }
    this.#next();
  }

  /** Lets several small chunks share a turn. */
  #hasRoomForMore(): boolean {
    const isIdle = this.#waiting.length === 0 && this.#o.opener.hasMore !== true;
    return isIdle && this.#arrived.length > 0 && this.#doneBytes < RAW_PIECE_BYTES;
  }

  #openNext(): void {
    const { opener } = this.#o;
    const bytes = opener.hasMore === true ? NO_BYTES : this.#arrived.shift();
    if (bytes === undefined) return;
    this.#doneBytes += bytes.length;
    for (const plaintext of opener.push(bytes)) {
      if (this.#pieceBytes === 0) {
        const holdsRecords = plaintext[0] === MESSAGE_TYPE.pushPull;
        this.#pieceBytes = holdsRecords ? RECORDS_PIECE_BYTES : RAW_PIECE_BYTES;
      }
      this.#o.onRead?.(plaintext.length);
      this.#waiting.push(plaintext);
    }
  }

  /** Parses one chunk of buffered plaintext. */
  #read(): void {
    let room = this.#pieceBytes;
    while (room > 0 && this.#waiting.length > 0) {
      const first = this.#waiting[0] as Uint8Array;
      const piece = first.subarray(0, room);
      if (piece.length === first.length) this.#waiting.shift();
      else this.#waiting[0] = first.subarray(piece.length);
      room -= piece.length;
      this.#doneBytes += piece.length;
      this.#o.reader.push(piece);
      // The reader has copied the data, so the buffer can be reused.
      if (piece.length === first.length) this.#o.opener.release?.(first);
    }
  }

  #next(): void {
    const { opener, reader } = this.#o;
    if (this.#turn !== null) return;
    const hasPlaintext = this.#waiting.length > 0 || opener.hasMore === true;
    if (!hasPlaintext && hasStreamEnded(opener, reader)) {
      this.stop();
      this.#o.onWhole();
    } else if (hasPlaintext || this.#arrived.length > 0 || this.#doneBytes >= RAW_PIECE_BYTES) {
      this.#turn = this.#clock.afterPendingInput(() => {
        this.#turn = null;
        this.#doneBytes = 0;
        this.#step();
      });
    } else if (this.#hasEnded) {
      this.stop();
      this.#o.onCut();
    }
  }
}

/** A few hundred records, or about two milliseconds of work. */
const RECORDS_PIECE_BYTES = 16_384;
/** Raw bytes are only copied. */
const RAW_PIECE_BYTES = 65_536;

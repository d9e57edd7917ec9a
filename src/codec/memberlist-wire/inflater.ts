import { CodecError } from '../../runtime/errors.ts';
import { ByteChunks } from '../bytes/byte-chunks.ts';
import {
  ByteQueue,
  concatBytes,
  limitError,
  malformedError,
  truncatedError,
} from '../bytes/bytes.ts';
import { LzwDecoder } from '../common/lzw-decoder.ts';
import { MsgpackReader, NIL } from './msgpack.ts';
import { MsgpackScanner } from './msgpack-scanner.ts';

/*
 * Decompresses a memberlist message incrementally, as it arrives:
 *
 *   map {Algo: 0 for LZW, Buf}
 *
 *   map -> key -> value (Algo, or ignored) -> key -> … Buf: streamed to the decoder
 *
 * A few hundred bytes can expand to megabytes, and megabytes to nothing, so each step reads and writes at
 * most 64 KiB. Invariants: the output is a prefix of the message and never exceeds the limit; only received
 * bytes are buffered; the message is complete only when `isEnded` is true.
 */

/** Maximum input and output per step. */
export const INFLATE_STEP_BYTES = 65_536;

/** Limit on map entries. Both this library and Go write two. */
const MAX_ENTRIES = 16;
/** Size limit for a key, or for any value except the compressed bytes. */
const MAX_VALUE_BYTES = 1024;
const LZW = 0;

type Step = 'map' | 'key' | 'algorithm' | 'buffer' | 'other' | 'bytes' | 'ended';

/** Decompresses one message incrementally. */
export class Inflater {
  readonly #maxBytes: number;
  readonly #decoder = new LzwDecoder();
  /** The map without its compressed bytes. */
  readonly #head = new ByteQueue();
  /** Compressed bytes not yet decoded. */
  readonly #body = new ByteChunks();
  #step: Step = 'map';
  #scanner = new MsgpackScanner(MAX_VALUE_BYTES);
  #entriesLeft = 0;
  #hasBuffer = false;
  /** Compressed bytes still to arrive. */
  #missingBytes = 0;
  #chunk: Uint8Array = new Uint8Array(0);
  #chunkAt = 0;
  #hasStreamEnded = false;
  #isFull = false;
  #inflatedBytes = 0;

  /** @param maxBytes - maximum message size, before or after decompression */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Whether the whole message has been returned. */
  get isEnded(): boolean {
    return this.#step === 'ended' && !this.hasMore;
  }

  /** Whether another step can make progress without more input. */
  get hasMore(): boolean {
    if (this.#hasStreamEnded) return false;
    return this.#isFull || this.#chunkAt < this.#chunk.length || this.#body.length > 0;
  }

  /**
   * Adds input. Bytes after the map are ignored.
   *
   * @throws CodecError `ERR_CODEC_UNSUPPORTED` for another algorithm, `ERR_CODEC_LIMIT`,
   * `ERR_CODEC_MALFORMED` for an invalid map
   */
  push(bytes: Uint8Array): void {
    let rest = bytes;
    while (rest.length > 0 && this.#step !== 'ended') {
      if (this.#step === 'bytes') {
        const piece = rest.subarray(0, this.#missingBytes);
        rest = rest.subarray(piece.length);
        this.#missingBytes -= piece.length;
        if (!this.#hasStreamEnded) this.#body.push(piece);
        if (this.#missingBytes === 0) this.#nextEntry();
      } else {
        // The header is short. Any bytes read past it go back to the input.
        const piece = rest.subarray(0, HEAD_PIECE_BYTES);
        rest = rest.subarray(piece.length);
        this.#head.push(piece);
        while (this.#readHead());
        if (this.#isPastHeader()) {
          const behind = this.#head.take(this.#head.length).slice();
          this.#head.clear();
          rest = behind.length === 0 ? rest : concatBytes([behind, rest]);
        }
      }
    }
  }

  /**
   * Decompresses some of the buffered input.
   *
   * @returns the next bytes of the message, or null when there are none for now
   * @throws CodecError `ERR_CODEC_LIMIT` for an oversized message, `ERR_CODEC_TRUNCATED` if the code stream
   * is empty or lacks an end code, `ERR_CODEC_MALFORMED`
   */
  step(): Uint8Array | null {
    const piece = this.#inflate();
    if (this.#step === 'ended' && !this.hasMore) this.#requireWhole();
    return piece;
  }

  #inflate(): Uint8Array | null {
    if (!this.hasMore) return null;
    const out = new Uint8Array(this.#roomBytes());
    let outAt = 0;
    let inBytes = 0;
    this.#isFull = false;
    while (inBytes < INFLATE_STEP_BYTES) {
      const before = this.#chunkAt;
      const stop = this.#decoder.decode(this.#chunk, this.#chunkAt, out, outAt);
      this.#chunkAt = this.#decoder.inAt;
      outAt = this.#decoder.outAt;
      inBytes += this.#chunkAt - before;
      if (stop === 'full') {
        this.#isFull = true;
        break;
      }
      if (stop === 'ended') {
        this.#hasStreamEnded = true;
        this.#body.clear();
        break;
      }
      const next = this.#body.shift();
      if (next === null) break;
      this.#chunk = next;
      this.#chunkAt = 0;
    }
    this.#inflatedBytes += outAt;
    if (this.#inflatedBytes > this.#maxBytes) {
      throw limitError('inflated bytes', this.#inflatedBytes, this.#maxBytes);
    }
    return outAt === 0 ? null : out.subarray(0, outAt);
  }

  /** Sizes the output by the input, so small messages use little memory. An extra step is harmless. */
  #roomBytes(): number {
    const waitingBytes = this.#body.length + this.#chunk.length - this.#chunkAt;
    return Math.min(INFLATE_STEP_BYTES, Math.max(MIN_OUTPUT_BYTES, OUTPUT_FACTOR * waitingBytes));
  }

  #requireWhole(): void {
    if (!this.#hasStreamEnded) throw truncatedError('compressed bytes');
    if (this.#inflatedBytes === 0) throw truncatedError('compressed message');
  }

  #isPastHeader(): boolean {
    return this.#step === 'bytes' || this.#step === 'ended';
  }

  /** Reads one key or value. Returns false if it needs more input or the header is over. */
  #readHead(): boolean {
    if (this.#isPastHeader()) return false;
    if (this.#step === 'map') return this.#readMap();
    if (this.#step === 'buffer' && !this.#isArray()) return this.#readBufferHeader();
    const value = this.#takeValue();
    if (value === null) return false;
    switch (this.#step) {
      case 'key':
        this.#step = STEP_OF_KEY.get(new MsgpackReader(value).key() ?? '') ?? 'other';
        return true;
      case 'algorithm':
        requireLzw(new MsgpackReader(value).integer());
        break;
      case 'buffer':
        this.#beginBuffer();
        this.#body.push(new MsgpackReader(value).bytes() ?? new Uint8Array(0));
        break;
      case 'other':
      case 'bytes':
      case 'ended':
        break;
    }
    this.#nextEntry();
    return true;
  }

  #readMap(): boolean {
    const headerBytes = MAP_HEADER_BYTES[this.#head.byteAt(0)] ?? 1;
    if (this.#head.length < headerBytes) return false;
    this.#entriesLeft = new MsgpackReader(this.#head.take(headerBytes)).mapEntries() + 1;
    if (this.#entriesLeft > MAX_ENTRIES) throw malformedError('too many compression fields');
    this.#nextEntry();
    return true;
  }

  /** Other writers may encode the bytes as an array of numbers. */
  #isArray(): boolean {
    if (this.#head.length === 0) return true;
    const first = this.#head.byteAt(0);
    return (first >= 0x90 && first <= 0x9f) || first === 0xdc || first === 0xdd;
  }

  #readBufferHeader(): boolean {
    const first = this.#head.byteAt(0);
    const headerBytes = BYTES_HEADER_BYTES[first] ?? 1;
    if (this.#head.length < headerBytes) return false;
    const header = this.#head.take(headerBytes);
    this.#beginBuffer();
    this.#missingBytes = announcedBytes(header);
    if (this.#missingBytes > this.#maxBytes) {
      throw limitError('compressed bytes', this.#missingBytes, this.#maxBytes);
    }
    this.#step = 'bytes';
    if (this.#missingBytes === 0) this.#nextEntry();
    return true;
  }

  #beginBuffer(): void {
    if (this.#hasBuffer) throw malformedError('a compressed message has two Buf fields');
    this.#hasBuffer = true;
  }

  #takeValue(): Uint8Array | null {
    const length = this.#scanner.scan(this.#head);
    if (length === null) return null;
    this.#scanner = new MsgpackScanner(MAX_VALUE_BYTES);
    return this.#head.take(length);
  }

  #nextEntry(): void {
    this.#entriesLeft -= 1;
    this.#step = this.#entriesLeft > 0 ? 'key' : 'ended';
  }
}

/** Longer than any one expansion, which must fit into an empty step. */
const MIN_OUTPUT_BYTES = 8_192;
const OUTPUT_FACTOR = 8;
/** Bytes examined at a time while parsing the map. */
const HEAD_PIECE_BYTES = 256;
const MAP_HEADER_BYTES: Readonly<Record<number, number>> = { 0xde: 3, 0xdf: 5 };
const BYTES_HEADER_BYTES: Readonly<Record<number, number>> = {
  0xc4: 2,
  0xc5: 3,
  0xc6: 5,
  0xd9: 2,
  0xda: 3,
  0xdb: 5,
};
const STEP_OF_KEY = new Map<string, Step>([
  ['Algo', 'algorithm'],
  ['Buf', 'buffer'],
]);

function announcedBytes(header: Uint8Array): number {
  const first = header[0] as number;
  if (first === NIL) return 0;
  if (first >= 0xa0 && first <= 0xbf) return first & 31;
  if (header.length === 1) throw malformedError(`bytes cannot begin with byte ${first}`);
  return header.subarray(1).reduce((length, byte) => length * 256 + byte, 0);
}

/**
 * Rejects any algorithm but LZW.
 *
 * @throws CodecError `ERR_CODEC_UNSUPPORTED`
 */
export function requireLzw(algorithm: number): void {
  if (algorithm === LZW) return;
  throw new CodecError('ERR_CODEC_UNSUPPORTED', `compression ${algorithm} is not supported`, {
    algorithm,
  });
}

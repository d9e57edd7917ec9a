import { CodecError } from '../../runtime/errors.ts';
import type { Parser } from '../bytes/byte-queue.ts';
import { ByteQueue } from '../bytes/byte-queue.ts';
import { concatBytes, NO_BYTES } from '../bytes/bytes.ts';
import { slabAlloc } from '../bytes/slab.ts';
import { malformedError, requireWithin, truncatedError } from '../errors.ts';
import { decompressLzw, LzwDecoder } from '../lzw/decoder.ts';
import { compressLzw } from '../lzw/encoder.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import type { GoStruct } from './go-struct.ts';
import { decodeStruct, KEY } from './go-struct.ts';
import { lengthBytesOf, MsgpackScanner } from './msgpack-scanner.ts';
import { isMsgpackArray, MsgpackReader, MsgpackWriter } from './msgpack.ts';

/*
 * On the memberlist wire, a compressed message wraps another message, including its type byte, in a map.
 *
 *   09 | map {Algo: 0 for LZW, Buf}
 *
 * Packets are compressed only if they shrink; streams always are. Forks use other algorithm numbers,
 * which we reject as unsupported so that an operator can see the cause.
 */

/** Packets below this size hardly ever become smaller. */
const MIN_PACKET_BYTES = 64;
/** Minimum overhead around the compressed bytes. */
const MIN_WRAPPER_BYTES = 13;
const LZW = 0;
/** Maximum input and output per step on a stream. */
export const INFLATE_STEP_BYTES = 65_536;
/** Longer than any one expansion, which must fit into a step. */
const MIN_OUTPUT_BYTES = 8_192;
/** Limit on map entries on a stream. Both this library and Go write two. */
const MAX_ENTRIES = 15;
/** Size limit for a key, or for any value except the compressed bytes. */
const MAX_VALUE_BYTES = 1024;

/** Compresses a packet's message, or returns it unchanged if it would not shrink. */
export function compressIfSmaller(message: Uint8Array): Uint8Array {
  if (message.length < MIN_PACKET_BYTES) return message;
  const compressed = compressLzw(message, message.length - MIN_WRAPPER_BYTES);
  if (compressed === null) return message;
  const wrapped = wrap(compressed);
  return wrapped.length < message.length ? wrapped : message;
}

/**
 * Decompresses a compressed message.
 *
 * @param bytes - begins with the type byte 9
 * @param maxBytes - maximum size of the result
 * @throws CodecError `ERR_CODEC_UNSUPPORTED` for another algorithm, `ERR_CODEC_LIMIT` for a larger result,
 * `ERR_CODEC_TRUNCATED` for an empty one, and any msgpack or LZW decoding error
 */
export function inflateMessage(bytes: Uint8Array, maxBytes: number): Uint8Array {
  if (bytes[0] !== MESSAGE_TYPE.compress) throw malformedError('not a compressed message');
  const { algorithm, codes } = decodeStruct(bytes, 1, readCompressed);
  requireLzw(algorithm);
  const message = decompressLzw(codes, maxBytes);
  if (message.length === 0) throw truncatedError('compressed message');
  return message;
}

function readCompressed(s: GoStruct): { algorithm: number; codes: Uint8Array } {
  return { algorithm: s.find(KEY.Algo)?.unsigned(255) ?? LZW, codes: s.bytes(KEY.Buf) };
}

/** Encodes the header for a compressed body of this length. The body ends the message. */
export function compressedHeader(compressedBytes: number): Uint8Array {
  const out = new MsgpackWriter(slabAlloc(MIN_WRAPPER_BYTES + 4)).byte(MESSAGE_TYPE.compress);
  return out.map(2).text('Algo').integer(LZW).text('Buf').rawHeader(compressedBytes).finish();
}

function wrap(compressed: Uint8Array): Uint8Array {
  return concatBytes([compressedHeader(compressed.length), compressed]);
}

/**
 * Decompresses the map of a stream as it arrives. A few hundred bytes can expand to megabytes, and
 * megabytes to nothing, so each step reads and writes at most 64 KiB.
 *
 * @param maxBytes - maximum message size, before or after decompression
 * @param pieces - receives the message, which is complete only when the parser ends
 * @throws as {@link inflateMessage}
 */
export function* inflateStream(queue: ByteQueue, maxBytes: number, pieces: Uint8Array[]): Parser {
  const entries = (yield* readHeader(queue)).mapEntries();
  if (entries > MAX_ENTRIES) throw malformedError('too many compression fields');
  let inflatedBytes: number | null = null;
  for (let i = 0; i < entries; i += 1) {
    const key = (yield* readValue(queue)).key();
    if (key === 'Algo') requireLzw((yield* readValue(queue)).integer());
    else if (key !== 'Buf') yield* readValue(queue);
    else if (inflatedBytes === null) inflatedBytes = yield* inflateCodes(queue, maxBytes, pieces);
    else throw malformedError('a compressed message has two Buf fields');
  }
  if (!inflatedBytes) throw truncatedError('compressed message');
}

/** Decompresses the value of `Buf`. @returns the size of the result */
function* inflateCodes(queue: ByteQueue, maxBytes: number, pieces: Uint8Array[]): Parser<number> {
  yield* queue.need(1);
  // Other writers may encode the bytes as an array of numbers.
  const isArray = isMsgpackArray(queue.byteAt(0));
  const codes = isArray ? new ByteQueue() : queue;
  if (isArray) codes.push((yield* readValue(queue)).bytes() ?? NO_BYTES);
  let left = isArray ? codes.length : ((yield* readHeader(queue)).rawLength() ?? 0);
  requireWithin('compressed bytes', left, maxBytes);
  const decoder = new LzwDecoder();
  let inflatedBytes = 0;
  for (;;) {
    const input = codes.peek(Math.min(left, codes.length, INFLATE_STEP_BYTES));
    // Size the output by the input, so that small messages use little memory.
    const roomBytes = Math.max(MIN_OUTPUT_BYTES, 8 * input.length);
    const out = new Uint8Array(Math.min(INFLATE_STEP_BYTES, roomBytes));
    const stop = decoder.decode(input, 0, out, 0);
    left -= codes.take(decoder.inAt).length;
    inflatedBytes += decoder.outAt;
    requireWithin('inflated bytes', inflatedBytes, maxBytes);
    if (decoder.outAt > 0) pieces.push(out.subarray(0, decoder.outAt));
    if (stop === 'ended') break;
    if (stop === 'needsInput' && left === 0) throw truncatedError('compressed bytes');
    if (stop === 'full' || codes.length > 0) queue.push(yield 'pause');
    else yield* codes.need(1);
  }
  // Bytes after the end code are ignored.
  while (left > 0) {
    yield* codes.need(1);
    left -= codes.take(Math.min(left, codes.length)).length;
  }
  return inflatedBytes;
}

/** Waits for the first byte of a value and its length field. */
function* readHeader(queue: ByteQueue): Parser<MsgpackReader> {
  yield* queue.need(1);
  return new MsgpackReader(yield* queue.read(1 + lengthBytesOf(queue.byteAt(0))));
}

/** Waits for a whole value. */
function* readValue(queue: ByteQueue): Parser<MsgpackReader> {
  const scanner = new MsgpackScanner(MAX_VALUE_BYTES);
  let value: Uint8Array | null;
  while ((value = scanner.take(queue)) === null) queue.push(yield);
  return new MsgpackReader(value);
}

function requireLzw(algorithm: number): void {
  if (algorithm === LZW) return;
  throw new CodecError('ERR_CODEC_UNSUPPORTED', `compression ${algorithm} is not supported`, {
    algorithm,
  });
}

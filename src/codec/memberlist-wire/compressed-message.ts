import { concatBytes, malformedError, truncatedError, writeUint32 } from '../bytes/bytes.ts';
import { compressLzw, decompressLzw } from '../common/lzw.ts';
import { decodeBody, encodeBody, GO_SHAPES } from './message-shapes.ts';
import { requireLzw } from './inflater.ts';
import { MESSAGE_TYPE } from '../messages.ts';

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

/** Compresses a message, even if that makes it larger. */
export function compressMessage(message: Uint8Array): Uint8Array {
  return wrap(compressLzw(message) as Uint8Array);
}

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
  return inflateBody(bytes.subarray(1), maxBytes);
}

/** Encodes the header for a compressed body of this length. The body ends the message. */
export function compressedHeader(compressedBytes: number): Uint8Array {
  const empty = wrap(new Uint8Array(0));
  // Go uses the old raw format: a short length is in the first byte, and a longer one follows it.
  const length =
    compressedBytes < 32
      ? Uint8Array.of(0xa0 | compressedBytes)
      : compressedBytes < 0x1_0000
        ? Uint8Array.of(0xda, compressedBytes >>> 8, compressedBytes)
        : Uint8Array.of(0xdb, 0, 0, 0, 0);
  if (length.length === 5) writeUint32(length, 1, compressedBytes);
  return concatBytes([empty.subarray(0, empty.length - 1), length]);
}

function inflateBody(body: Uint8Array, maxBytes: number): Uint8Array {
  const { Algo: algorithm, Buf } = decodeBody(GO_SHAPES.compress, body);
  requireLzw(algorithm);
  const message = decompressLzw(Buf ?? new Uint8Array(0), maxBytes);
  if (message.length === 0) throw truncatedError('compressed message');
  return message;
}

function wrap(compressed: Uint8Array): Uint8Array {
  return encodeBody(MESSAGE_TYPE.compress, GO_SHAPES.compress, { Algo: LZW, Buf: compressed });
}

import { copyBytes, limitError, malformedError, writeUint32 } from '../bytes/bytes.ts';
import { compressLzwInto, decompressLzw, decompressLzwInto, ROOM_FOR_END } from '../common/lzw.ts';
import { MAX_FRAME_BYTES } from '../limits.ts';
import { BOX_OVERHEAD_BYTES, BoxBuffer, NONCE_BYTES, SALT_BYTES } from './secretbox.ts';

/*
 * One frame of a stream:
 *
 *   length (4 bytes, big-endian; the top bit marks the last frame) | box, or plaintext when not sealed
 *
 * The plaintext is a flag byte (0 raw, 1 LZW) and at most 64 KiB of data. The nonce is the stream's salt
 * plus the frame number, whose top bit also marks the last frame. So frames cannot be reordered, and the
 * end marker cannot be altered.
 *
 * Frames use module-level buffers, which is safe because all use is synchronous. Allocating at each step
 * would create 150 MB of garbage for a 24 MB sync, enough to trigger garbage collection by itself.
 */

/** The largest plaintext of a frame: flag and data. */
export const MAX_FRAME_PLAINTEXT_BYTES: number = 1 + MAX_FRAME_BYTES;
/** Size of a frame's length prefix. */
export const FRAME_LENGTH_BYTES = 4;
/** The mark of the last frame, in the length and in the high half of the frame's number. */
export const LAST_FRAME_BIT = 0x8000_0000;

const FLAG_RAW = 0;
const FLAG_LZW = 1;

/** A frame's position in its stream. */
export interface FramePosition {
  /** From 0. */
  readonly index: number;
  readonly isLast: boolean;
}

/** The derived key and the salt for one direction of a stream. */
export interface FrameSecret {
  readonly key: Uint8Array;
  readonly salt: Uint8Array;
}

/** Encodes a frame. */
export function encodeFrame(
  data: Uint8Array,
  position: FramePosition,
  options: { readonly secret: FrameSecret | null; readonly compression: boolean },
): Uint8Array {
  const { secret, compression } = options;
  const length = packData(frameBuffer().message, data, compression);
  const body =
    secret === null
      ? frameBuffer().message.subarray(0, length)
      : frameBuffer().seal(length, nonceOf(secret.salt, position), secret.key);
  const out = new Uint8Array(FRAME_LENGTH_BYTES + body.length);
  writeUint32(out, 0, body.length + (position.isLast ? LAST_FRAME_BIT : 0));
  out.set(body, FRAME_LENGTH_BYTES);
  return out;
}

/**
 * Decrypts a frame, or returns null if the key or the position is wrong.
 *
 * @returns a view, valid until the next frame is encoded or opened
 */
export function openFrame(
  box: Uint8Array,
  position: FramePosition,
  secret: FrameSecret,
): Uint8Array | null {
  return frameBuffer().open(box, nonceOf(secret.salt, position), secret.key);
}

/**
 * Returns a copy of the data in a frame's plaintext.
 *
 * @param room - a 64 KiB buffer for the copy, or null to allocate one
 * @throws CodecError `ERR_CODEC_MALFORMED`, `ERR_CODEC_LIMIT` if it decompresses to more than 64 KiB
 */
export function unpackData(plaintext: Uint8Array, room: Uint8Array | null = null): Uint8Array {
  const data = plaintext.subarray(1);
  if (plaintext[0] === FLAG_LZW) {
    return room === null ? decompressLzw(data, MAX_FRAME_BYTES) : decompressLzwInto(room, data);
  }
  if (plaintext[0] === FLAG_RAW) {
    if (room === null) return copyBytes(data);
    room.set(data);
    return room.subarray(0, data.length);
  }
  throw malformedError('a frame has an unknown flag');
}

/**
 * Checks the length of a frame's body.
 *
 * @throws CodecError `ERR_CODEC_LIMIT`, `ERR_CODEC_MALFORMED` if it is too short for the flag byte
 */
export function requireFrameLength(length: number, isSealed: boolean): void {
  const overhead = isSealed ? BOX_OVERHEAD_BYTES : 0;
  if (length < overhead + 1) throw malformedError('a frame is too short');
  const limit = MAX_FRAME_PLAINTEXT_BYTES + overhead;
  if (length > limit) throw limitError('frame of a stream', length, limit);
}

let room: BoxBuffer | null = null;

/** Allocates the shared buffers on first use. */
function frameBuffer(): BoxBuffer {
  room ??= new BoxBuffer(MAX_FRAME_PLAINTEXT_BYTES + ROOM_FOR_END);
  return room;
}

/** Writes the plaintext of a frame. @returns its length */
function packData(out: Uint8Array, data: Uint8Array, compression: boolean): number {
  const isWorthIt = compression && data.length > 0;
  const length = isWorthIt ? compressLzwInto(out.subarray(1), data, data.length) : -1;
  out[0] = length < 0 ? FLAG_RAW : FLAG_LZW;
  if (length >= 0) return 1 + length;
  out.set(data, 1);
  return 1 + data.length;
}

function nonceOf(salt: Uint8Array, position: FramePosition): Uint8Array {
  const nonce = new Uint8Array(NONCE_BYTES);
  nonce.set(salt);
  const high = Math.floor(position.index / 0x1_0000_0000) + (position.isLast ? LAST_FRAME_BIT : 0);
  writeUint32(nonce, SALT_BYTES, high);
  writeUint32(nonce, SALT_BYTES + 4, position.index % 0x1_0000_0000);
  return nonce;
}

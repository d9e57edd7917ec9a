import { writeUint32 } from '../bytes/bytes.ts';

/*
 * Packet nonces and stream salts carry a timestamp:
 *
 *   time (6 bytes, milliseconds since 1970) | mark (4) | random (14 in packets, 6 in streams)
 *
 * The cipher treats nonces as opaque, so members without timestamp support still open these packets. Their
 * nonces are fully random, as are those on the memberlist wire, where 12 bytes leave no room for a timestamp.
 */

const TIME_BYTES = 6;
const MARK = 0x74_69_6d_65;
const MARK_BYTES = 4;
const RANDOM_AT = TIME_BYTES + MARK_BYTES;
const RANDOM_BYTES = 6;
/** 1 January 2200. Later clock readings are treated as invalid. */
const LATEST_TIME = 7_258_118_400_000;

/** Whether a nonce can carry this time, in milliseconds since 1970. */
export function isNonceTime(time: number): boolean {
  return time >= 0 && time <= LATEST_TIME;
}

/** Overwrites the start of a random nonce with a timestamp, unless the nonce is too short. */
export function dateNonce(nonce: Uint8Array, time: number): void {
  if (nonce.length < RANDOM_AT + RANDOM_BYTES) return;
  const high = Math.floor(time / 2 ** 32);
  nonce[0] = high >>> 8;
  nonce[1] = high;
  writeUint32(nonce, 2, time % 2 ** 32);
  writeUint32(nonce, TIME_BYTES, MARK);
}

/** Returns a nonce's timestamp in milliseconds since 1970, or null if it has none. */
export function dateOfNonce(nonce: Uint8Array): number | null {
  if (nonce.length < RANDOM_AT + RANDOM_BYTES) return null;
  if (readNumber(nonce, TIME_BYTES, MARK_BYTES) !== MARK) return null;
  const time = readNumber(nonce, 0, TIME_BYTES);
  return isNonceTime(time) ? time : null;
}

/** Returns a number that identifies a nonce, taken from six of its random bytes. */
export function nonceId(nonce: Uint8Array): number {
  return readNumber(nonce, Math.min(RANDOM_AT, nonce.length - RANDOM_BYTES), RANDOM_BYTES);
}

/** Reads up to six bytes, big-endian. */
function readNumber(bytes: Uint8Array, at: number, length: number): number {
  let value = 0;
  for (let i = at; i < at + length; i += 1) value = value * 0x100 + (bytes[i] as number);
  return value;
}

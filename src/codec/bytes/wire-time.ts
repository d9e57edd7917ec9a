import { malformedError } from '../errors.ts';

/* Lossless conversion of Lamport times, which have 64 bits on the wire. */

/** A decoded Lamport time. It is a bigint only above 2^53 - 1. */
export type WireTime = number | bigint;

/** The protobufjs representation of a 64-bit integer. */
export type Long = { low: number; high: number; unsigned: boolean };

const MAX_UINT64 = 2n ** 64n - 1n;
/** The high half of 2^53. */
const SAFE_HIGH = 0x20_0000;

/**
 * Converts a time for the generated encoders.
 *
 * @throws CodecError `ERR_CODEC_MALFORMED` unless it is an unsigned 64-bit integer
 */
export function toWireTime(time: WireTime): number | Long {
  if (typeof time === 'number') {
    if (Number.isSafeInteger(time) && time >= 0) return time;
  } else if (time >= 0n && time <= MAX_UINT64) {
    const low = Number(BigInt.asIntN(32, time));
    return { low, high: Number(BigInt.asIntN(32, time >> 32n)), unsigned: true };
  }
  throw malformedError('a Lamport time must be an unsigned 64-bit integer');
}

/** Converts a time from the generated decoders. */
export function fromWireTime(time: number | Long): WireTime {
  if (typeof time === 'number') return time;
  const high = time.high >>> 0;
  const low = time.low >>> 0;
  // The product below is a float, which would change the shape of every object that holds a time.
  if (high === 0) return low;
  if (high < SAFE_HIGH) return high * 0x1_0000_0000 + low;
  return (BigInt(high) << 32n) | BigInt(low);
}

import type { KeptBytes } from '../../codec/index.ts';
import { bytesOf, keepBytes } from '../../codec/index.ts';
import { DEADLINE_BYTES, deadlineOf, withDeadline } from './deadlines.ts';
import type { Checksum } from './sums.ts';
import { encodeChecksum } from './sums.ts';

/*
 * A remnant takes the place of a value whose deadline has passed: in memory, in events and in the file.
 *
 *   six zero bytes | ff 01 | the deadline (6) | the hash that the entry had (8)
 *
 * With the hash, a member that has freed the value has the same checksums as one whose clock is not there yet.
 * A remnant is itself a value with the deadline 0. So a release that knows no remnants never shows one,
 * never prefers it to the whole value, and still lets it replace older writes.
 */

const HEAD = '\0\0\0\0\0\0\xff\x01';
const HASH_AT = HEAD.length + DEADLINE_BYTES;
const REMNANT_BYTES = HASH_AT + 8;

/** Returns the remnant of an entry. */
export function remnantOf(deadline: number, hash: Readonly<Checksum>): KeptBytes {
  const bytes = new Uint8Array(REMNANT_BYTES);
  bytes.set(bytesOf(HEAD));
  bytes.set(withDeadline(encodeChecksum(hash), deadline), HEAD.length);
  return keepBytes(bytes);
}

/** Whether a value of an expiring keyspace is a remnant. Values this short are always kept as text. */
export function isRemnant(value: KeptBytes): value is string {
  return value.length === REMNANT_BYTES && typeof value === 'string' && value.startsWith(HEAD);
}

/** The deadline of a value, or of the value that a remnant stands for. */
export function endOf(value: KeptBytes): number {
  return deadlineOf(isRemnant(value) ? value.slice(HEAD.length) : value);
}

/** The hash of the entry that a remnant stands for. */
export function hashIn(remnant: string): Checksum {
  const int32At = (at: number): number =>
    (remnant.charCodeAt(at) << 24) |
    (remnant.charCodeAt(at + 1) << 16) |
    (remnant.charCodeAt(at + 2) << 8) |
    remnant.charCodeAt(at + 3);
  return { hashA: int32At(HASH_AT), hashB: int32At(HASH_AT + 4) };
}

import type { KeptBytes } from '../../codec/index.ts';
import { bytesOf, keepBytes } from '../../codec/index.ts';
import { DEADLINE_BYTES, deadlineOf, withDeadline } from './deadlines.ts';
import type { Checksum } from './checksums.ts';
import { encodeChecksum } from './checksums.ts';

/*
 * An expired stub takes the place of a value whose deadline has passed: in memory, in events and in the file.
 *
 *   six zero bytes | ff 01 | the deadline (6) | the hash that the entry had (8)
 *
 * Because the stub keeps the hash, a member that has freed the value has the same checksums as one whose clock has not
 * reached the deadline yet. An expired stub is itself a value with the deadline 0. So a release that knows no expired
 * stubs never shows one, never prefers it to the whole value, and still lets it replace older writes.
 */

const HEAD = '\0\0\0\0\0\0\xff\x01';
const HASH_AT = HEAD.length + DEADLINE_BYTES;
const EXPIRED_STUB_BYTES = HASH_AT + 8;

/** Returns the expired stub of an entry. */
export function expiredStubOf(deadline: number, hash: Readonly<Checksum>): KeptBytes {
  const bytes = new Uint8Array(EXPIRED_STUB_BYTES);
  bytes.set(bytesOf(HEAD));
  bytes.set(withDeadline(encodeChecksum(hash), deadline), HEAD.length);
  return keepBytes(bytes);
}

/** Whether a value of an expiring keyspace is an expired stub. Values this short are always kept as text. */
export function isExpiredStub(value: KeptBytes): value is string {
  return value.length === EXPIRED_STUB_BYTES && typeof value === 'string' && value.startsWith(HEAD);
}

/** The deadline of a value, or of the value that an expired stub stands for. */
export function endOf(value: KeptBytes): number {
  return deadlineOf(isExpiredStub(value) ? value.slice(HEAD.length) : value);
}

/** The hash of the entry that an expired stub stands for. */
export function hashIn(stub: string): Checksum {
  const int32At = (at: number): number =>
    (stub.charCodeAt(at) << 24) |
    (stub.charCodeAt(at + 1) << 16) |
    (stub.charCodeAt(at + 2) << 8) |
    stub.charCodeAt(at + 3);
  return { hashA: int32At(HASH_AT), hashB: int32At(HASH_AT + 4) };
}

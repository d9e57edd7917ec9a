import { limitError, malformedError } from '../bytes/bytes.ts';
import { MAX_METADATA_BYTES } from '../limits.ts';
import type { NodeState, VersionVector } from '../messages.ts';
import { requireText } from '../bytes/text.ts';

/*
 * Validates SWIM message fields on both wires, so that we never store or relay a value that the upper
 * layers or another member cannot handle.
 */

/** Largest incarnation and sequence number. */
export const MAX_UINT32 = 0xffff_ffff;
/** Largest port. */
export const MAX_PORT = 65_535;
/** Size of a version vector. */
export const VERSION_BYTES = 6;

/** @throws CodecError `ERR_CODEC_MALFORMED` for a name that is empty or has no UTF-8 form */
export function requireName(name: string): string {
  if (name === '') throw malformedError('a name must not be empty');
  return requireText('name', name);
}

/** @throws CodecError `ERR_CODEC_MALFORMED` unless there are 4 or 16 bytes */
export function requireAddress(address: Uint8Array): Uint8Array {
  if (address.length === 4 || address.length === 16) return address;
  throw malformedError(`an address must have 4 or 16 bytes, not ${address.length}`);
}

/** @throws CodecError `ERR_CODEC_MALFORMED` unless there are 0, 4 or 16 bytes */
export function requireOptionalAddress(address: Uint8Array): Uint8Array {
  return address.length === 0 ? address : requireAddress(address);
}

/** Validates a record's address, which is required only for alive and suspect nodes. */
export function requireAddressIn(state: NodeState, address: Uint8Array): Uint8Array {
  const isReached = state === 'alive' || state === 'suspect';
  return isReached ? requireAddress(address) : requireOptionalAddress(address);
}

/** @throws CodecError `ERR_CODEC_LIMIT` */
export function requireMetadata(metadata: Uint8Array): Uint8Array {
  if (metadata.length <= MAX_METADATA_BYTES) return metadata;
  throw limitError('metadata', metadata.length, MAX_METADATA_BYTES);
}

/** @throws CodecError `ERR_CODEC_MALFORMED` unless there are 6 bytes; other lengths crash older Go peers */
export function requireVersions(versions: Uint8Array): VersionVector {
  if (versions.length === VERSION_BYTES) return versions;
  throw malformedError(`a version vector must have 6 bytes, not ${versions.length}`);
}

/** @throws CodecError `ERR_CODEC_LIMIT` */
export function requireWithin(what: string, size: number, limit: number): void {
  if (size > limit) throw limitError(what, size, limit);
}

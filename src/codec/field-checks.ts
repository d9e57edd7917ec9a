import { malformedError, requireWithin } from './errors.ts';
import { MAX_METADATA_BYTES } from './limits.ts';
import type {
  AliveMessage,
  IndirectPingMessage,
  PacketMessage,
  PingMessage,
  PushPullNode,
} from './messages.ts';

/*
 * Validates SWIM messages, on both wires and in both directions. So we never send, store or relay a value
 * that the upper layers or another member cannot handle. Readers and writers of text check its UTF-8.
 *
 * Every check throws CodecError: `ERR_CODEC_LIMIT` for too much metadata, otherwise `ERR_CODEC_MALFORMED`.
 */

/** Largest incarnation and sequence number. */
export const MAX_UINT32 = 0xffff_ffff;
export const MAX_PORT = 65_535;
const VERSION_BYTES = 6;

/** The fields that alive messages and push/pull records share. */
export type MemberFields = Omit<AliveMessage, 'type' | 'node'>;

/** Checks every field of a packet message. */
export function checkMessage(m: PacketMessage): void {
  switch (m.type) {
    case 'ping':
      return checkPing(m);
    case 'indirectPing':
      requireName(m.node);
      requireAddress(m.target);
      requireInteger('port', m.port, MAX_PORT);
      return checkPing(m);
    case 'ack':
    case 'nack':
      return requireInteger('seq', m.seq, MAX_UINT32);
    case 'suspect':
    case 'dead':
      requireName(m.node);
      requireName(m.from);
      return requireInteger('incarnation', m.incarnation, MAX_UINT32);
    case 'alive':
      requireName(m.node);
      requireAddress(m.address);
      return checkMember(m);
  }
}

/** Checks a push/pull record and returns it. Only alive and suspect members need an address. */
export function checkNode(node: PushPullNode): PushPullNode {
  const { name, state, address } = node;
  requireName(name);
  if (state === 'alive' || state === 'suspect' || address.length > 0) requireAddress(address);
  checkMember(node);
  return node;
}

function checkPing(m: PingMessage | IndirectPingMessage): void {
  requireInteger('seq', m.seq, MAX_UINT32);
  requireInteger('source port', m.sourcePort, MAX_PORT);
  if (m.sourceAddress.length > 0) requireAddress(m.sourceAddress);
}

function checkMember({ incarnation, port, metadata, versions }: MemberFields): void {
  requireInteger('incarnation', incarnation, MAX_UINT32);
  requireInteger('port', port, MAX_PORT);
  requireWithin('metadata', metadata.length, MAX_METADATA_BYTES);
  // Other lengths crash older Go peers.
  if (versions.length === VERSION_BYTES) return;
  throw malformedError(`a version vector must have 6 bytes, not ${versions.length}`);
}

export function requireName(name: string): string {
  if (name === '') throw malformedError('a name must not be empty');
  return name;
}

function requireAddress({ length }: Uint8Array): void {
  if (length === 4 || length === 16) return;
  throw malformedError(`an address must have 4 or 16 bytes, not ${length}`);
}

export function requireInteger(what: string, value: number, max: number): void {
  if (typeof value === 'number' && value >>> 0 === value && value <= max) return;
  throw malformedError(`${what} must be an integer from 0 to ${max}`);
}

import { CodecError } from '../../runtime/errors.ts';
import { copyBytes, equalBytes, malformedError, truncatedError } from '../bytes/bytes.ts';
import { networkdb_swim as schema } from '../generated/swim.js';
import type {
  AliveMessage,
  DeadMessage,
  IndirectPingMessage,
  PacketMessage,
  PingMessage,
  SuspectMessage,
  VersionVector,
} from '../messages.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import { decodeGuarded, encodeTyped, readerOf } from '../bytes/protobuf.ts';
import {
  MAX_PORT,
  MAX_UINT32,
  requireAddress,
  requireMetadata,
  requireName,
  requireOptionalAddress,
  requireVersions,
} from '../common/field-checks.ts';
import type { PacketType } from '../common/packet-types.ts';
import { isPacketType, refuseType } from '../common/packet-types.ts';
import { decodeFastAck, decodeFastPing, encodeFastAck, encodeFastPing } from './fast-probes.ts';
import { requireInteger, requireText } from '../bytes/text.ts';

/*
 * Bodies of the SWIM messages on the default wire: a type byte, then protobuf (schema/swim.proto).
 *
 * The decoder enforces what the upper layers rely on: text is valid UTF-8, member names are not empty,
 * an address has 4 or 16 bytes, a port fits 16 bits, a version vector has six bytes and a start id four.
 * Any violation rejects the whole message, so it is never stored or relayed.
 * Unknown fields are skipped. Byte fields of a decoded message are copies.
 */

const START_ID_BYTES = 4;
/** The vector that alive messages omit: protocol 1 to 5, currently 2, and no delegate versions. */
const DEFAULT_VERSIONS = Uint8Array.of(1, 5, 2, 0, 0, 0);

/**
 * Encodes a packet message's type byte and body.
 *
 * @throws CodecError `ERR_CODEC_MALFORMED` for an invalid message, `ERR_CODEC_LIMIT` for too much metadata
 */
export function encodePacketMessage(message: PacketMessage): Uint8Array {
  switch (message.type) {
    case 'ping':
      return (
        encodeFastPing(message) ?? encodeTyped(MESSAGE_TYPE.ping, schema.Ping, pingFields(message))
      );
    case 'indirectPing':
      return encodeTyped(MESSAGE_TYPE.indirectPing, schema.IndirectPing, {
        ...pingFields(message),
        node: requireName(message.node),
        target: requireAddress(message.target),
        port: requireInteger('port', message.port, MAX_PORT),
        wantsNack: message.wantsNack,
      });
    case 'ack':
      return (
        encodeFastAck(message) ??
        encodeTyped(MESSAGE_TYPE.ack, schema.Ack, {
          seq: requireInteger('seq', message.seq, MAX_UINT32),
          payload: message.payload,
        })
      );
    case 'nack':
      return encodeTyped(MESSAGE_TYPE.nack, schema.Nack, {
        seq: requireInteger('seq', message.seq, MAX_UINT32),
      });
    case 'suspect':
      return encodeTyped(MESSAGE_TYPE.suspect, schema.Accusation, accusationFields(message));
    case 'dead':
      return encodeTyped(MESSAGE_TYPE.dead, schema.Accusation, accusationFields(message));
    case 'alive':
      return encodeTyped(MESSAGE_TYPE.alive, schema.Alive, {
        node: requireName(message.node),
        address: requireAddress(message.address),
        ...memberFields(message),
      });
  }
}

/**
 * Decodes a packet message.
 *
 * @param bytes - type byte and body
 * @throws CodecError `ERR_CODEC_UNSUPPORTED` for another type byte, `ERR_CODEC_OTHER_WIRE` for a msgpack
 * body, `ERR_CODEC_TRUNCATED` or `ERR_CODEC_MALFORMED` for invalid input, `ERR_CODEC_LIMIT`
 */
export function decodePacketMessage(bytes: Uint8Array): PacketMessage {
  const type = bytes[0];
  if (type === undefined) throw truncatedError('message');
  const fast = decodeFast(type, bytes);
  if (fast !== null) return fast;
  const body = bytes.subarray(1);
  if (!isPacketType(type)) throw refuseType(type).explain();
  if (isMsgpackBody(body)) {
    throw new CodecError('ERR_CODEC_OTHER_WIRE', 'a message uses the memberlist wire', { type });
  }
  return decodeGuarded(`message of type ${type}`, () => decodeBody(type, body));
}

/**
 * Whether a body is a msgpack map from the memberlist wire. As a protobuf tag, its first byte would mean
 * an invalid wire type or a field number of 16 or above, which our schema never uses.
 */
export function isMsgpackBody(bytes: Uint8Array, at = 0): boolean {
  const first = bytes[at];
  if (first === undefined) return false;
  return (first >= 0x80 && first <= 0x8f) || first === 0xde || first === 0xdf;
}

function decodeFast(type: number, bytes: Uint8Array): PacketMessage | null {
  if (type === MESSAGE_TYPE.ping) return decodeFastPing(bytes, 1);
  return type === MESSAGE_TYPE.ack ? decodeFastAck(bytes, 1) : null;
}

function decodeBody(type: PacketType, body: Uint8Array): PacketMessage {
  const reader = readerOf(body);
  switch (type) {
    case MESSAGE_TYPE.ping:
      return decodePing(body);
    case MESSAGE_TYPE.indirectPing: {
      const m = schema.IndirectPing.decode(reader);
      return {
        type: 'indirectPing',
        seq: m.seq,
        node: requireName(m.node),
        target: copyBytes(requireAddress(m.target)),
        port: requireInteger('port', m.port, MAX_PORT),
        wantsNack: m.wantsNack,
        ...sourceOf(m),
      };
    }
    case MESSAGE_TYPE.ack: {
      const m = schema.Ack.decode(reader);
      return { type: 'ack', seq: m.seq, payload: copyBytes(m.payload) };
    }
    case MESSAGE_TYPE.nack:
      return { type: 'nack', seq: schema.Nack.decode(reader).seq };
    case MESSAGE_TYPE.suspect:
      return { type: 'suspect', ...accusationOf(schema.Accusation.decode(reader)) };
    case MESSAGE_TYPE.dead:
      return { type: 'dead', ...accusationOf(schema.Accusation.decode(reader)) };
    case MESSAGE_TYPE.alive: {
      const m = schema.Alive.decode(reader);
      return {
        type: 'alive',
        node: requireName(m.node),
        address: copyBytes(requireAddress(m.address)),
        ...memberOf(m),
      };
    }
  }
}

/** Decodes a ping's body from a packet or a stream. */
export function decodePing(body: Uint8Array): PingMessage {
  const m = schema.Ping.decode(readerOf(body));
  return { type: 'ping', seq: m.seq, node: m.node, ...sourceOf(m) };
}

/** The fields of a ping as the schema names them. */
export function pingFields(
  message: PingMessage | IndirectPingMessage,
): schema.Ping.$Properties & { seq: number } {
  return {
    seq: requireInteger('seq', message.seq, MAX_UINT32),
    node: requireText('node', message.node),
    sourceAddress: requireOptionalAddress(message.sourceAddress),
    sourcePort: requireInteger('source port', message.sourcePort, MAX_PORT),
    sourceNode: requireText('source node', message.sourceNode),
  };
}

interface SourceFields {
  readonly sourceAddress: Uint8Array;
  readonly sourcePort: number;
  readonly sourceNode: string;
}

function sourceOf(m: SourceFields): SourceFields {
  return {
    sourceAddress: copyBytes(requireOptionalAddress(m.sourceAddress)),
    sourcePort: requireInteger('source port', m.sourcePort, MAX_PORT),
    sourceNode: m.sourceNode,
  };
}

interface AccusationFields {
  readonly incarnation: number;
  readonly node: string;
  readonly from: string;
}

function accusationFields(message: SuspectMessage | DeadMessage): AccusationFields {
  return {
    incarnation: requireInteger('incarnation', message.incarnation, MAX_UINT32),
    node: requireName(message.node),
    from: requireName(message.from),
  };
}

function accusationOf(m: AccusationFields): AccusationFields {
  return { incarnation: m.incarnation, node: requireName(m.node), from: requireName(m.from) };
}

/** Fields shared by alive messages and push/pull records, besides name and address. */
export interface MemberFields {
  readonly incarnation: number;
  readonly port: number;
  readonly metadata: Uint8Array;
  readonly versions: VersionVector;
  readonly startId: Uint8Array;
}

/** Validates the shared fields for encoding and omits the default version vector. */
export function memberFields(
  message: Omit<AliveMessage, 'type' | 'node' | 'address'>,
): MemberFields {
  const isDefault = equalBytes(message.versions, DEFAULT_VERSIONS);
  return {
    incarnation: requireInteger('incarnation', message.incarnation, MAX_UINT32),
    port: requireInteger('port', message.port, MAX_PORT),
    metadata: requireMetadata(message.metadata),
    versions: isDefault ? new Uint8Array(0) : requireVersions(message.versions),
    startId: requireStartId(message.startId),
  };
}

/** Validates and copies the shared fields after decoding. */
export function memberOf(m: MemberFields): MemberFields {
  const versions = m.versions.length === 0 ? DEFAULT_VERSIONS : requireVersions(m.versions);
  return {
    incarnation: m.incarnation,
    port: requireInteger('port', m.port, MAX_PORT),
    metadata: copyBytes(requireMetadata(m.metadata)),
    versions: copyBytes(versions),
    startId: copyBytes(requireStartId(m.startId)),
  };
}

function requireStartId(startId: Uint8Array): Uint8Array {
  if (startId.length === 0 || startId.length === START_ID_BYTES) return startId;
  throw malformedError(`a start id must have ${START_ID_BYTES} bytes, not ${startId.length}`);
}

import { CodecError } from '../../runtime/errors.ts';
import { copyBytes, truncatedError } from '../bytes/bytes.ts';
import type { GoBody } from './message-shapes.ts';
import { decodeBody, encodeBody, GO_SHAPES, isProtobufBody } from './message-shapes.ts';
import type {
  AckMessage,
  AliveMessage,
  IndirectPingMessage,
  MessageSource,
  PacketMessage,
  PingMessage,
  PushPullNode,
} from '../messages.ts';
import { MESSAGE_TYPE, NODE_STATES } from '../messages.ts';
import {
  requireAddress,
  requireAddressIn,
  requireMetadata,
  requireName,
  requireOptionalAddress,
  requireVersions,
} from '../common/field-checks.ts';
import { refuseType } from '../common/packet-types.ts';
import { decodeFast } from './fast-decode.ts';
import { encodeFast } from './fast-encode.ts';

/*
 * Bodies of the SWIM messages on the memberlist wire: a type byte, then a msgpack map as Go writes it
 * (message-shapes.ts). Most messages use a fast path (fast-keys.ts).
 *
 * The decoder validates values as strictly as the default wire and accepts every encoding that Go does.
 * Addresses keep their byte form, because Go compares them byte for byte. Go distinguishes nil from empty
 * bytes; our upper layers do not, so we write empty bytes as nil, as Go does for an unset field. This wire
 * has no start ids. Byte fields of a decoded message are copies.
 */

/**
 * Encodes a packet message's type byte and body. The result is a view; see `slabAlloc`.
 *
 * @throws CodecError `ERR_CODEC_MALFORMED` for an invalid message, `ERR_CODEC_LIMIT` for too much metadata
 */
export function encodeGoPacketMessage(message: PacketMessage): Uint8Array {
  return encodeFast(message) ?? encodeAnyGoPacketMessage(message);
}

/** The general encoder, which handles every message and reports errors. */
export function encodeAnyGoPacketMessage(message: PacketMessage): Uint8Array {
  switch (message.type) {
    case 'ping':
      return encodeGoPing(message);
    case 'indirectPing':
      return encodeBody(MESSAGE_TYPE.indirectPing, GO_SHAPES.indirectPing, {
        Nack: message.wantsNack,
        Port: message.port,
        Target: requireAddress(message.target),
        ...pingBody(message),
        Node: requireName(message.node),
      });
    case 'ack':
      return encodeGoAck(message);
    case 'nack':
      return encodeBody(MESSAGE_TYPE.nack, GO_SHAPES.nack, { SeqNo: message.seq });
    case 'suspect':
    case 'dead':
      return encodeBody(MESSAGE_TYPE[message.type], GO_SHAPES.accusation, {
        From: requireName(message.from),
        Incarnation: message.incarnation,
        Node: requireName(message.node),
      });
    case 'alive':
      return encodeBody(MESSAGE_TYPE.alive, GO_SHAPES.alive, {
        Addr: requireAddress(message.address),
        Node: requireName(message.node),
        ...memberBody(message),
      });
  }
}

/**
 * Decodes a packet message.
 *
 * @param bytes - type byte and body
 * @throws CodecError `ERR_CODEC_UNSUPPORTED` for another type byte, `ERR_CODEC_OTHER_WIRE` for a protobuf
 * body, `ERR_CODEC_TRUNCATED` or `ERR_CODEC_MALFORMED` for invalid input, `ERR_CODEC_LIMIT`
 */
export function decodeGoPacketMessage(bytes: Uint8Array): PacketMessage {
  return decodeFast(bytes) ?? decodeAnyGoPacketMessage(bytes);
}

/** The general decoder, which handles every message and reports errors. */
export function decodeAnyGoPacketMessage(bytes: Uint8Array): PacketMessage {
  const type = bytes[0];
  if (type === undefined) throw truncatedError('message');
  const body = bytes.subarray(1);
  const known = MESSAGE_NAMES.get(type);
  if (known === undefined) throw refuseType(type).explain();
  if (isProtobufBody(body)) {
    throw new CodecError('ERR_CODEC_OTHER_WIRE', 'a message uses the protobuf wire', { type });
  }
  return decodeMessage(known, body);
}

const MESSAGE_NAMES: ReadonlyMap<number, PacketMessage['type']> = new Map([
  [MESSAGE_TYPE.ping, 'ping'],
  [MESSAGE_TYPE.indirectPing, 'indirectPing'],
  [MESSAGE_TYPE.ack, 'ack'],
  [MESSAGE_TYPE.suspect, 'suspect'],
  [MESSAGE_TYPE.alive, 'alive'],
  [MESSAGE_TYPE.dead, 'dead'],
  [MESSAGE_TYPE.nack, 'nack'],
]);

function decodeMessage(type: PacketMessage['type'], body: Uint8Array): PacketMessage {
  switch (type) {
    case 'ping':
      return decodeGoPing(body);
    case 'indirectPing': {
      const m = decodeBody(GO_SHAPES.indirectPing, body);
      return {
        type,
        seq: m.SeqNo,
        node: requireName(m.Node),
        target: copyBytes(requireAddress(m.Target ?? NO_BYTES)),
        port: m.Port,
        wantsNack: m.Nack,
        ...sourceOf(m),
      };
    }
    case 'ack':
      return decodeGoAck(body);
    case 'nack':
      return { type, seq: decodeBody(GO_SHAPES.nack, body).SeqNo };
    case 'suspect':
    case 'dead': {
      const m = decodeBody(GO_SHAPES.accusation, body);
      const { Incarnation: incarnation } = m;
      return { type, incarnation, node: requireName(m.Node), from: requireName(m.From) };
    }
    case 'alive': {
      const m = decodeBody(GO_SHAPES.alive, body);
      const address = copyBytes(requireAddress(m.Addr ?? NO_BYTES));
      return { type, node: requireName(m.Node), address, ...memberOf(m) };
    }
  }
}

/** Encodes a ping for a packet or a stream. */
export function encodeGoPing(message: PingMessage): Uint8Array {
  return encodeBody(MESSAGE_TYPE.ping, GO_SHAPES.ping, pingBody(message));
}

/** Reads the body of a ping. */
export function decodeGoPing(body: Uint8Array): PingMessage {
  const m = decodeBody(GO_SHAPES.ping, body);
  return { type: 'ping', seq: m.SeqNo, node: m.Node, ...sourceOf(m) };
}

/** Encodes an ack for a packet or a stream. */
export function encodeGoAck(message: AckMessage): Uint8Array {
  return encodeBody(MESSAGE_TYPE.ack, GO_SHAPES.ack, {
    Payload: absentIfEmpty(message.payload),
    SeqNo: message.seq,
  });
}

/** Reads the body of an ack. */
export function decodeGoAck(body: Uint8Array): AckMessage {
  const m = decodeBody(GO_SHAPES.ack, body);
  return { type: 'ack', seq: m.SeqNo, payload: copyBytes(m.Payload ?? NO_BYTES) };
}

/** Encodes one push/pull record, without a type byte. */
export function encodeGoNode(node: PushPullNode): Uint8Array {
  return encodeBody(null, GO_SHAPES.pushPullNode, {
    Addr: absentIfEmpty(requireAddressIn(node.state, node.address)),
    Name: requireName(node.name),
    State: NODE_STATES.indexOf(node.state),
    ...memberBody(node),
  });
}

/**
 * Reads one record of a push/pull.
 *
 * @returns the record, or null to skip one with an unknown state
 * @throws CodecError for an invalid record
 */
export function decodeGoNode(record: Uint8Array): PushPullNode | null {
  const m = decodeBody(GO_SHAPES.pushPullNode, record);
  const state = NODE_STATES[m.State];
  if (state === undefined) return null;
  const address = copyBytes(requireAddressIn(state, m.Addr ?? NO_BYTES));
  return { name: requireName(m.Name), address, state, ...memberOf(m) };
}

function pingBody(message: PingMessage | IndirectPingMessage): GoBody<typeof GO_SHAPES.ping> {
  return {
    Node: message.node,
    SeqNo: message.seq,
    SourceAddr: requireOptionalAddress(message.sourceAddress),
    SourceNode: message.sourceNode,
    SourcePort: message.sourcePort,
  };
}

function sourceOf(m: GoBody<typeof GO_SHAPES.ping>): MessageSource {
  return {
    sourceAddress: copyBytes(requireOptionalAddress(m.SourceAddr ?? NO_BYTES)),
    sourcePort: m.SourcePort,
    sourceNode: m.SourceNode,
  };
}

type MemberFields = Pick<AliveMessage, 'incarnation' | 'port' | 'metadata' | 'versions'>;

interface MemberBody {
  readonly Incarnation: number;
  readonly Meta: Uint8Array | null;
  readonly Port: number;
  readonly Vsn: Uint8Array | null;
}

function memberBody(member: MemberFields): MemberBody {
  return {
    Incarnation: member.incarnation,
    Meta: absentIfEmpty(requireMetadata(member.metadata)),
    Port: member.port,
    Vsn: requireVersions(member.versions),
  };
}

function memberOf(m: MemberBody): MemberFields & { readonly startId: Uint8Array } {
  return {
    incarnation: m.Incarnation,
    port: m.Port,
    metadata: copyBytes(requireMetadata(m.Meta ?? NO_BYTES)),
    versions: copyBytes(requireVersions(m.Vsn ?? NO_BYTES)),
    startId: NO_BYTES,
  };
}

function absentIfEmpty(bytes: Uint8Array): Uint8Array | null {
  return bytes.length === 0 ? null : bytes;
}

const NO_BYTES = new Uint8Array(0);

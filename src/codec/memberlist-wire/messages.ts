import { GossipError } from '../../runtime/errors.ts';
import { concatBytes, NO_BYTES } from '../bytes/bytes.ts';
import { isPacketType } from '../common/datagram.ts';
import { isProtobufBody } from '../common/detect-wire.ts';
import { checkMessage, checkNode, MAX_UINT32 } from '../common/field-checks.ts';
import type { MessageFormat, StreamHead } from '../common/stream-messages.ts';
import { malformedError, otherWireError, refuseType, truncatedError } from '../errors.ts';
import {
  MAX_GO_STREAM_BYTES,
  MAX_GO_USER_MESSAGE_BYTES,
  MAX_PUSH_PULL_NODES,
  MAX_STREAM_RECORD_BYTES,
  MAX_USER_STATE_BYTES,
} from '../limits.ts';
import type {
  AckMessage,
  PacketMessage,
  PingMessage,
  PushPullNode,
  StreamMessage,
} from '../messages.ts';
import { MESSAGE_TYPE, NODE_STATES } from '../messages.ts';
import type { GoStruct } from './go-struct.ts';
import { decodeStruct, encodeStruct, goField } from './go-struct.ts';
import { MsgpackScanner } from './msgpack-scanner.ts';
import { MsgpackReader } from './msgpack.ts';

/*
 * SWIM messages on the memberlist wire: a type byte, then Go's structs (go-struct.ts). Stream records have
 * no length prefix. Type 0f is our extension, sent only to members that advertise it.
 *
 * The decoder validates values as strictly as the default wire and accepts every encoding that Go does.
 * Addresses keep their byte form, because Go compares them byte for byte. Go distinguishes nil from empty
 * bytes; our upper layers do not, so we write empty bytes as nil, as Go does for an unset field. This wire
 * has no start ids. Byte fields of a decoded message are copies.
 */

const NODE = goField('Node', 'text');
const SEQ = goField('SeqNo', 'uint32');
const PAYLOAD = goField('Payload', 'bytes');
const PORT = goField('Port', 'uint16');
const INCARNATION = goField('Incarnation', 'uint32');
const VERSIONS = goField('Vsn', 'bytes');
const MEMBER = [goField('Addr', 'bytes'), INCARNATION, goField('Meta', 'bytes')] as const;
const SOURCE = [
  goField('SourceAddr', 'bytes', 'optional'),
  goField('SourceNode', 'text', 'optional'),
  goField('SourcePort', 'uint16', 'optional'),
] as const;

const GO = {
  ping: [NODE, SEQ, ...SOURCE],
  indirectPing: [
    goField('Nack', 'boolean'),
    NODE,
    PORT,
    SEQ,
    ...SOURCE,
    goField('Target', 'bytes'),
  ],
  ack: [PAYLOAD, SEQ],
  nack: [SEQ],
  error: [goField('Error', 'text')],
  accusation: [goField('From', 'text'), INCARNATION, NODE],
  alive: [...MEMBER, NODE, PORT, VERSIONS],
  pushPullHeader: [
    goField('Join', 'boolean'),
    goField('Nodes', 'int'),
    goField('UserStateLen', 'int'),
  ],
  pushPullNode: [...MEMBER, goField('Name', 'text'), PORT, goField('State', 'int'), VERSIONS],
  userHeader: [goField('UserMsgLen', 'int')],
} as const;

/** For the tests that compare each struct with bytes recorded from Go. */
export const GO_STRUCTS: Readonly<Record<string, GoStruct>> = GO;

export const GO_FORMAT: MessageFormat = {
  limits: {
    maxNodes: MAX_PUSH_PULL_NODES,
    maxUserStateBytes: MAX_USER_STATE_BYTES,
    maxUserMessageBytes: MAX_GO_USER_MESSAGE_BYTES,
    maxTotalBytes: MAX_GO_STREAM_BYTES,
  },
  encodePacketMessage: encodeGoPacketMessage,
  decodePacketMessage: decodeGoPacketMessage,
  encodeHead,
  decodeHead,
  encodeNode: encodeGoNode,
  decodeNode,
  recordsOf: (queue) => {
    const scanner = new MsgpackScanner(MAX_STREAM_RECORD_BYTES);
    return () => scanner.take(queue);
  },
};

/** Like `encodePacketMessage` of the default wire. */
export function encodeGoPacketMessage(m: PacketMessage): Uint8Array {
  checkMessage(m);
  switch (m.type) {
    case 'ping':
      return encodeStruct(MESSAGE_TYPE.ping, GO.ping, [
        m.node,
        m.seq,
        orNil(m.sourceAddress),
        m.sourceNode,
        m.sourcePort,
      ]);
    case 'indirectPing': {
      const source = [orNil(m.sourceAddress), m.sourceNode, m.sourcePort] as const;
      const values = [m.wantsNack, m.node, m.port, m.seq, ...source, m.target] as const;
      return encodeStruct(MESSAGE_TYPE.indirectPing, GO.indirectPing, values);
    }
    case 'ack':
      return encodeStruct(MESSAGE_TYPE.ack, GO.ack, [orNil(m.payload), m.seq]);
    case 'nack':
      return encodeStruct(MESSAGE_TYPE.nack, GO.nack, [m.seq]);
    case 'suspect':
      return encodeStruct(MESSAGE_TYPE.suspect, GO.accusation, [m.from, m.incarnation, m.node]);
    case 'dead':
      return encodeStruct(MESSAGE_TYPE.dead, GO.accusation, [m.from, m.incarnation, m.node]);
    case 'alive':
      return encodeStruct(MESSAGE_TYPE.alive, GO.alive, [
        m.address,
        m.incarnation,
        orNil(m.metadata),
        m.node,
        m.port,
        m.versions,
      ]);
  }
}

/** Like `decodePacketMessage` of the default wire. */
export function decodeGoPacketMessage(bytes: Uint8Array): PacketMessage {
  return (bytes[0] === MESSAGE_TYPE.ack ? decodeFastAck(bytes) : null) ?? decodeAny(bytes);
}

/** An ack is so short that the general code would add a third. Returns null unless it has Go's layout. */
function decodeFastAck(bytes: Uint8Array): AckMessage | null {
  const reader = new MsgpackReader(bytes, 2);
  if (bytes[1] !== 0x80 + GO.ack.length || !reader.accept(PAYLOAD.encodedKey)) return null;
  const payload = reader.bytes() ?? NO_BYTES;
  if (!reader.accept(SEQ.encodedKey)) return null;
  return { type: 'ack', seq: reader.unsigned(MAX_UINT32), payload };
}

function decodeAny(bytes: Uint8Array): PacketMessage {
  const type = bytes[0];
  if (type === undefined) throw truncatedError('message');
  if (!isPacketType(type)) throw refuseType(type).explain();
  if (isProtobufBody(bytes, 1)) throw otherWireError('message', 'protobuf', { type });
  const message = readBody(type, bytes);
  checkMessage(message);
  return message;
}

function readBody(type: number, bytes: Uint8Array): PacketMessage {
  switch (type) {
    case MESSAGE_TYPE.ping: {
      const [node, seq, source, sourceNode, sourcePort] = decodeStruct(GO.ping, bytes, 1);
      return { type: 'ping', seq, node, sourceAddress: source ?? NO_BYTES, sourcePort, sourceNode };
    }
    case MESSAGE_TYPE.indirectPing: {
      const values = decodeStruct(GO.indirectPing, bytes, 1);
      const [wantsNack, node, port, seq, source, sourceNode, sourcePort, target] = values;
      const ping = { seq, node, sourceAddress: source ?? NO_BYTES, sourcePort, sourceNode };
      return { type: 'indirectPing', target: target ?? NO_BYTES, port, wantsNack, ...ping };
    }
    case MESSAGE_TYPE.ack: {
      const [payload, seq] = decodeStruct(GO.ack, bytes, 1);
      return { type: 'ack', seq, payload: payload ?? NO_BYTES };
    }
    case MESSAGE_TYPE.nack:
      return { type: 'nack', seq: decodeStruct(GO.nack, bytes, 1)[0] };
    case MESSAGE_TYPE.alive: {
      const [address, incarnation, meta, node, port, versions] = decodeStruct(GO.alive, bytes, 1);
      return {
        type: 'alive',
        incarnation,
        node,
        address: address ?? NO_BYTES,
        port,
        metadata: meta ?? NO_BYTES,
        versions: versions ?? NO_BYTES,
        startId: NO_BYTES,
      };
    }
    default: {
      const [from, incarnation, node] = decodeStruct(GO.accusation, bytes, 1);
      return { type: type === MESSAGE_TYPE.dead ? 'dead' : 'suspect', incarnation, node, from };
    }
  }
}

function encodeHead(m: StreamMessage): Uint8Array {
  const type = MESSAGE_TYPE[m.type];
  switch (m.type) {
    case 'pushPull':
      return encodeStruct(type, GO.pushPullHeader, [m.join, m.nodes.length, m.userState.length]);
    case 'user':
    case 'standing':
      return encodeStruct(type, GO.userHeader, [m.payload.length]);
    case 'ping':
    case 'ack':
      return encodeGoPacketMessage(m);
    case 'error':
      // Go has no reason codes, only human-readable text.
      return encodeStruct(type, GO.error, [m.text === '' ? m.reason : m.text]);
  }
}

function decodeHead(type: StreamMessage['type'], record: Uint8Array): StreamHead {
  if (isProtobufBody(record)) throw otherWireError('stream message', 'protobuf');
  switch (type) {
    case 'pushPull': {
      const [join, nodes, rawBytes] = decodeStruct(GO.pushPullHeader, record);
      return { type, join, nodes, rawBytes };
    }
    case 'user':
    case 'standing':
      return { type, rawBytes: decodeStruct(GO.userHeader, record)[0] };
    case 'ping':
    case 'ack': {
      const bytes = concatBytes([Uint8Array.of(MESSAGE_TYPE[type]), record]);
      return decodeGoPacketMessage(bytes) as PingMessage | AckMessage;
    }
    case 'error':
      return { type, reason: 'unknown', text: decodeStruct(GO.error, record)[0] };
  }
}

/** Encodes one push/pull record. */
export function encodeGoNode(node: PushPullNode): Uint8Array {
  const { address, incarnation, metadata, name, port, versions } = checkNode(node);
  const member = [orNil(address), incarnation, orNil(metadata)] as const;
  const state = NODE_STATES.indexOf(node.state);
  if (state < 0) throw malformedError('a record has an unknown state');
  return encodeStruct(null, GO.pushPullNode, [...member, name, port, state, versions]);
}

/** Skips an invalid record, so that one member with a broken name cannot partition the cluster. */
function decodeNode(record: Uint8Array): PushPullNode | null {
  try {
    const values = decodeStruct(GO.pushPullNode, record);
    const [address, incarnation, meta, name, port, stateNumber, versions] = values;
    const state = NODE_STATES[stateNumber];
    if (state === undefined) return null;
    return checkNode({
      name,
      address: address ?? NO_BYTES,
      port,
      metadata: meta ?? NO_BYTES,
      incarnation,
      state,
      versions: versions ?? NO_BYTES,
      startId: NO_BYTES,
    });
  } catch (error) {
    if (error instanceof GossipError) return null;
    throw error;
  }
}

function orNil(bytes: Uint8Array): Uint8Array | null {
  return bytes.length === 0 ? null : bytes;
}

import { GossipError } from '../../runtime/errors.ts';
import { concatBytes, NO_BYTES } from '../bytes/bytes.ts';
import { isProtobufBody } from '../framing/detect-wire.ts';
import type { MemberFields } from '../field-checks.ts';
import { checkMessage, checkNode } from '../field-checks.ts';
import type { MessageFormat, StreamHead } from '../framing/stream-messages.ts';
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
  IndirectPingMessage,
  MessageSource,
  PacketMessage,
  PingMessage,
  PushPullNode,
  StreamMessage,
} from '../messages.ts';
import { MESSAGE_TYPE, NODE_STATES } from '../messages.ts';
import type { GoStruct } from './go-struct.ts';
import { decodeStruct, KEY } from './go-struct.ts';
import { MsgpackScanner } from './msgpack-scanner.ts';
import type { EncodedKey } from './msgpack.ts';
import { MsgpackWriter } from './msgpack.ts';

/*
 * SWIM messages on the memberlist wire: a type byte, then Go's structs (go-struct.ts). Stream records have
 * no length prefix. Type 0f is our extension, sent only to members that advertise it.
 *
 * The decoder validates values as strictly as the default wire and accepts every encoding that Go does.
 * Addresses keep their byte form, because Go compares them byte for byte. Go distinguishes nil from empty
 * bytes; our upper layers do not, so we write empty bytes as nil, as Go does for an unset field. This wire
 * has no start ids. Byte fields of a decoded message are copies.
 *
 * Counts and states are signed in Go, whose newer codec encodes them differently. Both sides read both forms.
 */

const out = new MsgpackWriter();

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
      begin(MESSAGE_TYPE.ping, 2 + sourceFields(m))
        .key(KEY.Node)
        .text(m.node);
      return writeProbe(m).finish();
    case 'indirectPing':
      begin(MESSAGE_TYPE.indirectPing, 5 + sourceFields(m));
      out.key(KEY.Nack).boolean(m.wantsNack).key(KEY.Node).text(m.node);
      out.key(KEY.Port).integer(m.port);
      return writeProbe(m).key(KEY.Target).raw(m.target).finish();
    case 'ack':
      begin(MESSAGE_TYPE.ack, 2).key(KEY.Payload).raw(orNil(m.payload));
      return out.key(KEY.SeqNo).integer(m.seq).finish();
    case 'nack':
      return begin(MESSAGE_TYPE.nack, 1).key(KEY.SeqNo).integer(m.seq).finish();
    case 'suspect':
    case 'dead':
      begin(MESSAGE_TYPE[m.type], 3).key(KEY.From).text(m.from);
      return out.key(KEY.Incarnation).integer(m.incarnation).key(KEY.Node).text(m.node).finish();
    case 'alive':
      begin(MESSAGE_TYPE.alive, 6);
      return writeMember(m, KEY.Node, m.node).key(KEY.Vsn).raw(m.versions).finish();
  }
}

function begin(type: number, fields: number): MsgpackWriter {
  return out.begin().byte(type).map(fields);
}

/** Go omits each field of the source that is empty. */
function sourceFields({ sourceAddress, sourceNode, sourcePort }: MessageSource): number {
  return Math.sign(sourceAddress.length) + Math.sign(sourceNode.length) + Math.sign(sourcePort);
}

function writeProbe(m: PingMessage | IndirectPingMessage): MsgpackWriter {
  out.key(KEY.SeqNo).integer(m.seq);
  if (m.sourceAddress.length > 0) out.key(KEY.SourceAddr).raw(m.sourceAddress);
  if (m.sourceNode.length > 0) out.key(KEY.SourceNode).text(m.sourceNode);
  return m.sourcePort > 0 ? out.key(KEY.SourcePort).integer(m.sourcePort) : out;
}

function writeMember(m: MemberFields, nameKey: EncodedKey, name: string): MsgpackWriter {
  out.key(KEY.Addr).raw(orNil(m.address)).key(KEY.Incarnation).integer(m.incarnation);
  out.key(KEY.Meta).raw(orNil(m.metadata)).key(nameKey).text(name);
  return out.key(KEY.Port).integer(m.port);
}

/** Like `decodePacketMessage` of the default wire. */
export function decodeGoPacketMessage(bytes: Uint8Array): PacketMessage {
  const type = bytes[0];
  if (type === undefined) throw truncatedError('message');
  const read = READERS[type];
  if (read === undefined) throw refuseType(type).explain();
  if (isProtobufBody(bytes, 1)) throw otherWireError('message', 'protobuf', { type });
  const message = decodeStruct(bytes, 1, read);
  checkMessage(message);
  return message;
}

const READERS: Record<number, (s: GoStruct) => PacketMessage> = {
  [MESSAGE_TYPE.ping]: (s) => ({
    type: 'ping',
    node: s.text(KEY.Node),
    seq: s.integer(KEY.SeqNo),
    sourceAddress: s.bytes(KEY.SourceAddr),
    sourceNode: s.text(KEY.SourceNode),
    sourcePort: s.integer(KEY.SourcePort),
  }),
  [MESSAGE_TYPE.indirectPing]: (s) => ({
    type: 'indirectPing',
    wantsNack: s.boolean(KEY.Nack),
    node: s.text(KEY.Node),
    port: s.integer(KEY.Port),
    seq: s.integer(KEY.SeqNo),
    sourceAddress: s.bytes(KEY.SourceAddr),
    sourceNode: s.text(KEY.SourceNode),
    sourcePort: s.integer(KEY.SourcePort),
    target: s.bytes(KEY.Target),
  }),
  [MESSAGE_TYPE.ack]: (s) => ({
    type: 'ack',
    payload: s.bytes(KEY.Payload),
    seq: s.integer(KEY.SeqNo),
  }),
  [MESSAGE_TYPE.nack]: (s) => ({ type: 'nack', seq: s.integer(KEY.SeqNo) }),
  [MESSAGE_TYPE.suspect]: (s) => readAccusation('suspect', s),
  [MESSAGE_TYPE.dead]: (s) => readAccusation('dead', s),
  [MESSAGE_TYPE.alive]: (s) => ({
    type: 'alive',
    address: s.bytes(KEY.Addr),
    incarnation: s.integer(KEY.Incarnation),
    metadata: s.bytes(KEY.Meta),
    node: s.text(KEY.Node),
    port: s.integer(KEY.Port),
    versions: s.bytes(KEY.Vsn),
    startId: NO_BYTES,
  }),
};

function readAccusation(type: 'suspect' | 'dead', s: GoStruct): PacketMessage {
  const from = s.text(KEY.From);
  return { type, incarnation: s.integer(KEY.Incarnation), node: s.text(KEY.Node), from };
}

function encodeHead(m: StreamMessage): Uint8Array {
  const type = MESSAGE_TYPE[m.type];
  switch (m.type) {
    case 'pushPull':
      begin(type, 3).key(KEY.Join).boolean(m.join).key(KEY.Nodes).integer(m.nodes.length);
      return out.key(KEY.UserStateLen).integer(m.userState.length).finish();
    case 'user':
    case 'standing':
      return begin(type, 1).key(KEY.UserMsgLen).integer(m.payload.length).finish();
    case 'ping':
    case 'ack':
      return encodeGoPacketMessage(m);
    case 'error':
      // Go has no reason codes, only human-readable text.
      begin(type, 1).key(KEY.Error);
      return out.text(m.text === '' ? m.reason : m.text).finish();
  }
}

function decodeHead(type: StreamMessage['type'], record: Uint8Array): StreamHead {
  if (isProtobufBody(record)) throw otherWireError('stream message', 'protobuf');
  switch (type) {
    case 'pushPull':
      return decodeStruct(record, 0, (s) => ({
        type,
        join: s.boolean(KEY.Join),
        nodes: s.integer(KEY.Nodes),
        rawBytes: s.integer(KEY.UserStateLen),
      }));
    case 'user':
    case 'standing':
      return { type, rawBytes: decodeStruct(record, 0, (s) => s.integer(KEY.UserMsgLen)) };
    case 'ping':
    case 'ack': {
      const bytes = concatBytes([Uint8Array.of(MESSAGE_TYPE[type]), record]);
      return decodeGoPacketMessage(bytes) as PingMessage | AckMessage;
    }
    case 'error':
      return { type, reason: 'unknown', text: decodeStruct(record, 0, (s) => s.text(KEY.Error)) };
  }
}

/** Encodes one push/pull record. */
export function encodeGoNode(node: PushPullNode): Uint8Array {
  const state = NODE_STATES.indexOf(checkNode(node).state);
  if (state < 0) throw malformedError('a record has an unknown state');
  out.begin().map(7);
  writeMember(node, KEY.Name, node.name).key(KEY.State).integer(state);
  return out.key(KEY.Vsn).raw(node.versions).finish();
}

/** Skips an invalid record, so that one member with a broken name cannot partition the cluster. */
function decodeNode(record: Uint8Array): PushPullNode | null {
  try {
    const node = decodeStruct(record, 0, (s) => ({
      address: s.bytes(KEY.Addr),
      incarnation: s.integer(KEY.Incarnation),
      metadata: s.bytes(KEY.Meta),
      name: s.text(KEY.Name),
      port: s.integer(KEY.Port),
      state: NODE_STATES[s.integer(KEY.State)],
      versions: s.bytes(KEY.Vsn),
      startId: NO_BYTES,
    }));
    return node.state === undefined ? null : checkNode(node as PushPullNode);
  } catch (error) {
    if (error instanceof GossipError) return null;
    throw error;
  }
}

function orNil(bytes: Uint8Array): Uint8Array | null {
  return bytes.length === 0 ? null : bytes;
}

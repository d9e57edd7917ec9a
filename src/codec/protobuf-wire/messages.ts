import $protobuf from 'protobufjs/minimal.js';

import type { ByteQueue } from '../bytes/byte-queue.ts';
import { ByteWriter, copyBytes, copyRange, equalBytes, NO_BYTES } from '../bytes/bytes.ts';
import { decodeName } from '../bytes/cache.ts';
import { encodeView } from '../bytes/protobuf.ts';
import { isPacketType } from '../common/datagram.ts';
import { isMsgpackBody } from '../common/detect-wire.ts';
import type { MemberFields } from '../common/field-checks.ts';
import { checkMessage, checkNode } from '../common/field-checks.ts';
import type {
  MessageFormat,
  StreamHead,
  StreamReader,
  StreamReaderLimits,
} from '../common/stream-messages.ts';
import { StreamMessageReader, streamPieces } from '../common/stream-messages.ts';
import {
  asCodecError,
  limitError,
  malformedError,
  otherWireError,
  refuseType,
  requireWithin,
  truncatedError,
} from '../errors.ts';
import {
  MAX_PUSH_PULL_NODES,
  MAX_RECORD_BUCKETS,
  MAX_STATE_SUM_BYTES,
  MAX_STREAM_MESSAGE_BYTES,
  MAX_STREAM_RECORD_BYTES,
  MAX_USER_MESSAGE_BYTES,
  MAX_USER_STATE_BYTES,
  RECORD_SUM_BYTES,
} from '../limits.ts';
import type {
  AckMessage,
  IndirectPingMessage,
  PacketMessage,
  PingMessage,
  PushPullNode,
  PushPullSums,
  StreamMessage,
} from '../messages.ts';
import { MESSAGE_TYPE, NODE_STATES, REFUSAL_REASONS } from '../messages.ts';
import { decodeFastAck, decodeFastPing, encodeFastAck, encodeFastPing } from './fast-probes.ts';
import { networkdb_swim as schema } from '../generated/swim.js';

/*
 * SWIM messages on the default wire: a type byte, then protobuf (schema/swim.proto). Protobuf is not
 * self-delimiting, so each record on a stream has a varint length prefix.
 *
 * An invalid field rejects the whole message (field-checks.ts). Unknown fields are skipped.
 */

const START_ID_BYTES = 4;
/** The vector that alive messages omit: protocol 1 to 5, currently 2, and no delegate versions. */
const DEFAULT_VERSIONS = Uint8Array.of(1, 5, 2, 0, 0, 0);
const out = new ByteWriter();

/** The largest messages that our own nodes send. */
export const DEFAULT_STREAM_READER_LIMITS: StreamReaderLimits = Object.freeze({
  maxNodes: MAX_PUSH_PULL_NODES,
  maxUserStateBytes: MAX_USER_STATE_BYTES,
  maxUserMessageBytes: MAX_USER_MESSAGE_BYTES,
  maxTotalBytes: MAX_STREAM_MESSAGE_BYTES,
});

export const PROTOBUF_FORMAT: MessageFormat = {
  limits: DEFAULT_STREAM_READER_LIMITS,
  encodePacketMessage,
  decodePacketMessage,
  encodeHead: (message) => withLength(encodeHead(message), MESSAGE_TYPE[message.type]),
  decodeHead,
  encodeNode,
  decodeNode,
  recordsOf: (queue) => () => takeRecord(queue),
};

/**
 * Encodes a packet message's type byte and body.
 *
 * @throws CodecError `ERR_CODEC_MALFORMED` for an invalid message, `ERR_CODEC_LIMIT` for too much metadata
 */
export function encodePacketMessage(message: PacketMessage): Uint8Array {
  if (message.type === 'ping') return encodeFastPing(message) ?? encodeAny(message);
  if (message.type === 'ack') return encodeFastAck(message) ?? encodeAny(message);
  return encodeAny(message);
}

function encodeAny(message: PacketMessage): Uint8Array {
  checkMessage(message);
  return out.begin().byte(MESSAGE_TYPE[message.type]).put(bodyOf(message)).finish();
}

function bodyOf(m: PacketMessage): Uint8Array {
  switch (m.type) {
    case 'ping':
      return encodeView(schema.Ping, pingOf(m));
    case 'indirectPing':
      return encodeView(schema.IndirectPing, indirectPingOf(m));
    case 'ack':
      return encodeView(schema.Ack, { seq: m.seq, payload: m.payload });
    case 'nack':
      return encodeView(schema.Nack, { seq: m.seq });
    case 'suspect':
    case 'dead': {
      const { incarnation, node, from } = m;
      return encodeView(schema.Accusation, { incarnation, node, from });
    }
    case 'alive':
      return encodeView(schema.Alive, { node: m.node, ...memberFields(m) });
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
  if (type === MESSAGE_TYPE.ping) return decodeFastPing(bytes, 1) ?? decodeMessage(type, bytes, 1);
  if (type === MESSAGE_TYPE.ack) return decodeFastAck(bytes, 1) ?? decodeMessage(type, bytes, 1);
  if (!isPacketType(type)) throw refuseType(type).explain();
  return decodeMessage(type, bytes, 1);
}

function decodeMessage(type: number, bytes: Uint8Array, at: number): PacketMessage {
  if (isMsgpackBody(bytes, at)) throw otherWireError('message', 'memberlist', { type });
  try {
    const message = readBody(type, new CopyingReader(bytes).skip(at));
    checkMessage(message);
    return message;
  } catch (error) {
    throw asCodecError(`message of type ${type}`, error);
  }
}

function readBody(type: number, reader: $protobuf.Reader): PacketMessage {
  switch (type) {
    case MESSAGE_TYPE.ping:
      return pingOf(schema.Ping.decode(reader));
    case MESSAGE_TYPE.indirectPing:
      return indirectPingOf(schema.IndirectPing.decode(reader));
    case MESSAGE_TYPE.ack: {
      const { seq, payload } = schema.Ack.decode(reader);
      return { type: 'ack', seq, payload: orEmpty(payload) };
    }
    case MESSAGE_TYPE.nack:
      return { type: 'nack', seq: schema.Nack.decode(reader).seq };
    case MESSAGE_TYPE.alive: {
      const m = schema.Alive.decode(reader);
      const { incarnation, address, port, metadata, versions, startId } = memberOf(m);
      const { node } = m;
      return { type: 'alive', incarnation, node, address, port, metadata, versions, startId };
    }
    default: {
      const { incarnation, node, from } = schema.Accusation.decode(reader);
      return { type: type === MESSAGE_TYPE.dead ? 'dead' : 'suspect', incarnation, node, from };
    }
  }
}

/**
 * Lazily encodes a stream message in pieces of at most 64 KiB. Payload pieces are views of the payload.
 *
 * @param encodeNode - encodes a length-prefixed push/pull record
 * @throws CodecError `ERR_CODEC_LIMIT` or `ERR_CODEC_MALFORMED` for a message that peers would reject
 */
export function encodeStreamMessage(
  message: StreamMessage,
  encodeNode: MessageFormat['encodeNode'] = PROTOBUF_FORMAT.encodeNode,
): Generator<Uint8Array, void, void> {
  return streamPieces({ ...PROTOBUF_FORMAT, encodeNode }, message);
}

/**
 * A reader for one stream message.
 *
 * @param readNode - reads a record of a push/pull
 */
export function createStreamReader(
  limits: Partial<StreamReaderLimits> = {},
  readNode: MessageFormat['decodeNode'] = decodeNode,
): StreamReader {
  return new StreamMessageReader({ ...PROTOBUF_FORMAT, decodeNode: readNode }, limits);
}

function encodeHead(m: StreamMessage): Uint8Array {
  switch (m.type) {
    case 'pushPull':
      return encodeView(schema.PushPullHeader, {
        nodes: m.nodes.length,
        userStateBytes: m.userState.length,
        join: m.join,
        sums: m.sums === undefined ? null : requireSums(m.sums),
      });
    case 'user':
    case 'standing':
      return encodeView(schema.UserHeader, { payloadBytes: m.payload.length });
    case 'ping':
    case 'ack':
      return encodePacketMessage(m).subarray(1);
    case 'error':
      return encodeView(schema.Refusal, {
        reason: REFUSAL_REASONS.indexOf(m.reason),
        text: m.text,
      });
  }
}

function decodeHead(type: StreamMessage['type'], record: Uint8Array): StreamHead {
  const reader = new CopyingReader(record);
  switch (type) {
    case 'pushPull': {
      const { nodes, userStateBytes: rawBytes, join, sums } = schema.PushPullHeader.decode(reader);
      return { type, nodes, rawBytes, join, ...(sums && { sums: requireSums(sums) }) };
    }
    case 'user':
    case 'standing':
      return { type, rawBytes: schema.UserHeader.decode(reader).payloadBytes };
    case 'ping':
    case 'ack':
      return decodeMessage(MESSAGE_TYPE[type], record, 0) as PingMessage | AckMessage;
    case 'error': {
      if (isMsgpackBody(record))
        throw otherWireError('message', 'memberlist', { type: MESSAGE_TYPE.error });
      const { reason, text } = schema.Refusal.decode(reader);
      return { type, reason: REFUSAL_REASONS[reason] ?? 'unknown', text };
    }
  }
}

function encodeNode(node: PushPullNode): Uint8Array {
  const { name, state } = checkNode(node);
  const fields = { name, state: NODE_STATES.indexOf(state), ...memberFields(node) };
  return withLength(encodeView(schema.PushPullNode, fields));
}

/** Skips a record with an unknown state. */
function decodeNode(record: Uint8Array): PushPullNode | null {
  const m = schema.PushPullNode.decode(new CopyingReader(record));
  const [name, state] = [m.name, NODE_STATES[m.state]];
  if (state === undefined) return null;
  const { incarnation, address, port, metadata, versions, startId } = memberOf(m);
  return checkNode({ name, address, port, metadata, incarnation, state, versions, startId });
}

function withLength(record: Uint8Array, type?: number): Uint8Array {
  out.begin();
  if (type !== undefined) out.byte(type);
  return out.varint(record.length).put(record).finish();
}

function takeRecord(queue: ByteQueue): Uint8Array | null {
  let length = 0;
  let prefix = 0;
  for (;;) {
    if (prefix === queue.length) return null;
    const byte = queue.byteAt(prefix);
    length += (byte & 0x7f) * 2 ** (7 * prefix);
    prefix += 1;
    if (byte < 0x80) break;
    if (prefix === 3) throw limitError('record of a stream', length, MAX_STREAM_RECORD_BYTES);
  }
  requireWithin('record of a stream', length, MAX_STREAM_RECORD_BYTES);
  if (queue.length < prefix + length) return null;
  queue.take(prefix);
  return queue.take(length);
}

/** Copies bytes and interns names, so that a decoded message shares no memory with its packet. */
class CopyingReader extends $protobuf.Reader {
  override raw(start: number, end: number): Uint8Array {
    return copyRange(this.buf, start, end);
  }

  override stringVerify(): string {
    const length = this.size();
    this.skip(length);
    return decodeName(this.buf, this.pos - length, this.pos);
  }
}

/** The generated code returns an empty Node Buffer for an absent field. */
function orEmpty(bytes?: Uint8Array | null): Uint8Array {
  return bytes?.length ? bytes : NO_BYTES;
}

function pingOf(m: Omit<PingMessage, 'type'>): PingMessage {
  const { seq, node, sourceAddress, sourcePort, sourceNode } = m;
  return { type: 'ping', seq, node, sourceAddress: orEmpty(sourceAddress), sourcePort, sourceNode };
}

function indirectPingOf(m: Omit<IndirectPingMessage, 'type'>): IndirectPingMessage {
  const { target, port, wantsNack } = m;
  return { target, port, wantsNack, ...pingOf(m), type: 'indirectPing' };
}

/** Prepares a member's fields for encoding. */
function memberFields(m: MemberFields): MemberFields {
  const { incarnation, address, port, metadata } = m;
  const versions = equalBytes(m.versions, DEFAULT_VERSIONS) ? NO_BYTES : m.versions;
  return { incarnation, address, port, metadata, versions, startId: requireStartId(m.startId) };
}

/** Fills in the fields that a decoded member omits. */
function memberOf(m: MemberFields): MemberFields {
  return {
    incarnation: m.incarnation,
    address: orEmpty(m.address),
    port: m.port,
    metadata: orEmpty(m.metadata),
    versions: m.versions.length === 0 ? copyBytes(DEFAULT_VERSIONS) : m.versions,
    startId: requireStartId(orEmpty(m.startId)),
  };
}

function requireStartId(startId: Uint8Array): Uint8Array {
  if (startId.length === 0 || startId.length === START_ID_BYTES) return startId;
  throw malformedError(`a start id must have ${START_ID_BYTES} bytes, not ${startId.length}`);
}

function requireSums(sums: schema.PushPullSums.$Properties): PushPullSums {
  const records = orEmpty(sums.records);
  const state = orEmpty(sums.state);
  const { length } = records;
  requireWithin('record sums', length, MAX_RECORD_BUCKETS * RECORD_SUM_BYTES);
  requireWithin('state sum', state.length, MAX_STATE_SUM_BYTES);
  if (length % RECORD_SUM_BYTES !== 0 || (length & (length - 1)) !== 0) {
    throw malformedError('the number of record sums is not a power of two');
  }
  return { records, state };
}

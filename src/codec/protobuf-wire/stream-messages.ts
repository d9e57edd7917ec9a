import { CodecError } from '../../runtime/errors.ts';
import { concatBytes, copyBytes, limitError, malformedError } from '../bytes/bytes.ts';
import { networkdb_swim as schema } from '../generated/swim.js';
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
  ErrorMessage,
  PushPullMessage,
  PushPullNode,
  PushPullSums,
  StreamMessage,
} from '../messages.ts';
import { MESSAGE_TYPE, NODE_STATES, REFUSAL_REASONS } from '../messages.ts';
import { encodeRecord, readerOf } from '../bytes/protobuf.ts';
import type { NodeDecoder, NodeEncoder } from '../common/shared-records.ts';
import type { PushPullHeader, StreamReader, StreamReaderLimits } from '../common/stream-reader.ts';
import { BaseStreamReader } from '../common/stream-reader.ts';
import { piecesOf, slicesOf } from '../common/stream-pieces.ts';
import {
  MAX_UINT32,
  requireAddressIn,
  requireName,
  requireWithin,
} from '../common/field-checks.ts';
import {
  decodePing,
  isMsgpackBody,
  memberFields,
  memberOf,
  pingFields,
} from './packet-messages.ts';
import { requireInteger, requireText } from '../bytes/text.ts';

/*
 * Stream messages on the default wire. Protobuf is not self-delimiting, so each record has a varint
 * length prefix:
 *
 *   06 | header {nodes, user state bytes, join, sums} | node record * nodes | user state
 *   08, 0f | header {payload bytes} | payload
 *   00, 02, 0d | one record: ping, ack, refusal
 */

/** The largest messages that our own nodes send. */
export const DEFAULT_STREAM_READER_LIMITS: StreamReaderLimits = Object.freeze({
  maxNodes: MAX_PUSH_PULL_NODES,
  maxUserStateBytes: MAX_USER_STATE_BYTES,
  maxUserMessageBytes: MAX_USER_MESSAGE_BYTES,
  maxTotalBytes: MAX_STREAM_MESSAGE_BYTES,
});

/**
 * Lazily encodes a stream message in pieces of at most 64 KiB. Payload pieces are views of the payload.
 *
 * @param encodeNode - encodes a length-prefixed push/pull record
 * @throws CodecError `ERR_CODEC_LIMIT` or `ERR_CODEC_MALFORMED` for a message that peers would reject
 */
export function* encodeStreamMessage(
  message: StreamMessage,
  encodeNode: NodeEncoder = encodeNodeRecord,
): Generator<Uint8Array, void, void> {
  switch (message.type) {
    case 'pushPull':
      requireWithin('nodes', message.nodes.length, MAX_PUSH_PULL_NODES);
      requireWithin('user state', message.userState.length, MAX_USER_STATE_BYTES);
      yield* piecesOf(pushPullRecords(message, encodeNode));
      yield* slicesOf(message.userState);
      return;
    case 'user':
    case 'standing': {
      const payloadBytes = message.payload.length;
      requireWithin('user message', payloadBytes, MAX_USER_MESSAGE_BYTES);
      const header = encodeRecord(schema.UserHeader, { payloadBytes });
      yield concatBytes([Uint8Array.of(MESSAGE_TYPE[message.type]), header]);
      yield* slicesOf(message.payload);
      return;
    }
    case 'ping':
      yield* single(MESSAGE_TYPE.ping, encodeRecord(schema.Ping, pingFields(message)));
      return;
    case 'ack': {
      const seq = requireInteger('seq', message.seq, MAX_UINT32);
      const record = encodeRecord(schema.Ack, { seq, payload: message.payload });
      yield* single(MESSAGE_TYPE.ack, record);
      return;
    }
    case 'error': {
      const reason = REFUSAL_REASONS.indexOf(message.reason);
      const text = requireText('text', message.text);
      yield* single(MESSAGE_TYPE.error, encodeRecord(schema.Refusal, { reason, text }));
      return;
    }
  }
}

function* single(type: number, record: Uint8Array): Generator<Uint8Array, void, void> {
  requireWithin('record', record.length, MAX_STREAM_RECORD_BYTES);
  yield* slicesOf(concatBytes([Uint8Array.of(type), record]));
}

function* pushPullRecords(
  { join, nodes, userState, sums }: PushPullMessage,
  encodeNode: NodeEncoder,
): Generator<Uint8Array, void, void> {
  yield Uint8Array.of(MESSAGE_TYPE.pushPull);
  yield encodeRecord(schema.PushPullHeader, {
    nodes: nodes.length,
    userStateBytes: userState.length,
    join,
    sums: sums === undefined ? null : requireSums(sums),
  });
  for (const node of nodes) yield encodeNode(node);
}

/** Checks the sizes of sums. @returns a copy */
function requireSums(sums: schema.PushPullSums.$Properties): PushPullSums {
  const records = sums.records ?? NO_BYTES;
  const state = sums.state ?? NO_BYTES;
  const { length } = records;
  requireWithin('record sums', length, MAX_RECORD_BUCKETS * RECORD_SUM_BYTES);
  requireWithin('state sum', state.length, MAX_STATE_SUM_BYTES);
  if (length % RECORD_SUM_BYTES !== 0 || (length & (length - 1)) !== 0) {
    throw malformedError('the number of record sums is not a power of two');
  }
  return { records: copyBytes(records), state: copyBytes(state) };
}

/** Encodes a push/pull record with a length prefix. */
export function encodeNodeRecord(node: PushPullNode): Uint8Array {
  const record = encodeRecord(schema.PushPullNode, {
    name: requireName(node.name),
    address: requireAddressIn(node.state, node.address),
    ...memberFields(node),
    state: NODE_STATES.indexOf(node.state),
  });
  requireWithin('node record', record.length, MAX_STREAM_RECORD_BYTES);
  return record;
}

/**
 * A reader for one stream message.
 *
 * @param readNode - reads a record of a push/pull
 */
export function createStreamReader(
  limits: Partial<StreamReaderLimits> = {},
  readNode: NodeDecoder = decodeNodeRecord,
): StreamReader {
  return new ProtobufStreamReader({ ...DEFAULT_STREAM_READER_LIMITS, ...limits }, readNode);
}

const NO_BYTES = new Uint8Array(0);

class ProtobufStreamReader extends BaseStreamReader {
  readonly #readNode: NodeDecoder;

  constructor(limits: StreamReaderLimits, readNode: NodeDecoder) {
    super(limits);
    this.#readNode = readNode;
  }

  protected takeRecord(): Uint8Array | null {
    const { queue } = this;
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
    if (length > MAX_STREAM_RECORD_BYTES) {
      throw limitError('record of a stream', length, MAX_STREAM_RECORD_BYTES);
    }
    if (queue.length < prefix + length) return null;
    this.count(prefix + length);
    queue.take(prefix);
    return queue.take(length);
  }

  protected decodePushPullHeader(record: Uint8Array): PushPullHeader {
    const { nodes, userStateBytes, join, sums } = schema.PushPullHeader.decode(readerOf(record));
    return { nodes, userStateBytes, join, sums: sums ? requireSums(sums) : undefined };
  }

  protected decodeUserHeader(record: Uint8Array): number {
    return schema.UserHeader.decode(readerOf(record)).payloadBytes;
  }

  protected decodeSingle(type: number, record: Uint8Array): StreamMessage {
    if (isMsgpackBody(record)) {
      throw new CodecError('ERR_CODEC_OTHER_WIRE', 'a message uses the memberlist wire', { type });
    }
    if (type === MESSAGE_TYPE.ping) return decodePing(record);
    if (type === MESSAGE_TYPE.error) return decodeRefusal(record);
    const ack = schema.Ack.decode(readerOf(record));
    return { type: 'ack', seq: ack.seq, payload: copyBytes(ack.payload) };
  }

  protected readNode(record: Uint8Array): void {
    this.addNode(this.#readNode(record));
  }
}

/** Decodes a node record, or returns null to skip one with an unknown state. */
export function decodeNodeRecord(record: Uint8Array): PushPullNode | null {
  const m = schema.PushPullNode.decode(readerOf(record));
  const state = NODE_STATES[m.state];
  if (state === undefined) return null;
  const name = requireName(m.name);
  const address = copyBytes(requireAddressIn(state, m.address));
  return { name, address, ...memberOf(m), state };
}

function decodeRefusal(record: Uint8Array): ErrorMessage {
  const m = schema.Refusal.decode(readerOf(record));
  return { type: 'error', reason: REFUSAL_REASONS[m.reason] ?? 'unknown', text: m.text };
}

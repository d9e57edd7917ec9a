import { CodecError, GossipError } from '../../runtime/errors.ts';
import { decodeBody, encodeBody, GO_SHAPES, isProtobufBody } from './message-shapes.ts';
import {
  MAX_GO_STREAM_BYTES,
  MAX_GO_USER_MESSAGE_BYTES,
  MAX_PUSH_PULL_NODES,
  MAX_STREAM_RECORD_BYTES,
  MAX_USER_STATE_BYTES,
} from '../limits.ts';
import type { PushPullMessage, StreamMessage } from '../messages.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import { MsgpackScanner } from './msgpack-scanner.ts';
import type { NodeDecoder, NodeEncoder } from '../common/shared-records.ts';
import { piecesOf, slicesOf } from '../common/stream-pieces.ts';
import { requireWithin } from '../common/field-checks.ts';
import {
  decodeGoAck,
  decodeGoNode,
  decodeGoPing,
  encodeGoAck,
  encodeGoNode,
  encodeGoPing,
} from './packet-messages.ts';
import type { PushPullHeader, StreamReader, StreamReaderLimits } from '../common/stream-reader.ts';
import { BaseStreamReader } from '../common/stream-reader.ts';

/*
 * Stream messages on the memberlist wire, identical to Go's. Lengths appear only inside the maps:
 *
 *   06 | map {Join, Nodes, UserStateLen} | node map * Nodes | user state
 *   08 | map {UserMsgLen} | payload
 *   00, 02, 0d | one map: ping, ack, error
 *   0f | like 08; our extension, sent only to members that advertise it
 *
 * The reader drops and counts invalid push/pull records but keeps the rest, so that one member with a
 * broken name cannot partition the cluster.
 */

/** The limits that Go nodes use. */
export const GO_STREAM_READER_LIMITS: StreamReaderLimits = Object.freeze({
  maxNodes: MAX_PUSH_PULL_NODES,
  maxUserStateBytes: MAX_USER_STATE_BYTES,
  maxUserMessageBytes: MAX_GO_USER_MESSAGE_BYTES,
  maxTotalBytes: MAX_GO_STREAM_BYTES,
});

/**
 * Lazily encodes a stream message in pieces of at most 64 KiB. Payload pieces are views of the payload.
 *
 * @param encodeNode - writes a record of a push/pull
 * @throws CodecError `ERR_CODEC_LIMIT` or `ERR_CODEC_MALFORMED` for a message that peers would reject
 */
export function* encodeGoStreamMessage(
  message: StreamMessage,
  encodeNode: NodeEncoder = encodeGoNode,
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
      const { length } = message.payload;
      requireWithin('user message', length, MAX_GO_USER_MESSAGE_BYTES);
      yield encodeBody(MESSAGE_TYPE[message.type], GO_SHAPES.userHeader, { UserMsgLen: length });
      yield* slicesOf(message.payload);
      return;
    }
    case 'ping':
      yield* single(encodeGoPing(message));
      return;
    case 'ack':
      yield* single(encodeGoAck(message));
      return;
    case 'error': {
      // Go has no reason codes, only human-readable text.
      const text = message.text === '' ? message.reason : message.text;
      yield* single(encodeBody(MESSAGE_TYPE.error, GO_SHAPES.error, { Error: text }));
      return;
    }
  }
}

function* single(bytes: Uint8Array): Generator<Uint8Array, void, void> {
  requireWithin('record', bytes.length, MAX_STREAM_RECORD_BYTES);
  yield* slicesOf(bytes);
}

function* pushPullRecords(
  { join, nodes, userState }: PushPullMessage,
  encodeNode: NodeEncoder,
): Generator<Uint8Array, void, void> {
  yield encodeBody(MESSAGE_TYPE.pushPull, GO_SHAPES.pushPullHeader, {
    Join: join,
    Nodes: nodes.length,
    UserStateLen: userState.length,
  });
  for (const node of nodes) {
    const record = encodeNode(node);
    requireWithin('node record', record.length, MAX_STREAM_RECORD_BYTES);
    yield record;
  }
}

/**
 * A reader for one stream message of the memberlist wire.
 *
 * @param readNode - reads a record of a push/pull
 */
export function createGoStreamReader(
  limits: Partial<StreamReaderLimits> = {},
  readNode: NodeDecoder = decodeGoNode,
): StreamReader {
  return new MsgpackStreamReader({ ...GO_STREAM_READER_LIMITS, ...limits }, readNode);
}

class MsgpackStreamReader extends BaseStreamReader {
  readonly #decodeNode: NodeDecoder;
  #scanner = new MsgpackScanner(MAX_STREAM_RECORD_BYTES);

  constructor(limits: StreamReaderLimits, decodeNode: NodeDecoder) {
    super(limits);
    this.#decodeNode = decodeNode;
  }

  protected takeRecord(): Uint8Array | null {
    const length = this.#scanner.scan(this.queue);
    if (length === null) return null;
    this.count(length);
    this.#scanner = new MsgpackScanner(MAX_STREAM_RECORD_BYTES);
    return this.queue.take(length);
  }

  protected decodePushPullHeader(record: Uint8Array): PushPullHeader {
    const header = decodeBody(GO_SHAPES.pushPullHeader, requireMsgpack(record));
    return { join: header.Join, nodes: header.Nodes, userStateBytes: header.UserStateLen };
  }

  protected decodeUserHeader(record: Uint8Array): number {
    return decodeBody(GO_SHAPES.userHeader, requireMsgpack(record)).UserMsgLen;
  }

  protected decodeSingle(type: number, record: Uint8Array): StreamMessage {
    requireMsgpack(record);
    if (type === MESSAGE_TYPE.ping) return decodeGoPing(record);
    if (type === MESSAGE_TYPE.ack) return decodeGoAck(record);
    return { type: 'error', reason: 'unknown', text: decodeBody(GO_SHAPES.error, record).Error };
  }

  protected readNode(record: Uint8Array): void {
    try {
      this.addNode(this.#decodeNode(record));
    } catch (error) {
      if (!(error instanceof GossipError)) throw error;
      this.addNode(null);
    }
  }
}

function requireMsgpack(record: Uint8Array): Uint8Array {
  if (!isProtobufBody(record)) return record;
  throw new CodecError('ERR_CODEC_OTHER_WIRE', 'a stream message uses the protobuf wire');
}

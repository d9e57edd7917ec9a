import { CodecError } from '../../runtime/errors.ts';
import type { Parser } from '../bytes/byte-queue.ts';
import { ByteQueue } from '../bytes/byte-queue.ts';
import { concatBytes, NO_BYTES, slicesOf } from '../bytes/bytes.ts';
import { GrowingBytes } from '../bytes/growing-bytes.ts';
import type { StreamOpener } from '../envelope.ts';
import { asCodecError, malformedError, requireWithin } from '../errors.ts';
import { MAX_STREAM_PIECE_BYTES, MAX_STREAM_RECORD_BYTES } from '../limits.ts';
import type {
  AckMessage,
  ErrorMessage,
  PacketMessage,
  PingMessage,
  PushPullMessage,
  PushPullNode,
  StreamMessage,
} from '../messages.ts';
import { MESSAGE_TYPE } from '../messages.ts';

/*
 * On both wires a stream message is a type byte and a first record, its head:
 *
 *   06 | head {nodes, user state bytes, join} | node record * nodes | user state
 *   08, 0f | head {payload bytes} | payload
 *   00, 02, 0d | head: a whole ping, ack or refusal
 *
 * The reader accepts chunks of any size, reads each record once and buffers at most one incomplete
 * record. Sizes declared by a peer are checked against the limits and only tell it when to stop.
 * Memory grows with the bytes actually received.
 */

/** Limits on one stream message. */
export interface StreamReaderLimits {
  /** Nodes in a push/pull. */
  readonly maxNodes: number;
  /** Bytes of a push/pull's user state. */
  readonly maxUserStateBytes: number;
  /** Bytes of a user message. */
  readonly maxUserMessageBytes: number;
  /** Total bytes of any message. */
  readonly maxTotalBytes: number;
}

/** Reads one message from the bytes of a stream. */
export interface StreamReader {
  /**
   * Adds input. Bytes after the message are ignored.
   *
   * @throws CodecError for invalid or oversized input; the reader is unusable afterwards
   */
  push(bytes: Uint8Array): void;
  /** The message, once it is complete. */
  readonly message: StreamMessage | null;
  /** Number of unusable push/pull records that were skipped. */
  readonly droppedRecords: number;
}

/**
 * Whether one direction of a stream has been read completely, so that its message can be used.
 *
 * If the envelope marks its end, the stream is incomplete until that mark, so truncation is detected.
 * Otherwise the stream ends with its message.
 */
export function hasStreamEnded(opener: StreamOpener, reader: StreamReader): boolean {
  return opener.isComplete || (!opener.hasEnd && reader.message !== null);
}

/** A decoded head. `rawBytes` is the declared size of the user state or payload. */
export type StreamHead =
  | PingMessage
  | AckMessage
  | ErrorMessage
  | { readonly type: 'user' | 'standing'; readonly rawBytes: number }
  | (Omit<PushPullMessage, 'nodes' | 'userState'> & { nodes: number; rawBytes: number });

/** How a wire encodes messages. Its functions throw for invalid input. */
export interface MessageFormat {
  /** The largest messages that members of this wire send. */
  readonly limits: StreamReaderLimits;
  readonly encodePacketMessage: (message: PacketMessage) => Uint8Array;
  readonly decodePacketMessage: (bytes: Uint8Array) => PacketMessage;
  /** Encodes the type byte and the head. */
  readonly encodeHead: (message: StreamMessage) => Uint8Array;
  readonly decodeHead: (type: StreamMessage['type'], record: Uint8Array) => StreamHead;
  readonly encodeNode: (node: PushPullNode) => Uint8Array;
  /** Returns null to skip the record. */
  readonly decodeNode: (record: Uint8Array) => PushPullNode | null;
  /** Returns a function that takes the next record from the queue, or null until all of it is there. */
  readonly recordsOf: (queue: ByteQueue) => () => Uint8Array | null;
}

type Pieces = Generator<Uint8Array, void, void>;

/** Lazily encodes a message in pieces of at most 64 KiB. Small records share a piece. */
export function* streamPieces(format: MessageFormat, message: StreamMessage): Pieces {
  const { limits, encodeHead, encodeNode } = format;
  const nodes = message.type === 'pushPull' ? message.nodes : [];
  let raw = NO_BYTES;
  if (message.type === 'pushPull') {
    raw = message.userState;
    requireWithin('nodes', nodes.length, limits.maxNodes);
    requireWithin('user state', raw.length, limits.maxUserStateBytes);
  } else if (message.type === 'user' || message.type === 'standing') {
    raw = message.payload;
    requireWithin('user message', raw.length, limits.maxUserMessageBytes);
  }
  const head = encodeHead(message);
  requireWithin('record', head.length - 1, MAX_STREAM_RECORD_BYTES);
  const gathered = [head];
  let size = head.length;
  for (const node of nodes) {
    const record = encodeNode(node);
    requireWithin('node record', record.length, MAX_STREAM_RECORD_BYTES);
    if (size + record.length > MAX_STREAM_PIECE_BYTES) {
      yield* slicesOf(concatBytes(gathered.splice(0)), MAX_STREAM_PIECE_BYTES);
      size = 0;
    }
    gathered.push(record);
    size += record.length;
  }
  yield* slicesOf(concatBytes(gathered), MAX_STREAM_PIECE_BYTES);
  yield* slicesOf(raw, MAX_STREAM_PIECE_BYTES);
}

const STREAM_TYPES = ['pushPull', 'user', 'standing', 'ping', 'ack', 'error'] as const;

/** The {@link StreamReader} of both wires. */
export class StreamMessageReader implements StreamReader {
  message: StreamMessage | null = null;
  droppedRecords = 0;
  readonly #limits: StreamReaderLimits;
  #parser: Parser<StreamMessage> | null;
  #totalBytes = 0;

  constructor(format: MessageFormat, limits: Partial<StreamReaderLimits> = {}) {
    this.#limits = { ...format.limits, ...limits };
    this.#parser = this.#read(format, new ByteQueue());
    this.#parser.next();
  }

  push(bytes: Uint8Array): void {
    try {
      const step = this.#parser?.next(bytes);
      if (step?.done !== true) return;
      this.message = step.value;
      this.#parser = null;
    } catch (error) {
      this.#parser = null;
      throw asCodecError('stream message', error);
    }
  }

  *#read(format: MessageFormat, queue: ByteQueue): Parser<StreamMessage> {
    const { maxNodes, maxUserStateBytes, maxUserMessageBytes } = this.#limits;
    const type = streamTypeOf((yield* queue.read(1))[0] as number);
    this.#count(1);
    const takeRecord = format.recordsOf(queue);
    const nextRecord = (): Uint8Array | null => {
      const before = queue.length;
      const taken = takeRecord();
      this.#count(before - queue.length);
      return taken;
    };
    let record: Uint8Array | null;
    while ((record = nextRecord()) === null) queue.push(yield);
    const head = format.decodeHead(type, record);
    if (!('rawBytes' in head)) return head;
    if (head.type !== 'pushPull') {
      checkDeclared('user message', head.rawBytes, maxUserMessageBytes);
      return { type: head.type, payload: yield* this.#readRaw(queue, head.rawBytes) };
    }
    checkDeclared('nodes of a push/pull', head.nodes, maxNodes);
    checkDeclared('user state', head.rawBytes, maxUserStateBytes);
    const nodes: PushPullNode[] = [];
    for (let left = head.nodes; left > 0; left -= 1) {
      while ((record = nextRecord()) === null) queue.push(yield);
      const node = format.decodeNode(record);
      if (node === null) this.droppedRecords += 1;
      else nodes.push(node);
    }
    const userState = yield* this.#readRaw(queue, head.rawBytes);
    const { hasSilentReplica, join, keys, sums } = head;
    return {
      type: 'pushPull',
      join,
      nodes,
      userState,
      ...(sums && { sums }),
      ...(hasSilentReplica && { hasSilentReplica }),
      ...(keys && { keys }),
    };
  }

  /** Raw bytes can be megabytes, so new input bypasses the queue. */
  *#readRaw(queue: ByteQueue, length: number): Parser<Uint8Array> {
    const raw = new GrowingBytes(length);
    this.#count(raw.take(queue.take()));
    while (!raw.isWhole) this.#count(raw.take(yield));
    return raw.bytes;
  }

  #count(bytes: number): void {
    this.#totalBytes += bytes;
    requireWithin('stream message', this.#totalBytes, this.#limits.maxTotalBytes);
  }
}

function streamTypeOf(type: number): StreamMessage['type'] {
  const name = STREAM_TYPES.find((each) => MESSAGE_TYPE[each] === type);
  if (name !== undefined) return name;
  throw new CodecError('ERR_CODEC_UNSUPPORTED', `unknown stream message type ${type}`, { type });
}

/** Validates a count declared by a peer. Go's types allow negative values. */
function checkDeclared(what: string, value: number, limit: number): void {
  if (value < 0) throw malformedError(`${what}: the declared size is negative`);
  requireWithin(what, value, limit);
}

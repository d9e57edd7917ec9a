import { CodecError } from '../../runtime/errors.ts';
import { ByteQueue, malformedError } from '../bytes/bytes.ts';
import { GrowingBytes } from '../bytes/growing-bytes.ts';
import { asCodecError } from '../bytes/protobuf.ts';
import type { StreamOpener } from '../envelope.ts';
import type { PushPullNode, PushPullSums, StreamMessage } from '../messages.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import { requireWithin } from './field-checks.ts';

/*
 * On both wires a stream message is a type byte, one or more records, and possibly raw bytes:
 *
 *   type -> pushPullHeader -> node* -> raw -> done
 *        -> userHeader -> raw -> done
 *        -> single -> done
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

/** The first record of a push/pull. */
export interface PushPullHeader {
  readonly join: boolean;
  readonly nodes: number;
  readonly userStateBytes: number;
  readonly sums?: PushPullSums | undefined;
}

/** The part of the message that the reader expects next. */
type Step = 'type' | 'single' | 'pushPullHeader' | 'node' | 'userHeader' | 'raw' | 'done';

/** The state machine of a {@link StreamReader}. Each wire adds its own record format. */
export abstract class BaseStreamReader implements StreamReader {
  message: StreamMessage | null = null;
  droppedRecords = 0;
  protected readonly queue: ByteQueue = new ByteQueue();
  readonly #nodes: PushPullNode[] = [];
  #nodesLeft = 0;
  readonly #limits: StreamReaderLimits;
  #step: Step = 'type';
  #type = 0;
  #totalBytes = 0;
  #join = false;
  #sums: PushPullSums | undefined;
  #raw = new GrowingBytes(0);

  constructor(limits: StreamReaderLimits) {
    this.#limits = limits;
  }

  push(bytes: Uint8Array): void {
    if (this.#step === 'done') return;
    try {
      this.#consume(bytes);
    } catch (error) {
      this.#finish(null);
      throw asCodecError('stream message', error);
    }
  }

  /** Removes the next record from the queue and counts it. Returns null until all of it has arrived. */
  protected abstract takeRecord(): Uint8Array | null;
  protected abstract decodePushPullHeader(record: Uint8Array): PushPullHeader;
  /** Returns the declared size of the payload. */
  protected abstract decodeUserHeader(record: Uint8Array): number;
  /** Decodes a ping, an ack or a refusal. */
  protected abstract decodeSingle(type: number, record: Uint8Array): StreamMessage;
  /** Decodes a push/pull record and passes it to {@link addNode}. */
  protected abstract readNode(record: Uint8Array): void;

  #consume(bytes: Uint8Array): void {
    // Raw bytes after the records bypass the queue.
    if (this.#step === 'raw') return this.#takeRaw(bytes);
    this.queue.push(bytes);
    while (this.#advance());
  }

  /** @param node - null for a record that is skipped */
  protected addNode(node: PushPullNode | null): void {
    if (node === null) this.droppedRecords += 1;
    else this.#nodes.push(node);
    this.#nodesLeft -= 1;
    if (this.#nodesLeft === 0) this.#step = 'raw';
  }

  protected count(bytes: number): void {
    this.#totalBytes += bytes;
    requireWithin('stream message', this.#totalBytes, this.#limits.maxTotalBytes);
  }

  /** Reads the next part. Returns false if it needs more input or the message is complete. */
  #advance(): boolean {
    const { queue } = this;
    if (this.#step === 'raw') this.#takeRaw(queue.take(queue.length));
    if (queue.length === 0) return false;
    const record = this.#step === 'type' ? queue.take(1) : this.takeRecord();
    if (record === null) return false;
    if (this.#step === 'node') this.readNode(record);
    else if (this.#step === 'type') this.#begin(record[0] as number);
    else if (this.#step === 'single') this.#finish(this.decodeSingle(this.#type, record));
    else this.#readHeader(record);
    return true;
  }

  #begin(type: number): void {
    this.#type = type;
    this.count(1);
    switch (type) {
      case MESSAGE_TYPE.pushPull:
        this.#step = 'pushPullHeader';
        return;
      case MESSAGE_TYPE.user:
      case MESSAGE_TYPE.standing:
        this.#step = 'userHeader';
        return;
      case MESSAGE_TYPE.ping:
      case MESSAGE_TYPE.ack:
      case MESSAGE_TYPE.error:
        this.#step = 'single';
        return;
    }
    throw new CodecError('ERR_CODEC_UNSUPPORTED', `no stream message has type ${type}`, { type });
  }

  #readHeader(record: Uint8Array): void {
    const { maxNodes, maxUserStateBytes, maxUserMessageBytes } = this.#limits;
    if (this.#step === 'userHeader') {
      const payloadBytes = this.decodeUserHeader(record);
      this.#raw = new GrowingBytes(declared('user message', payloadBytes, maxUserMessageBytes));
    } else {
      const { join, nodes, userStateBytes, sums } = this.decodePushPullHeader(record);
      this.#join = join;
      this.#sums = sums;
      this.#nodesLeft = declared('nodes of a push/pull', nodes, maxNodes);
      this.#raw = new GrowingBytes(declared('user state', userStateBytes, maxUserStateBytes));
    }
    this.#step = this.#nodesLeft > 0 ? 'node' : 'raw';
  }

  #takeRaw(bytes: Uint8Array): void {
    this.count(this.#raw.take(bytes));
    if (!this.#raw.isWhole) return;
    const raw = this.#raw.bytes;
    if (this.#type === MESSAGE_TYPE.pushPull) {
      const sums = this.#sums === undefined ? {} : { sums: this.#sums };
      this.#finish({
        type: 'pushPull',
        join: this.#join,
        nodes: this.#nodes,
        userState: raw,
        ...sums,
      });
    } else {
      this.#finish({ type: this.#type === MESSAGE_TYPE.user ? 'user' : 'standing', payload: raw });
    }
  }

  #finish(message: StreamMessage | null): void {
    this.message = message;
    this.#step = 'done';
    this.queue.clear();
  }
}

/** Validates a count declared by a peer. Go's types allow negative values. */
function declared(what: string, value: number, limit: number): number {
  if (value < 0) throw malformedError(`${what}: the declared size is negative`);
  requireWithin(what, value, limit);
  return value;
}

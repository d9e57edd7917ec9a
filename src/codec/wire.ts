import { CodecError } from '../runtime/errors.ts';
import { AES_KEY_LENGTHS } from './memberlist-wire/aes-gcm.ts';
import { inflateMessage } from './memberlist-wire/compressed-message.ts';
import type { PacketEnvelope, StreamEnvelope, StreamEnvelopeOptions } from './envelope.ts';
import { GoPacketCodec } from './memberlist-wire/packet.ts';
import { GoStreamCodec } from './memberlist-wire/stream.ts';
import {
  MAX_GO_STREAM_BYTES,
  MAX_GO_USER_MESSAGE_BYTES,
  MAX_STREAM_MESSAGE_BYTES,
  MAX_USER_MESSAGE_BYTES,
} from './limits.ts';
import type { PacketMessage, PushPullNode, StreamMessage } from './messages.ts';
import { createGoStreamReader, encodeGoStreamMessage } from './memberlist-wire/stream-messages.ts';
import { PacketCodec } from './protobuf-wire/packet.ts';
import { SECRETBOX_KEY_LENGTHS } from './protobuf-wire/secretbox.ts';
import { StreamCodec } from './protobuf-wire/stream.ts';
import {
  cachedMessageDecoder,
  cachedMessageEncoder,
  cachedNodeDecoder,
  cachedNodeEncoder,
} from './common/shared-records.ts';
import {
  decodeGoNode,
  decodeGoPacketMessage,
  encodeGoNode,
  encodeGoPacketMessage,
} from './memberlist-wire/packet-messages.ts';
import { decodePacketMessage, encodePacketMessage } from './protobuf-wire/packet-messages.ts';
import type { StreamReader, StreamReaderLimits } from './common/stream-reader.ts';
import {
  createStreamReader,
  decodeNodeRecord,
  encodeNodeRecord,
  encodeStreamMessage,
} from './protobuf-wire/stream-messages.ts';

/** The supported wire formats. A cluster uses the same one for its whole life. */
export const WIRE_NAMES = ['protobuf', 'memberlist'] as const;
/** The name of a wire. */
export type WireName = (typeof WIRE_NAMES)[number];

/**
 * Hides the differences between wires, so that one state machine serves them all.
 *
 * Member claims and push/pull records are shared (`shared-records.ts`), so callers must not modify
 * decoded values or encoded bytes.
 */
export interface Wire {
  readonly name: WireName;
  /** Encodes a message as a type byte and body. */
  encodePacketMessage(message: PacketMessage): Uint8Array;
  /** Decodes a type byte and body. @throws CodecError */
  decodePacketMessage(bytes: Uint8Array): PacketMessage;
  /**
   * Decompresses a message of type `compress`, which may contain any other message.
   *
   * @param maxBytes - maximum size of the result
   * @throws CodecError for invalid input, or if the wire has no compressed messages
   */
  inflateMessage(bytes: Uint8Array, maxBytes: number): Uint8Array;
  /** Encodes a message as stream plaintext, in pieces of at most 64 KiB. */
  encodeStreamMessage(message: StreamMessage): Iterable<Uint8Array>;
  /** Returns the given list. It exists for programs of the first release, which cached lists. */
  sharedNodes(nodes: readonly PushPullNode[]): readonly PushPullNode[];
  /** Reads one message from the plaintext of a stream. */
  createStreamReader(limits?: Partial<StreamReaderLimits>): StreamReader;
  /** Wraps messages in datagrams. */
  readonly packets: PacketEnvelope;
  /** Wraps plaintext in streams. */
  readonly streams: StreamEnvelope;
}

/** Returns the key sizes in bytes that a wire's cipher accepts. */
export function wireKeyLengths(name: WireName): readonly number[] {
  switch (requireWire(name)) {
    case 'protobuf':
      return SECRETBOX_KEY_LENGTHS;
    case 'memberlist':
      return AES_KEY_LENGTHS;
  }
}

/** Size limits of a wire's streams. */
export interface WireStreamLimits {
  /** Bytes of one user message. */
  readonly maxUserMessageBytes: number;
  /** Total bytes of one message of any kind. */
  readonly maxMessageBytes: number;
}

/** The largest messages that a wire's streams carry. */
export function wireStreamLimits(name: WireName): WireStreamLimits {
  switch (requireWire(name)) {
    case 'protobuf':
      return {
        maxUserMessageBytes: MAX_USER_MESSAGE_BYTES,
        maxMessageBytes: MAX_STREAM_MESSAGE_BYTES,
      };
    case 'memberlist':
      return {
        maxUserMessageBytes: MAX_GO_USER_MESSAGE_BYTES,
        maxMessageBytes: MAX_GO_STREAM_BYTES,
      };
  }
}

/**
 * Creates the codec for a wire.
 *
 * @throws CodecError `ERR_CODEC_UNSUPPORTED` for an unknown wire, `ERR_CODEC_LIMIT` for too long a label
 */
export function createWire(name: WireName, options: StreamEnvelopeOptions): Wire {
  switch (requireWire(name)) {
    case 'protobuf':
      return {
        name,
        ...PROTOBUF_MESSAGES,
        sharedNodes: (nodes) => nodes,
        inflateMessage: refuseCompressed,
        packets: new PacketCodec(options),
        streams: new StreamCodec(options),
      };
    case 'memberlist':
      return {
        name,
        ...GO_MESSAGES,
        sharedNodes: (nodes) => nodes,
        inflateMessage,
        packets: new GoPacketCodec(options),
        streams: new GoStreamCodec(options),
      };
  }
}

type MessageCodec = Pick<
  Wire,
  'encodePacketMessage' | 'decodePacketMessage' | 'encodeStreamMessage' | 'createStreamReader'
>;

/** Each wire's message codec is shared by the whole process. */
const PROTOBUF_MESSAGES: MessageCodec = ((): MessageCodec => {
  const encodeNode = cachedNodeEncoder(encodeNodeRecord);
  const decodeNode = cachedNodeDecoder(decodeNodeRecord);
  return {
    encodePacketMessage: cachedMessageEncoder(encodePacketMessage),
    decodePacketMessage: cachedMessageDecoder(decodePacketMessage),
    encodeStreamMessage: (message) => encodeStreamMessage(message, encodeNode),
    createStreamReader: (limits) => createStreamReader(limits, decodeNode),
  };
})();

const GO_MESSAGES: MessageCodec = ((): MessageCodec => {
  const encodeNode = cachedNodeEncoder(encodeGoNode);
  const decodeNode = cachedNodeDecoder(decodeGoNode);
  return {
    encodePacketMessage: cachedMessageEncoder(encodeGoPacketMessage),
    decodePacketMessage: cachedMessageDecoder(decodeGoPacketMessage),
    encodeStreamMessage: (message) => encodeGoStreamMessage(message, encodeNode),
    createStreamReader: (limits) => createGoStreamReader(limits, decodeNode),
  };
})();

function refuseCompressed(): never {
  throw new CodecError('ERR_CODEC_OTHER_WIRE', 'a compressed packet uses the memberlist wire');
}

function requireWire(name: WireName): WireName {
  if (WIRE_NAMES.includes(name)) return name;
  throw new CodecError('ERR_CODEC_UNSUPPORTED', `there is no wire called ${name as string}`);
}

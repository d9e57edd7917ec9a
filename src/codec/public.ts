export { AES_KEY_LENGTHS } from './memberlist-wire/aes-gcm.ts';
export { addChecksum, CHECKSUM_HEADER_BYTES, crc32, removeChecksum } from './common/headers.ts';
export type { SplitCompound } from './common/compound.ts';
export {
  COMPOUND_HEADER_BYTES,
  COMPOUND_PART_BYTES,
  encodeCompound,
  splitCompound,
} from './common/compound.ts';
export { compressLzw, decompressLzw } from './common/lzw.ts';
export type {
  AcceptedStream,
  EnvelopeOptions,
  InitiatedStream,
  OpenedPacket,
  PacketEnvelope,
  PacketOptions,
  StreamEnvelope,
  StreamEnvelopeOptions,
  StreamOpener,
  StreamSealer,
} from './envelope.ts';
export type { GossipMessage, GossipType } from './tables/envelope.ts';
export {
  compoundMessageBytes,
  compoundPartBytes,
  compoundParts,
  decodeGossip,
  encodeCompoundMessage,
  GOSSIP_TYPE,
  wrapGossip,
} from './tables/envelope.ts';
export type { KeyInfo, RingKey } from './keys/keyring.ts';
export { keyFingerprint, Keyring } from './keys/keyring.ts';
export type { SplitLabel } from './common/headers.ts';
export { labelHeader, requireLabel, splitLabel } from './common/headers.ts';
export * from './limits.ts';
export * from './messages.ts';
export type {
  AttachmentEntry,
  BulkSync,
  NetworkEvent,
  NetworkPushPull,
  NodeEvent,
} from './tables/messages.ts';
export {
  decodeBulkSync,
  decodeNetworkEvent,
  decodeNetworkPushPull,
  decodeNodeEvent,
  encodeAttachments,
  encodeBulkSync,
  encodeNetworkEvent,
  encodeNetworkPushPull,
  encodeNodeEvent,
  joinNetworkPushPull,
  networkPushPullEntries,
} from './tables/messages.ts';
export { PacketCodec } from './protobuf-wire/packet.ts';
export type { EntropySource } from './protobuf-wire/secretbox.ts';
export { SECRETBOX_KEY_LENGTHS } from './protobuf-wire/secretbox.ts';
/** @internal */
export { StreamCodec } from './protobuf-wire/stream.ts';
export { hasStreamEnded } from './common/stream-reader.ts';
export { decodePacketMessage, encodePacketMessage } from './protobuf-wire/packet-messages.ts';
export type { StreamReader, StreamReaderLimits } from './common/stream-reader.ts';
export {
  createStreamReader,
  DEFAULT_STREAM_READER_LIMITS,
  encodeStreamMessage,
} from './protobuf-wire/stream-messages.ts';
export type { TableEvent } from './tables/table-event.ts';
export { encodeTableEvent } from './tables/table-event.ts';
export { decodeTableEvent } from './tables/table-event-reader.ts';
export type { Wire, WireName, WireStreamLimits } from './wire.ts';
export { createWire, WIRE_NAMES, wireKeyLengths, wireStreamLimits } from './wire.ts';
export type { WireTime } from './bytes/wire-time.ts';
export type { ErrorCode } from '../runtime/errors.ts';
export { CodecError, CryptoError, GossipError } from '../runtime/errors.ts';

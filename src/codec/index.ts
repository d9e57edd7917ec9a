/*
 * The codec's entry point for the rest of src/: the public API plus internal exports.
 */

export * from './public.ts';

export { readKey } from './keys/key-input.ts';
export { isKeyMessage, isPacketType } from './common/datagram.ts';
export { KEY_BODY_BYTES, KeyMessageCodec } from './keys/key-message.ts';
export { ringKeyOf } from './keys/keyring.ts';
export {
  bytesOf,
  compareKept,
  concatBytes,
  equalBytes,
  keepBytes,
  MAX_TEXT_BYTES,
  NO_BYTES,
  toHex,
} from './bytes/bytes.ts';
export { dateNonce, dateOfNonce, isNonceTime, nonceId } from './protobuf-wire/secretbox.ts';
export { Refusal, refuseType } from './errors.ts';
export type { BatchMessages, ChannelBatch, MessageReader } from './channels/batch.ts';
export {
  BatchWriter,
  decodeBatch,
  encodeChannelId,
  MAX_BATCH_BYTES,
  pieceBatches,
} from './channels/batch.ts';
export { GrowingBytes } from './bytes/growing-bytes.ts';
export type { ChannelGreeting, ChannelReceipt } from './channels/session.ts';
export {
  decodeChannelGreeting,
  decodeChannelReceipt,
  encodeChannelGreeting,
  encodeChannelReceipt,
  PROCESS_ID_BYTES,
} from './channels/session.ts';
export {
  MAX_RECORD_BYTES,
  RecordOpener,
  RecordSealer,
  STANDING_SECRET_BYTES,
  standingKeys,
} from './channels/record-cipher.ts';
export { sharedBytes } from './bytes/cache.ts';
export type { ComparedRange, ComparedSpace, Comparison } from './tables/comparison.ts';
export { decodeComparison, encodeComparison } from './tables/comparison.ts';
export { BulkSyncWriter } from './tables/bulk-sync-writer.ts';
export { CompoundReader, encodeTableEventMessage, TableEventReader } from './tables/gossip.ts';
export type { KeptBytes } from './bytes/bytes.ts';
export type { BytePlace } from './bytes/kept-pages.ts';
export { fitsPage, lastPage, pageText, putInPage } from './bytes/kept-pages.ts';
export type { KeptTableEvent, ReadTableEvent } from './tables/gossip.ts';

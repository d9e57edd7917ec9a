/*
 * The codec's entry point for the rest of src/: the public API plus internal exports.
 */

export * from './public.ts';

export * from './channels/batch.ts';
export * from './channels/session.ts';
export * from './ciphers/record-cipher.ts';
export * from '../networkdb/store/value-pages.ts';
export * from './tables/comparison.ts';
export * from './bytes/bytes.ts';
export { readKey } from './keys/key-input.ts';
export { isKeyMessage, isPacketType } from './framing/datagram.ts';
export { KEY_BODY_BYTES, KeyMessageCodec } from './keys/key-message.ts';
export { ringKeyOf } from './keys/keyring.ts';
export { dateNonce, dateOfNonce, isNonceTime, nonceId } from './ciphers/secretbox.ts';
export { Refusal, refuseType } from './errors.ts';
export { GrowingBytes } from './bytes/growing-bytes.ts';
export { sharedBytes } from './bytes/cache.ts';
export { BulkSyncWriter } from './tables/bulk-sync-writer.ts';
export { CompoundReader, encodeTableEventMessage, TableEventReader } from './tables/gossip.ts';
export type { KeptTableEvent, ReadTableEvent } from './tables/gossip.ts';

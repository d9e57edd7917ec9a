/*
 * The formats that only members and tools of release 0.2 use.
 */

export * from './channel-batch.ts';
export * from './channel-session.ts';
export { OlderRecordCipher } from './record-cipher.ts';

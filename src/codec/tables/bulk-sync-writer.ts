import { varintBytes, writeVarint } from '../bytes/bytes.ts';
import {
  compoundPartBytes,
  GOSSIP_TYPE,
  gossipHeaderBytes,
  writeGossipHeader,
  writePartHeader,
} from './envelope.ts';
import type { BulkSync } from './messages.ts';
import { bulkSyncFields, bulkSyncTail, PAYLOAD_TAG } from './messages.ts';
import type { KeptTableEvent } from './table-event.ts';
import { encodeTableEventMessage, shortBytes, writeShort } from './table-event.ts';

/*
 * Builds a bulk sync message by encoding entries directly into the outgoing buffer:
 *
 *   room | GossipMessage header, fields, length of the payload | compound header | part, part, part | tail
 *
 * The headers depend on the entries, so they are written last, into space reserved at the front.
 * Invariant: bytes are copied only when the buffer grows (fourfold), and events get no arrays of their own.
 * For a 4 MB chunk, copies would block the event loop for milliseconds and allocation would dominate.
 */

const FIRST_BYTES = 4_096;
const GROWTH = 4;
/** Space for two message headers and the payload length. */
const HEADERS_BYTES = 32;
/** Allowance for part headers, relative to the messages. Typical entries need a fortieth. */
const HEADERS_SHARE = 1 / 16;
const LATEST = Number.MAX_SAFE_INTEGER;

/** The bulk sync fields that are known before its entries are written. */
export type BulkSyncHead = Pick<BulkSync, 'node' | 'networks' | 'ownOnly'>;

/** Builds one bulk sync message in place. */
export class BulkSyncWriter {
  readonly #head: BulkSyncHead;
  readonly #tail: Uint8Array;
  readonly #maxBytes: number;
  /** Where the parts begin. */
  readonly #start: number;
  #bytes: Uint8Array;
  #end: number;

  /**
   * @param contentBytes - estimated content size; allocated up front if `isLikely` is true
   * @throws as `encodeBulkSync`
   */
  constructor(
    head: BulkSyncHead,
    contentBytes: { readonly atMost: number; readonly isLikely: boolean },
  ) {
    const { atMost, isLikely } = contentBytes;
    this.#head = head;
    this.#tail = bulkSyncTail(head);
    this.#start = bulkSyncFields({ ...head, time: LATEST, isRequest: true }).length + HEADERS_BYTES;
    this.#maxBytes = this.#start + Math.ceil(atMost * (1 + HEADERS_SHARE)) + FIRST_BYTES;
    this.#bytes = new Uint8Array(isLikely ? this.#maxBytes : this.#start + FIRST_BYTES);
    this.#end = this.#start;
  }

  /** Adds a message that already has its envelope. @returns its size in bytes */
  add(message: Uint8Array): number {
    this.#makeRoom(compoundPartBytes(message.length));
    const at = writePartHeader(this.#bytes, this.#end, message.length);
    this.#bytes.set(message, at);
    this.#end = at + message.length;
    return message.length;
  }

  /**
   * Adds a table event. @returns the size of its message in bytes
   *
   * @throws as `encodeTableEvent`
   */
  addTableEvent(event: KeptTableEvent): number {
    const innerBytes = shortBytes(event);
    if (innerBytes < 0) return this.add(encodeTableEventMessage(event));
    const messageBytes = gossipHeaderBytes(GOSSIP_TYPE.tableEvent, innerBytes) + innerBytes;
    this.#makeRoom(compoundPartBytes(messageBytes));
    const bytes = this.#bytes;
    const at = writePartHeader(bytes, this.#end, messageBytes);
    this.#end = writeShort(
      bytes,
      writeGossipHeader(bytes, GOSSIP_TYPE.tableEvent, innerBytes, at),
      event,
    );
    return messageBytes;
  }

  /**
   * Returns the message in its envelope. The writer is unusable afterwards.
   *
   * @param time - set on the last chunk; 0 on earlier chunks
   */
  finish({ time, isRequest }: Pick<BulkSync, 'time' | 'isRequest'>): Uint8Array {
    const fields = bulkSyncFields({ ...this.#head, time, isRequest });
    const partsBytes = this.#end - this.#start;
    const payloadBytes = gossipHeaderBytes(GOSSIP_TYPE.compound, partsBytes) + partsBytes;
    const lengthBytes = 1 + varintBytes(payloadBytes);
    const innerBytes = fields.length + lengthBytes + payloadBytes + this.#tail.length;
    const headBytes =
      gossipHeaderBytes(GOSSIP_TYPE.bulkSync, innerBytes) +
      fields.length +
      lengthBytes +
      (payloadBytes - partsBytes);
    const from = this.#start - headBytes;
    this.#makeRoom(this.#tail.length);
    const bytes = this.#bytes;
    let at = writeGossipHeader(bytes, GOSSIP_TYPE.bulkSync, innerBytes, from);
    bytes.set(fields, at);
    at += fields.length;
    bytes[at] = PAYLOAD_TAG;
    at = writeVarint(bytes, at + 1, payloadBytes);
    writeGossipHeader(bytes, GOSSIP_TYPE.compound, partsBytes, at);
    bytes.set(this.#tail, this.#end);
    return bytes.subarray(from, this.#end + this.#tail.length);
  }

  #makeRoom(bytes: number): void {
    const needed = this.#end + bytes;
    if (needed <= this.#bytes.length) return;
    // Keep growing geometrically even if the estimate was too small.
    const grown = Math.min(GROWTH * this.#bytes.length, Math.max(this.#maxBytes, 2 * needed));
    const larger = new Uint8Array(Math.max(grown, needed));
    larger.set(this.#bytes.subarray(0, this.#end));
    this.#bytes = larger;
  }
}

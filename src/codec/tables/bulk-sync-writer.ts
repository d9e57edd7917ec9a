import { ByteWriter } from '../bytes/bytes.ts';
import type { KeptTableEvent } from './gossip.ts';
import {
  compoundMessageBytes,
  compoundPartBytes,
  fieldBytes,
  GOSSIP_TYPE,
  gossipBytes,
  writeGossipHeader,
  writePartHeader,
  writeTableEvent,
} from './gossip.ts';
import type { BulkSync } from './messages.ts';
import { BULK_SYNC_PAYLOAD, bulkSyncFields, bulkSyncTail } from './messages.ts';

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
  readonly #maxBytes: number;
  /** Where the parts begin. */
  readonly #start: number;
  readonly #out: ByteWriter;
  /** Size of the last message that was added. */
  #messageBytes = 0;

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
    this.#start = bulkSyncFields({ ...head, time: LATEST, isRequest: true }).length + HEADERS_BYTES;
    this.#maxBytes = this.#start + Math.ceil(atMost * (1 + HEADERS_SHARE)) + FIRST_BYTES;
    const firstBytes = isLikely ? this.#maxBytes : this.#start + FIRST_BYTES;
    this.#out = new ByteWriter(new Uint8Array(firstBytes));
    this.#out.at = this.#start;
  }

  /** Adds a message that already has its envelope. @returns its size in bytes */
  add(message: Uint8Array): number {
    this.#beginPart(message.length).put(message);
    return message.length;
  }

  /**
   * Adds a table event. @returns the size of its message in bytes
   *
   * @throws as `encodeTableEvent`
   */
  addTableEvent(event: KeptTableEvent): number {
    writeTableEvent(event, this.#beginEvent);
    return this.#messageBytes;
  }

  /**
   * Returns the message in its envelope. The writer is unusable afterwards.
   *
   * @param time - set on the last chunk; 0 on earlier chunks
   */
  finish({ time, isRequest }: Pick<BulkSync, 'time' | 'isRequest'>): Uint8Array {
    const fields = bulkSyncFields({ ...this.#head, time, isRequest });
    const tail = bulkSyncTail(this.#head);
    const partsBytes = this.#out.at - this.#start;
    const payloadBytes = compoundMessageBytes(partsBytes);
    const bodyBytes = fields.length + fieldBytes(payloadBytes) + tail.length;
    const out = this.#reserve(tail.length).put(tail);
    const end = out.at;
    const start = end - gossipBytes(GOSSIP_TYPE.bulkSync, bodyBytes);
    out.at = start;
    writeGossipHeader(out, GOSSIP_TYPE.bulkSync, bodyBytes);
    out.put(fields).numberField(BULK_SYNC_PAYLOAD, payloadBytes);
    return writeGossipHeader(out, GOSSIP_TYPE.compound, partsBytes).bytes.subarray(start, end);
  }

  readonly #beginEvent = (bodyBytes: number): ByteWriter => {
    this.#messageBytes = gossipBytes(GOSSIP_TYPE.tableEvent, bodyBytes);
    return writeGossipHeader(
      this.#beginPart(this.#messageBytes),
      GOSSIP_TYPE.tableEvent,
      bodyBytes,
    );
  };

  #beginPart(messageBytes: number): ByteWriter {
    return writePartHeader(this.#reserve(compoundPartBytes(messageBytes)), messageBytes);
  }

  #reserve(bytes: number): ByteWriter {
    // Keep growing geometrically even if the estimate was too small.
    this.#out.reserve(bytes, Math.max(this.#maxBytes, 2 * this.#out.at));
    return this.#out;
  }
}

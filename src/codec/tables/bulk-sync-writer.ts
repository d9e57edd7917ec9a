import { ByteWriter } from '../bytes/byte-writer.ts';
import { NO_BYTES } from '../bytes/bytes.ts';
import {
  compoundMessageBytes,
  compoundPartBytes,
  fieldBytes,
  GOSSIP_TYPE,
  gossipBytes,
  writeGossipHeader,
  writePartHeader,
} from './envelope.ts';
import type { BulkSync } from './messages.ts';
import {
  encodeBulkSync,
  NUMBER_TAG,
  OWN_ONLY_TAG,
  PAYLOAD_TAG,
  READS_BROTLI_TAG,
  READS_RUNS_TAG,
} from './messages.ts';
import type { KeptTableEvent } from './table-event.ts';
import { writeTableEvent } from './table-event.ts';
import { canFollow, MAX_FIRST_BYTES, writeFollower } from './table-run.ts';

/*
 * Builds a bulk sync message by encoding entries directly into the outgoing buffer:
 *
 *   room | GossipMessage header, fields, length of the payload | compound header | part, part, part | tail
 *
 * The headers depend on the entries, so they are written last, into room reserved at the front.
 * Events get no arrays of their own, and the whole is copied only when the buffer grows (fourfold). For a 4 MB chunk,
 * copies would block the event loop for milliseconds and allocation would dominate.
 *
 * If the receiver reads runs (`table-run.ts`), an event that can follow the one before it begins a run or extends it.
 * So an event that resembles no neighbour costs no more than without runs.
 */

const FIRST_BYTES = 4_096;
/** Room for two message headers and the payload length. */
const HEADERS_BYTES = 32;
/** Allowance for part headers, relative to the messages. Typical entries need a fortieth. */
const HEADERS_SHARE = 1 / 16;
/** A run's length precedes it, so it is collected apart, and ends at this size. */
const RUN_BYTES = 32_768;

/** The bulk sync fields that are known before its entries are written. */
export type BulkSyncHead = Pick<BulkSync, 'node' | 'networks' | 'ownOnly'> & {
  /** Whether the receiver reads runs. */
  readonly hasRuns?: boolean | undefined;
};

/** Builds one bulk sync message in place. */
export class BulkSyncWriter {
  readonly #head: BulkSyncHead;
  readonly #maxBytes: number;
  /** Where the parts begin. */
  readonly #start: number;
  readonly #out: ByteWriter;
  /** Size of the message of the last event that was written whole. */
  #messageBytes = 0;
  /** The open run, if it is not empty. */
  readonly #run: ByteWriter;
  /** The last event, if another may follow it. */
  #last: KeptTableEvent | null = null;
  /** What the last event that was written whole takes besides its key and value. */
  #sharedBytes = 0;

  /**
   * @param contentBytes - estimated content size; allocated up front if `isLikely` is true
   * @param sent - a writer whose message is no longer needed. Reusing its buffer spares the sender full garbage collections
   * @throws as `encodeBulkSync`
   */
  constructor(
    head: BulkSyncHead,
    contentBytes: { readonly atMost: number; readonly isLikely: boolean },
    sent?: BulkSyncWriter,
  ) {
    const { atMost, isLikely } = contentBytes;
    this.#head = head;
    this.#start = this.#fields(Number.MAX_SAFE_INTEGER, true).length + HEADERS_BYTES;
    this.#maxBytes = this.#start + Math.ceil(atMost * (1 + HEADERS_SHARE)) + FIRST_BYTES;
    const firstBytes = isLikely ? this.#maxBytes : this.#start + FIRST_BYTES;
    const used = sent === undefined ? NO_BYTES : sent.#out.bytes;
    this.#out = new ByteWriter(used.length >= firstBytes ? used : new Uint8Array(firstBytes));
    this.#out.at = this.#start;
    this.#run = sent === undefined ? new ByteWriter(NO_BYTES) : sent.#run;
  }

  /** Adds a message that already has its envelope. @returns its size in bytes */
  add(message: Uint8Array): number {
    this.#endRun();
    this.#beginPart(message.length).put(message);
    return message.length;
  }

  /**
   * Adds a table event.
   *
   * @param event - must not change afterwards
   * @returns about the size that it has as a message by itself. A run saves little once it is compressed, so that size
   * stays the measure of a sync's progress
   * @throws as `encodeTableEventMessage`
   */
  addTableEvent(event: KeptTableEvent): number {
    const last = this.#last;
    const ownBytes = event.key.length + event.value.length;
    // A character of the key takes up to three bytes, and the time and serial number may be longer than the last ones.
    const mostBytes = this.#sharedBytes + ownBytes + 2 * event.key.length + 16;
    const follows = last !== null && mostBytes <= MAX_FIRST_BYTES && canFollow(last, event);
    if (!follows || this.#run.at >= RUN_BYTES) this.#endRun();
    if (!follows) {
      writeTableEvent(event, this.#beginEvent);
      this.#sharedBytes = this.#messageBytes - ownBytes;
    } else if (this.#run.at === 0) writeTableEvent(event, this.#beginRun);
    else writeFollower(this.#run, last, event);
    if (this.#head.hasRuns === true) this.#last = event;
    return this.#sharedBytes + ownBytes;
  }

  /**
   * Returns the message in its envelope. The writer is unusable afterwards.
   *
   * @param time - set on the last chunk; 0 on earlier chunks
   */
  finish(
    tail: Pick<BulkSync, 'time' | 'isRequest' | 'numbers' | 'readsBrotli' | 'readsRuns'>,
  ): Uint8Array {
    this.#endRun();
    const { time, isRequest, numbers = [] } = tail;
    const out = this.#out;
    const fields = this.#fields(time, isRequest);
    const partsBytes = out.at - this.#start;
    const payloadBytes = compoundMessageBytes(partsBytes);
    if (this.#head.ownOnly === true) this.#reserve(3).varint(OWN_ONLY_TAG).byte(1);
    for (const number of numbers) this.#reserve(7).varint(NUMBER_TAG).varint(number);
    if (tail.readsBrotli === true) this.#reserve(3).varint(READS_BROTLI_TAG).byte(1);
    if (tail.readsRuns === true) this.#reserve(3).varint(READS_RUNS_TAG).byte(1);
    const tailBytes = out.at - this.#start - partsBytes;
    const bodyBytes = fields.length + fieldBytes(payloadBytes) + tailBytes;
    const end = out.at;
    const start = end - gossipBytes(GOSSIP_TYPE.bulkSync, bodyBytes);
    out.at = start;
    writeGossipHeader(out, GOSSIP_TYPE.bulkSync, bodyBytes);
    out.put(fields).numberField(PAYLOAD_TAG, payloadBytes);
    return writeGossipHeader(out, GOSSIP_TYPE.compound, partsBytes).bytes.subarray(start, end);
  }

  /** Encodes the fields before the payload. */
  #fields(time: BulkSync['time'], isRequest: boolean): Uint8Array {
    return encodeBulkSync({ ...this.#head, time, isRequest, payload: NO_BYTES, ownOnly: false });
  }

  readonly #beginEvent = (bodyBytes: number): ByteWriter => {
    this.#messageBytes = gossipBytes(GOSSIP_TYPE.tableEvent, bodyBytes);
    const out = this.#beginPart(this.#messageBytes);
    return writeGossipHeader(out, GOSSIP_TYPE.tableEvent, bodyBytes);
  };

  readonly #beginRun = (bodyBytes: number): ByteWriter => this.#run.varint(bodyBytes);

  #endRun(): void {
    const { at, bytes } = this.#run;
    if (at === 0) return;
    const out = this.#beginPart(gossipBytes(GOSSIP_TYPE.tableRun, at));
    writeGossipHeader(out, GOSSIP_TYPE.tableRun, at).put(bytes.subarray(0, at));
    this.#run.begin();
  }

  #beginPart(messageBytes: number): ByteWriter {
    return writePartHeader(this.#reserve(compoundPartBytes(messageBytes)), messageBytes);
  }

  #reserve(bytes: number): ByteWriter {
    // Keep growing geometrically even if the estimate was too small.
    this.#out.reserve(bytes, Math.max(this.#maxBytes, 2 * this.#out.at));
    return this.#out;
  }
}

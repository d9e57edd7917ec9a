import { writeVarint } from '../bytes/byte-writer.ts';
import { decodeName } from '../bytes/cache.ts';
import { FieldReader } from '../bytes/field-reader.ts';
import { MAX_RECORD_BYTES } from '../noise/records.ts';
import { asCodecError, malformedError, requireWithin } from '../errors.ts';
import type { LaneId } from './lanes.ts';
import { MAX_LANE_BYTES } from './lanes.ts';

/*
 * The records of a link. Numbers and lengths are varints.
 *
 *   01 | number of the first frame | frame*      frame: lane | size of the item | length | bytes
 *   02 | flags | frames received | paused lane*    status
 *
 * A frame holds a whole item or its next piece. An empty piece withdraws the item that was begun on its lane.
 * Each direction numbers its frames from 0, across connections.
 */

const FRAMES = 1;
const STATUS = 2;
const WANTS_STATUS = 1;
const PAUSES_ALL = 2;
const IS_RECEIVING = 4;
/** The upper five bits of the flags hold the length of a stall, in steps. */
const STALL_SHIFT = 3;
const STALL_STEP_MS = 100;
const MAX_STALL_STEPS = 31;

/** The most that one frame carries of an item. */
export const MAX_LINK_FRAME_BYTES = 66_560;
/** Two varints of at most five bytes. */
const FRAME_HEAD_BYTES = 10;

/** A frame to write. */
export interface OutgoingFrame {
  readonly laneId: LaneId;
  readonly itemBytes: number;
  readonly parts: readonly Uint8Array[];
  /** Total size of the parts. */
  readonly sizeBytes: number;
}

/** A frame that was read. */
export interface IncomingFrame {
  /** The lane's key. */
  readonly lane: string;
  readonly itemBytes: number;
  /** A view of the record. */
  readonly bytes: Uint8Array;
}

/** What a receiver tells the sender. Each status replaces the previous one. */
export interface LinkStatus {
  /** How many frames have been received and handled. */
  readonly arrived: number;
  /** Keys of the lanes on which no further item may start. */
  readonly paused: readonly string[] | 'all';
  /** Whether the other end should answer with its own status now. */
  readonly wantsStatus: boolean;
  /** Whether part of a record has arrived since the previous status. */
  readonly isReceiving: boolean;
  /** The longest recent stall of this end's event loop, or 0. It travels rounded up to 0.1 s, and as 3.1 s at most. */
  readonly stallMs: number;
}

type StatusFlags = Pick<LinkStatus, 'wantsStatus' | 'isReceiving' | 'stallMs'>;

/** A decoded record. */
export type LinkRecord =
  | { readonly kind: 'frames'; readonly first: number; readonly frames: readonly IncomingFrame[] }
  | ({ readonly kind: 'status' } & LinkStatus);

/** Writes one record at a time into a buffer that it reuses. */
export class LinkRecordWriter {
  readonly #bytes = new Uint8Array(MAX_RECORD_BYTES);
  #at = 0;

  /** Starts a record of frames. */
  begin(first: number): void {
    this.#bytes[0] = FRAMES;
    this.#at = writeVarint(this.#bytes, 1, first);
  }

  /** @returns false if the frame does not fit. It always fits an empty record */
  add({ laneId, itemBytes, parts, sizeBytes }: OutgoingFrame): boolean {
    const bytes = this.#bytes;
    if (this.#at + laneId.bytes.length + FRAME_HEAD_BYTES + sizeBytes > bytes.length) return false;
    this.#put(laneId.bytes);
    this.#at = writeVarint(bytes, writeVarint(bytes, this.#at, itemBytes), sizeBytes);
    for (const part of parts) this.#put(part);
    return true;
  }

  /** @returns a view, valid until the next record begins */
  finish(): Uint8Array {
    return this.#bytes.subarray(0, this.#at);
  }

  /** Writes a status. If the paused lanes do not fit, it pauses all lanes. @returns as `finish` */
  status(
    arrived: number,
    paused: Iterable<LaneId>,
    { wantsStatus, isReceiving, stallMs }: StatusFlags,
  ): Uint8Array {
    const bytes = this.#bytes;
    const stallSteps = Math.min(Math.ceil(stallMs / STALL_STEP_MS), MAX_STALL_STEPS);
    const flags =
      (wantsStatus ? WANTS_STATUS : 0) |
      (isReceiving ? IS_RECEIVING : 0) |
      (stallSteps << STALL_SHIFT);
    bytes[0] = STATUS;
    bytes[1] = flags;
    this.#at = writeVarint(bytes, 2, arrived);
    for (const lane of paused) {
      if (this.#at + lane.bytes.length <= bytes.length) this.#put(lane.bytes);
      else bytes[1] = flags | PAUSES_ALL;
    }
    return this.finish();
  }

  #put(part: Uint8Array): void {
    this.#bytes.set(part, this.#at);
    this.#at += part.length;
  }
}

const reader = new FieldReader(new Uint8Array(0));

/** @throws CodecError */
export function decodeLinkRecord(record: Uint8Array): LinkRecord {
  try {
    if (record[0] === FRAMES) return readFrames(record);
    if (record[0] === STATUS) return readStatus(record);
    throw malformedError('unknown kind of record on a link');
  } catch (error) {
    throw asCodecError('link record', error);
  }
}

/** Reads a varint of up to 49 bits. @throws RangeError */
export function readCount(from: FieldReader): number {
  let value = 0;
  for (let scale = 1; scale < 2 ** 49 && from.pos < from.len; scale *= 0x80) {
    const byte = from.buf[from.pos] as number;
    from.pos += 1;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) return value;
  }
  throw new RangeError('a number is cut off or too large');
}

function readFrames(record: Uint8Array): LinkRecord {
  const first = readCount(reader.reset(record, 1));
  const frames: IncomingFrame[] = [];
  while (reader.pos < reader.len) {
    const lane = readLane(record);
    const itemBytes = readCount(reader);
    const bytes = record.subarray(reader.pass(), reader.pos);
    if (bytes.length > itemBytes) throw malformedError('a frame is larger than its item');
    frames.push({ lane, itemBytes, bytes });
  }
  return { kind: 'frames', first, frames };
}

function readStatus(record: Uint8Array): LinkRecord {
  const flags = record[1] ?? 0;
  const arrived = readCount(reader.reset(record, 2));
  const lanes: string[] = [];
  while (reader.pos < reader.len) lanes.push(readLane(record));
  const paused = (flags & PAUSES_ALL) === 0 ? lanes : 'all';
  const wantsStatus = (flags & WANTS_STATUS) !== 0;
  const isReceiving = (flags & IS_RECEIVING) !== 0;
  const stallMs = (flags >> STALL_SHIFT) * STALL_STEP_MS;
  return { kind: 'status', arrived, paused, wantsStatus, isReceiving, stallMs };
}

function readLane(record: Uint8Array): string {
  const start = reader.pass();
  requireWithin('name of a lane', reader.pos - start, MAX_LANE_BYTES);
  return decodeName(record, start, reader.pos);
}

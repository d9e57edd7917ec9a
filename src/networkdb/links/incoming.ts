import type { IncomingFrame, LaneId } from '../../codec/index.ts';
import { GrowingBytes, MAX_HEADERS_FRAME_BYTES, MAX_LINK_FRAME_BYTES } from '../../codec/index.ts';
import { CodecError, StateError } from '../../runtime/index.ts';
import { HEADERS_LANE, HUGE_BYTES, ITEM_COST_BYTES, MAX_UNFINISHED, WINDOW_BYTES } from './lane.ts';

/** The limits and the delivery callback that all links of a node share for receiving. */
export interface Reception {
  /** The size of the largest item that this node accepts. */
  maxItemBytes(): number;
  /** Total size of the items larger than `HUGE_BYTES` that are being reassembled. */
  hugeBytes: number;
  deliver(
    from: string,
    lane: string,
    item: Uint8Array | TooLarge,
    headers: Uint8Array | null,
  ): void;
}

/** What remains of an item that was larger than this node accepts. */
export interface TooLarge {
  /** Its first bytes, which may say what it was. */
  readonly head: Uint8Array;
}

/**
 * An item (a message of a lane, see `lane.ts`) that arrives in pieces. If it is larger than this node accepts, `bytes`
 * is null and its pieces are discarded.
 */
interface Unfinished {
  readonly bytes: GrowingBytes | null;
  readonly head: number[];
  readonly hugeBytes: number;
  readonly headers: Uint8Array | null;
  leftBytes: number;
}

interface Pause {
  readonly lane: LaneId;
  count: number;
  /** The memory cost of the items that began to arrive during the pause. */
  lateBytes: number;
}

/** The receiving half of a link. It skips repeated frames, reassembles items and tracks which lanes are paused. */
export class Incoming {
  /** How many frames have been handled. */
  arrived: number;
  /** The number and the memory cost of the frames that this end has received and not yet acknowledged. */
  unconfirmedCount = 0;
  unconfirmedBytes = 0;
  readonly #from: string;
  readonly #reception: Reception;
  readonly #unfinished = new Map<string, Unfinished>();
  readonly #pauses = new Map<string, Pause>();
  /** Set if the last frame held headers. They belong to the next frame, and to no later one. */
  #headers: Uint8Array | null = null;
  #isDiscarded = false;

  constructor(from: string, reception: Reception, arrived = 0) {
    this.arrived = arrived;
    this.#from = from;
    this.#reception = reception;
  }

  /** Whether pieces of an item have arrived, and its last one has not. */
  get isMidItem(): boolean {
    return this.#unfinished.size > 0;
  }

  /** The kinds of the lanes on which an item is half received. */
  get unfinishedKinds(): ReadonlySet<number> {
    return new Set([...this.#unfinished.keys()].map((key) => key.charCodeAt(0)));
  }

  get hasPausedLanes(): boolean {
    return this.#pauses.size > 0;
  }

  *pausedLanes(): Generator<LaneId, void> {
    for (const { lane } of this.#pauses.values()) yield lane;
  }

  /**
   * Adds or removes one pause on a lane. The lane stays paused as long as it has at least one.
   *
   * @returns whether the lane has just paused or resumed. If so, the sender must be told
   */
  changePause(lane: LaneId, change: 1 | -1): boolean {
    const pause = this.#pauses.get(lane.key) ?? { lane, count: 0, lateBytes: 0 };
    pause.count += change;
    if (pause.count > 0) this.#pauses.set(lane.key, pause);
    else this.#pauses.delete(lane.key);
    return pause.count === (change === 1 ? 1 : 0);
  }

  /**
   * Handles the frames that have arrived together, of which the first has the number `first`.
   *
   * @throws GossipError if the connection must close. The link can resume on a new one
   */
  accept(first: number, frames: readonly IncomingFrame[]): void {
    if (first > this.arrived) throw malformed('frames of a link are missing');
    for (let at = this.arrived - first; at < frames.length && !this.#isDiscarded; at += 1) {
      const frame = frames[at] as IncomingFrame;
      if (this.#pauses.size > 0) this.#checkPause(frame);
      const isWhole = frame.bytes.length === frame.itemBytes;
      const begun = isWhole ? undefined : this.#unfinished.get(frame.lane);
      const headers = begun === undefined ? this.#headers : begun.headers;
      const item = isWhole ? frame.bytes : this.#addPiece(frame);
      this.arrived += 1;
      this.unconfirmedCount += 1;
      this.unconfirmedBytes += frame.bytes.length + ITEM_COST_BYTES;
      this.#headers = null;
      if (item === undefined) continue;
      if (frame.lane === HEADERS_LANE.key) this.#headers = copyHeaders(item);
      else this.#reception.deliver(this.#from, frame.lane, item, headers);
    }
  }

  /** Frees the unfinished items. Nothing is delivered afterwards. */
  discard(): void {
    this.#isDiscarded = true;
    for (const { hugeBytes } of this.#unfinished.values()) this.#reception.hugeBytes -= hugeBytes;
    this.#unfinished.clear();
  }

  /**
   * Throws if the sender ignores a pause. Every acknowledgement lists the paused lanes, so a correct sender can start
   * only about one flow-control window (`WINDOW_BYTES`) of items after the pause begins. The check allows two windows.
   */
  #checkPause({ lane, itemBytes }: IncomingFrame): void {
    const pause = this.#pauses.get(lane);
    if (pause === undefined || this.#unfinished.has(lane)) return;
    if (pause.lateBytes > 2 * WINDOW_BYTES) throw malformed('a member sends without credit');
    pause.lateBytes += itemBytes + (this.#headers?.length ?? 0) + ITEM_COST_BYTES;
  }

  /**
   * Adds a piece to its item. An empty piece means that the sender has withdrawn the item, which is then discarded.
   *
   * @returns the item once it is whole, else undefined
   */
  #addPiece({ lane, itemBytes, bytes }: IncomingFrame): Uint8Array | TooLarge | undefined {
    const item = this.#unfinished.get(lane) ?? this.#begin(lane, itemBytes);
    if (bytes.length > item.leftBytes)
      throw malformed('a piece is larger than the rest of its item');
    if (item.bytes !== null) item.bytes.take(bytes);
    else item.head.push(...bytes.subarray(0, HEAD_BYTES - item.head.length));
    item.leftBytes -= bytes.length;
    if (item.leftBytes > 0 && bytes.length > 0) return undefined;
    this.#unfinished.delete(lane);
    this.#reception.hugeBytes -= item.hugeBytes;
    return item.leftBytes > 0
      ? undefined
      : (item.bytes?.bytes ?? { head: Uint8Array.from(item.head) });
  }

  #begin(lane: string, leftBytes: number): Unfinished {
    if (this.#unfinished.size >= MAX_UNFINISHED) throw malformed('too many unfinished items');
    // The margin is for the header that the lane's user adds to a message of the maximum size.
    const maxBytes = this.#reception.maxItemBytes() + MAX_LINK_FRAME_BYTES;
    const isKept = leftBytes <= maxBytes;
    const hugeBytes = isKept && leftBytes > HUGE_BYTES ? leftBytes : 0;
    if (this.#reception.hugeBytes + hugeBytes > MAX_HUGE_AT_ONCE * maxBytes) {
      throw new StateError('ERR_STREAM_LIMIT', 'too many large messages are arriving at once');
    }
    this.#reception.hugeBytes += hugeBytes;
    const item = {
      bytes: isKept ? new GrowingBytes(leftBytes) : null,
      head: [],
      hugeBytes,
      headers: this.#headers,
      leftBytes,
    };
    this.#unfinished.set(lane, item);
    return item;
  }
}

/** Copies headers, because a view would keep the whole receive buffer alive. @returns null if they are too large */
function copyHeaders(item: Uint8Array | TooLarge): Uint8Array | null {
  return 'head' in item || item.length > MAX_HEADERS_FRAME_BYTES ? null : new Uint8Array(item);
}

function malformed(text: string): CodecError {
  return new CodecError('ERR_CODEC_MALFORMED', text);
}

/**
 * Limits the memory for reassembling items larger than `HUGE_BYTES`. On all links together, they may take this many
 * times the maximum size of an item.
 */
const MAX_HUGE_AT_ONCE = 4;

const HEAD_BYTES = 32;

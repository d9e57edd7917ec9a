import type { LaneId, LaneKind, LinkRecordWriter, LinkStatus } from '../../codec/index.ts';
import { LANE, MAX_LINK_FRAME_BYTES } from '../../codec/index.ts';
import type { Clock } from '../../runtime/index.ts';
import { CodecError, Fifo } from '../../runtime/index.ts';
import type { Item, LaneFilter, LaneSource } from './lane.ts';
import {
  Frame,
  HUGE_BYTES,
  ITEM_COST_BYTES,
  Lane,
  MAX_UNFINISHED,
  QueuedItem,
  PIECE_BYTES,
  WINDOW_BYTES,
} from './lane.ts';
import type { Uplink } from './uplink.ts';
import { OWN_BYTES } from './uplink.ts';

/*
 * The sending half of a link. Its lanes (ordered queues of items, see `lane.ts`) take turns, round-robin, as far as
 * their flow control allows. A turn is one piece of a large item, or as many whole items as would fill a piece:
 *
 *   lanes ─▶ [ frames written to the connection | frames to write ] ─▶ removed when acknowledged
 *
 * While the node's congestion window (`uplink.ts`) is full, a lane may wait long for its turn. So the small items of a
 * lane that has little in flight are exempt from the window, up to `OWN_BYTES` for the whole link.
 *
 * Invariant: a frame keeps its number and stays here until it is acknowledged. A new connection repeats all
 * of them, and the receiver skips those that it has.
 */

/** The lanes and unacknowledged frames of one link. */
export class Outgoing {
  /** By key. A lane exists only while it has something queued or unacknowledged. */
  readonly lanes: Map<string, Lane> = new Map();
  /** The memory cost of the items of all lanes. */
  costBytes = 0;
  readonly #clock: Clock;
  readonly #uplink: Uplink;
  readonly #line = new Fifo<Lane>();
  /** The lanes that `#isPreferred` does not pick. They get turns only while `#line` is empty. */
  readonly #deferred = new Fifo<Lane>();
  #isPreferred: LaneFilter | null = null;
  readonly #unfinished = new Set<QueuedItem>();
  /** The lane that is in the middle of its turn. `#turnBytes` is how much it has sent in this turn. */
  #turn: Lane | null = null;
  #turnBytes = 0;
  /** Size of the unacknowledged frames that were exempt from the window. */
  #exemptBytes = 0;
  #frames: Frame[] = [];
  /** The sequence number of `#frames[0]`, which is the oldest unacknowledged frame. */
  #first = 0;
  /** How many of the unacknowledged frames have been written to the present connection, and their total size. */
  #writtenCount = 0;
  #writtenBytes = 0;
  #paused: ReadonlySet<string> | 'all' = NONE;

  constructor(clock: Clock, uplink: Uplink) {
    this.#clock = clock;
    this.#uplink = uplink;
  }

  /**
   * Whether to ask the member for an acknowledgement at once. Without one, this link may soon have to wait for room in
   * the node's congestion window.
   */
  get needsAcknowledgement(): boolean {
    return 2 * this.#writtenBytes >= OWN_BYTES && this.#uplink.isHalfFull;
  }

  /**
   * Whether frames or lanes wait for their turn. If this is still true after `nextRecord` has returned null, they wait
   * for room in the congestion window.
   */
  get hasSendable(): boolean {
    const waitingCount = this.#line.length + this.#deferred.length;
    return this.#turn !== null || waitingCount > 0 || this.#writtenCount < this.#frames.length;
  }

  get hasUnacknowledged(): boolean {
    return this.#frames.length > 0;
  }

  /** Whether any of these lanes has something queued or unacknowledged. */
  has(isPicked: LaneFilter): boolean {
    for (const lane of this.lanes.values()) if (isPicked(lane)) return true;
    return false;
  }

  /** Gives some lanes priority. The others get no turn while one of these has something to send. */
  prefer(isPreferred: LaneFilter | null): void {
    this.#isPreferred = isPreferred;
    const lanes: Lane[] = [];
    for (let lane; (lane = this.#nextInLine());) lanes.push(lane);
    for (const lane of lanes) this.#getInLine(lane);
  }

  isPaused({ id }: Lane): boolean {
    return this.#paused === 'all' || this.#paused.has(id.key);
  }

  push(id: LaneId, item: Item, headers: Uint8Array | null = null): QueuedItem {
    const lane = this.#laneOf(id);
    this.#getInLine(lane);
    return this.#enqueue(lane, item, null, headers);
  }

  wake(id: LaneId, source: LaneSource): void {
    const lane = this.#laneOf(id);
    lane.source = source;
    this.#getInLine(lane);
  }

  /** Starts over from the oldest unacknowledged frame, for a new connection. */
  rewind(): void {
    this.#writtenCount = this.#writtenBytes = 0;
  }

  /** Encodes the next frames, up to about `maxBytes`, for one write. @returns null if nothing may be sent */
  nextRecord(writer: LinkRecordWriter, maxBytes: number): Uint8Array | null {
    // Take the items from their sources before using the shared writer, because a source may send on other links.
    const roomBytes = Math.min(this.#uplink.roomFor(this.#writtenBytes), maxBytes);
    let end = this.#writtenCount;
    for (let sizeBytes = 0; sizeBytes < Math.min(roomBytes, MAX_LINK_FRAME_BYTES); end += 1) {
      const frame = this.#frames[end] ?? this.#cutNext(roomBytes - sizeBytes);
      if (frame === null) break;
      sizeBytes += frame.sizeBytes + frame.laneId.bytes.length;
    }
    if (roomBytes <= 0 && end === this.#frames.length) {
      this.#cutExempt();
      end = this.#frames.length;
    }
    if (this.#writtenCount >= Math.min(end, this.#frames.length)) return null;
    writer.begin(this.#first + this.#writtenCount);
    for (; this.#writtenCount < end; this.#writtenCount += 1) {
      const frame = this.#frames[this.#writtenCount];
      if (frame === undefined || !writer.add(frame)) break;
      this.#writtenBytes += frame.sizeBytes;
      frame.position = this.#uplink.wrote(frame.sizeBytes);
    }
    return writer.finish();
  }

  /**
   * Applies an acknowledgement and its list of paused lanes.
   *
   * @returns whether it acknowledged a frame
   * @throws CodecError
   */
  confirm({ arrived, paused }: LinkStatus): boolean {
    const count = arrived - this.#first;
    // Ignore an outdated acknowledgement, which has arrived late on another connection.
    if (count < 0) return false;
    if (count > this.#frames.length) {
      throw new CodecError('ERR_CODEC_MALFORMED', 'a member acknowledged an unsent frame');
    }
    this.#paused = paused === 'all' ? paused : paused.length === 0 ? NONE : new Set(paused);
    this.#first = arrived;
    const frames = this.#frames.splice(0, count);
    this.#leaveWindow(frames.slice(0, this.#writtenCount));
    for (const { queuedItem, sizeBytes, isLast, isExempt } of frames) {
      if (isExempt) this.#exemptBytes -= sizeBytes;
      queuedItem.lane.sentBytes -= sizeBytes;
      queuedItem.lane.flightBytes -= sizeBytes + ITEM_COST_BYTES;
      if (!isLast) continue;
      this.#settle(queuedItem);
      queuedItem.source?.acknowledged?.();
    }
    this.refreshLanes();
    return count > 0;
  }

  /** When the oldest item of each lane was queued. */
  oldestByLane(): Map<Lane, number> {
    const oldest = new Map<Lane, number>();
    const note = (queuedItem: QueuedItem | null | undefined): void => {
      if (queuedItem && !oldest.has(queuedItem.lane))
        oldest.set(queuedItem.lane, queuedItem.queuedAt);
    };
    for (const { queuedItem } of this.#frames) note(queuedItem);
    for (const lane of this.lanes.values()) note(lane.unfinished ?? lane.queue.peek());
    return oldest;
  }

  /**
   * Whether any lane of this kind has an unsent item that was queued earlier than `before`. Lanes that the receiver
   * has paused do not count.
   */
  hasUnsentFrom(kind: LaneKind, before: number): boolean {
    return [...this.lanes.values()].some((lane) => {
      if (lane.id.kind !== kind || this.isPaused(lane)) return false;
      const queuedItem = lane.unfinished ?? lane.queue.peek();
      return (
        Math.min(queuedItem?.queuedAt ?? before, lane.source?.backlog().since ?? before) < before
      );
    });
  }

  /**
   * If some lanes together cost more than `maxBytes`, drops the unsent items of the largest of them.
   *
   * @returns that lane
   */
  shed(isPicked: LaneFilter, maxBytes: number): Lane | null {
    const lanes = [...this.lanes.values()].filter(isPicked);
    if (lanes.reduce((sum, { costBytes }) => sum + costBytes, 0) <= maxBytes) return null;
    const lane = lanes.reduce((a, b) => (b.costBytes > a.costBytes ? b : a));
    this.#dropQueue(lane);
    this.refreshLanes();
    return lane;
  }

  /** Drops the unsent items of a kind of lane. @returns the lanes that had unsent items or a half-sent item */
  dropUnsent(kind: LaneKind): readonly Lane[] {
    const lanes = [...this.lanes.values()].filter(
      ({ id, hasUnsent }) => id.kind === kind && hasUnsent,
    );
    for (const lane of lanes) this.#dropQueue(lane);
    this.refreshLanes();
    return lanes;
  }

  /** Drops the unsent items of some lanes, and breaks off their half-sent ones. */
  withdraw(isPicked: LaneFilter): void {
    for (const lane of [...this.lanes.values()].filter(isPicked)) {
      this.#dropQueue(lane);
      if (lane.unfinished !== null) lane.unfinished.isWithdrawn = true;
    }
    this.refreshLanes();
  }

  /** Drops those items of a network that still wait at a closed `Gate`. @returns the lanes that have lost items */
  dropGated(network: string): readonly Lane[] {
    const lanes = [...this.lanes.values()].filter((lane) => {
      if (lane.id.network !== network) return false;
      const { queue, count } = lane;
      for (let left = queue.length; left > 0; left -= 1) {
        const queuedItem = queue.take() as QueuedItem;
        queuedItem.isLost = queuedItem.gate?.isOpen() === false;
        if (queuedItem.isLost) this.#settle(queuedItem);
        else queue.push(queuedItem);
      }
      return lane.count < count;
    });
    for (const { waiters } of lanes) for (const waiter of waiters ?? []) waiter.resolve(false);
    this.refreshLanes();
    return lanes;
  }

  /**
   * Numbers the frames from 0 again, for a receiver that knows nothing of the earlier ones.
   *
   * @param which - `all` drops the items of every lane. `begun` affects only the lanes that have unacknowledged frames
   * or a half-sent item, and keeps their unsent items if they are `SELF_CONTAINED`
   * @returns the lanes that have lost items
   */
  restart(which: 'all' | 'begun'): readonly Lane[] {
    const lanes = [...this.lanes.values()].filter(
      (lane) => which === 'all' || lane.flightBytes > 0 || lane.unfinished !== null,
    );
    for (const queuedItem of new Set([
      ...this.#frames.map((each) => each.queuedItem),
      ...this.#unfinished,
    ])) {
      queuedItem.isLost = true;
      this.#settle(queuedItem);
    }
    for (const lane of lanes) {
      lane.forgetSent();
      for (const waiter of lane.waiters ?? []) waiter.resolve(false);
      if (which === 'all' || !SELF_CONTAINED.includes(lane.id.kind)) this.#dropQueue(lane);
    }
    this.#unfinished.clear();
    this.#frames = [];
    this.#first = this.#writtenCount = this.#writtenBytes = this.#exemptBytes = 0;
    this.#paused = NONE;
    this.refreshLanes();
    return lanes;
  }

  /** Wakes callers that wait for room, puts lanes with unsent items back in line, and deletes empty lanes. */
  refreshLanes(): void {
    for (const lane of this.lanes.values()) {
      if (lane.hasRoom) for (const waiter of lane.waiters ?? []) waiter.resolve(true);
      if (lane.hasUnsent) this.#getInLine(lane);
      else if (lane.count === 0) this.lanes.delete(lane.id.key);
    }
  }

  #leaveWindow(written: readonly Frame[]): void {
    if (written.length === 0) return;
    this.#writtenCount -= written.length;
    this.#writtenBytes -= this.#uplink.acknowledged(written);
  }

  #laneOf(id: LaneId): Lane {
    let lane = this.lanes.get(id.key);
    if (lane === undefined) this.lanes.set(id.key, (lane = new Lane(id)));
    return lane;
  }

  #enqueue(
    lane: Lane,
    item: Item,
    source: LaneSource | null,
    headers: Uint8Array | null,
  ): QueuedItem {
    const queuedItem = new QueuedItem(lane, item, this.#clock.now(), source, headers);
    lane.queue.push(queuedItem);
    lane.count += 1;
    lane.costBytes += queuedItem.grossBytes + ITEM_COST_BYTES;
    this.costBytes += queuedItem.grossBytes + ITEM_COST_BYTES;
    return queuedItem;
  }

  #settle(queuedItem: QueuedItem): void {
    const { lane, grossBytes } = queuedItem;
    queuedItem.isSettled = true;
    queuedItem.onSettled?.();
    lane.count -= 1;
    lane.costBytes -= grossBytes + ITEM_COST_BYTES;
    this.costBytes -= grossBytes + ITEM_COST_BYTES;
  }

  #dropQueue(lane: Lane): void {
    lane.source = null;
    for (
      let queuedItem = lane.queue.take();
      queuedItem !== undefined;
      queuedItem = lane.queue.take()
    ) {
      queuedItem.isLost = true;
      this.#settle(queuedItem);
    }
    for (const waiter of lane.waiters ?? []) waiter.resolve(false);
  }

  /** Puts a lane at the end of its line, or lets it keep its turn. Does nothing if it is in line already. */
  #getInLine(lane: Lane, keepsTurn = false): void {
    if (lane.isInLine) return;
    lane.isInLine = true;
    if (this.#isPreferred?.(lane) === false) this.#deferred.push(lane);
    else if (keepsTurn) this.#turn = lane;
    else this.#line.push(lane);
  }

  #nextInLine(): Lane | undefined {
    const lane = this.#turn ?? this.#line.take() ?? this.#deferred.take();
    if (this.#turn === null) this.#turnBytes = 0;
    this.#turn = null;
    if (lane !== undefined) lane.isInLine = false;
    return lane;
  }

  /**
   * Makes the next frame, from the lane whose turn it is or else from the next lane that may send. Returns null if no
   * lane may. For an item with headers, it queues both frames and returns the one with the headers.
   *
   * @param roomBytes - the room in the node's window. An item that exceeds both this room and `OWN_BYTES` is cut into
   * pieces, unless `MAX_UNFINISHED` items are already being sent in pieces
   */
  #cutNext(roomBytes: number): Frame | null {
    for (let lane; (lane = this.#nextInLine());) {
      if (lane.flightBytes >= WINDOW_BYTES) continue;
      const queuedItem = lane.unfinished ?? this.#startItem(lane, Infinity);
      if (queuedItem === null) continue;
      const mayCut = lane.unfinished !== null || this.#unfinished.size < MAX_UNFINISHED;
      const maxBytes = mayCut ? Math.max(roomBytes, OWN_BYTES) : Infinity;
      const headers = lane.unfinished === null ? this.#addHeaders(queuedItem, false) : null;
      const frame = this.#add(
        lane.cut(queuedItem, Math.min(maxBytes, MAX_LINK_FRAME_BYTES)),
        false,
      );
      this.#turnBytes += frame.sizeBytes + (headers?.sizeBytes ?? 0);
      if (!frame.isLast) this.#unfinished.add(queuedItem);
      else if (this.#unfinished.delete(queuedItem)) this.refreshLanes();
      if (lane.hasUnsent) this.#getInLine(lane, frame.isLast && this.#turnBytes < PIECE_BYTES);
      return headers ?? frame;
    }
    return null;
  }

  #addHeaders(queuedItem: QueuedItem, isExempt: boolean): Frame | null {
    return (
      queuedItem.headers && this.#add(Frame.ofHeaders(queuedItem, queuedItem.headers), isExempt)
    );
  }

  #add(frame: Frame, isExempt: boolean): Frame {
    const { queuedItem, sizeBytes } = frame;
    frame.isExempt = isExempt;
    this.#frames.push(frame);
    queuedItem.lane.flightBytes += sizeBytes + ITEM_COST_BYTES;
    queuedItem.lane.sentBytes += sizeBytes;
    if (isExempt) this.#exemptBytes += sizeBytes;
    return frame;
  }

  /**
   * Makes frames of the small items that may be sent although the congestion window is full. This does not count as a
   * turn, so their lanes keep their places in the round-robin line.
   */
  #cutExempt(): void {
    for (const lane of this.lanes.values()) {
      while (lane.unfinished === null && lane.flightBytes < WINDOW_BYTES) {
        const maxBytes = OWN_BYTES - Math.max(lane.sentBytes, this.#exemptBytes);
        const queuedItem = maxBytes > 0 ? this.#startItem(lane, maxBytes) : null;
        if (queuedItem === null) break;
        this.#addHeaders(queuedItem, true);
        this.#add(lane.cut(queuedItem, maxBytes), true);
      }
    }
  }

  /** Takes the lane's next item, unless it must wait or is larger than `maxBytes`. */
  #startItem(lane: Lane, maxBytes: number): QueuedItem | null {
    if (this.isPaused(lane)) return null;
    for (let queuedItem = this.#peek(lane); queuedItem !== null; queuedItem = this.#peek(lane)) {
      if (
        !queuedItem.isWithdrawn &&
        (queuedItem.grossBytes > maxBytes || !this.#mayStart(queuedItem))
      )
        return null;
      lane.queue.take();
      if (!queuedItem.isWithdrawn) return queuedItem;
      this.#settle(queuedItem);
    }
    const isFinished = lane.count === 0 && !lane.hasUnsent;
    if (isFinished && this.lanes.get(lane.id.key) === lane) this.lanes.delete(lane.id.key);
    return null;
  }

  #peek(lane: Lane): QueuedItem | null {
    const { queue, source } = lane;
    if (queue.length === 0 && source !== null) {
      // Clear the source before calling `take`, which may wake the lane and so set it again.
      lane.source = null;
      const item = source.take();
      if (item === null) return null;
      lane.source ??= source;
      this.#enqueue(lane, item, source, null);
    }
    return queue.peek() ?? null;
  }

  /**
   * Whether an item may start: its gate must be open, and the receiver must not have too much to reassemble at once.
   */
  #mayStart({ gate, sizeBytes }: QueuedItem): boolean {
    if (gate?.isOpen() === false) {
      gate.request();
      return false;
    }
    if (sizeBytes <= MAX_LINK_FRAME_BYTES) return true;
    if (this.#unfinished.size >= MAX_UNFINISHED) return false;
    return sizeBytes <= HUGE_BYTES || ![...this.#unfinished].some((p) => p.sizeBytes > HUGE_BYTES);
  }
}

/**
 * The kinds of lanes on which an item makes sense without those before it. When the member restarts or begins a new
 * link, and the items in flight are lost, these lanes still send their unsent items.
 */
const SELF_CONTAINED: readonly number[] = [LANE.channel, LANE.calls, LANE.replies];
const NONE: ReadonlySet<string> = new Set();

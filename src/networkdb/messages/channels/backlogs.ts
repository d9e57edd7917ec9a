import type { LaneId } from '../../../codec/index.ts';
import type { QueuedItem } from '../../links/lane.ts';
import { ITEM_COST_BYTES } from '../../links/lane.ts';
import type { Links } from '../../links/links.ts';
import type { Readers } from './readers.ts';

/** What a receiver has room for: messages with their tracing headers, messages alone, or nothing. */
export type Room = 'all' | 'messages' | 'nothing';

/**
 * Decides what a channel with `onSlow: 'drop'` still queues for a receiver. Tracing headers have a budget of their own,
 * so that they take no room from messages. That matters because the headers can carry an HTTP client's baggage, which
 * may be a thousand times the size of a message.
 */
export class Backlogs {
  readonly #links: Links;
  readonly #readers: Readers;
  /** By member: the memory cost of the tracing headers that channels with `onSlow: 'drop'` have queued for it. */
  readonly #headerBytes = new Map<string, number>();

  constructor(links: Links, readers: Readers) {
    this.#links = links;
    this.#readers = readers;
  }

  roomAt(member: string, lane: LaneId): Room {
    const room = roomBeside(this.#links.queuedBytes(member), this.#headerBytes.get(member) ?? 0);
    // If this channel's own queue is short, the member keeps up with it. So drop none of its messages, however much
    // other channels have queued.
    return room === 'nothing' && this.#links.hasRoom(member, lane) ? 'messages' : room;
  }

  /** What the fullest of this node's own watches has room for. */
  roomHere(lane: LaneId): Room {
    let least: Room = 'all';
    for (const { queuedBytes, headerBytes } of this.#readers.of(lane)?.full ?? []) {
      const room = roomBeside(queuedBytes, headerBytes);
      if (least === 'all' || room === 'nothing') least = room;
    }
    return least;
  }

  /**
   * Charges the headers of a queued batch of messages to the member's budget. The batch's fixed overhead is charged
   * too, because headers split a burst into many small batches.
   *
   * @returns what to call once the batch is acknowledged or lost, if it has headers
   */
  chargeHeaders(member: string, { headers }: QueuedItem): (() => void) | null {
    if (headers === null) return null;
    const costBytes = headers.length + ITEM_COST_BYTES;
    this.#charge(member, costBytes);
    return () => this.#charge(member, -costBytes);
  }

  #charge(member: string, costBytes: number): void {
    const total = (this.#headerBytes.get(member) ?? 0) + costBytes;
    if (total === 0) this.#headerBytes.delete(member);
    else this.#headerBytes.set(member, total);
  }
}

function roomBeside(queuedBytes: number, headerBytes: number): Room {
  if (queuedBytes - headerBytes >= MAX_MESSAGE_BYTES) return 'nothing';
  return headerBytes < MAX_HEADER_BYTES ? 'all' : 'messages';
}

/**
 * The budgets for messages and for headers. A link may queue 64 MiB, so together they leave 24 MiB for calls, writes
 * and other channels.
 */
const MAX_MESSAGE_BYTES = 33_554_432;
const MAX_HEADER_BYTES = 8_388_608;

import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { Links } from '../../links/links.ts';
import type { Outbox } from '../outboxes/outbox.ts';
import type { TableLane } from '../outboxes/table-lane.ts';
import type { Write } from '../../replica/write.ts';
import { messageOf } from '../../replica/write.ts';

/*
 * Empties outboxes without a link: for Go members, for releases 0.1 and 0.2, and where no link can be
 * opened. Each batch takes a connection of its own, one at a time per member and within the send budget.
 * Nothing says whether it was applied.
 *
 * When a stream fails, the member is avoided for a while. What it should have relayed is handed back at once.
 * Its other writes wait for one more attempt, because by then a crashed member is known to have failed.
 */

type Context = Uses<'clock' | 'counters' | 'life' | 'membership' | 'pacer'>;

/** Takes back writes that no connection could deliver. They go in packets, or first to another relay. */
export type OnUndeliverable = (
  writes: readonly Write[],
  way: 'own' | 'relay' | 'next-relay',
) => void;

const BATCH_BYTES = 262_144;
const MAX_STREAMS = 32;

/** More than an event's framing in a packet takes. */
const PACKET_MARGIN_BYTES = 16;

/** After a stream to a member has failed, the next one waits this long. */
const RETRY_MS = 3_000;

/** It is not asked to relay for this long, which outlasts the timeouts of the streams to those after it. */
const AVOIDED_MS = 120_000;

/** Sends queued writes over one-way streams. */
export class OneWayStreams {
  readonly #state: Context;
  readonly #links: Links;
  readonly #onUndeliverable: OnUndeliverable;
  /** The outboxes with writes, in the order of their turns. */
  readonly #waiting = new Set<Outbox>();
  /** The members with a stream in progress, and its batch. */
  readonly #running = new Map<string, { lane: TableLane; writes: readonly Write[] }>();
  /** When the last stream to a member failed, if it did. */
  readonly #failedAt = new Map<string, number>();
  #timer: Timer | null = null;

  constructor(state: Context, links: Links, onUndeliverable: OnUndeliverable) {
    this.#state = state;
    this.#links = links;
    this.#onUndeliverable = onUndeliverable;
  }

  /** Whether a member should not be asked to relay, because it cannot be reached. */
  isAvoided(member: string): boolean {
    return this.#hasFailedWithin(member, AVOIDED_MS) && !this.#links.isOpen(member);
  }

  /** Has an outbox emptied, starting in a later turn, so that the writes of this one travel together. */
  wake(outbox: Outbox): void {
    this.#waiting.add(outbox);
    this.#timer ??= this.#state.life.after(0, () => this.#pump());
  }

  /** Hands back the writes of some lanes of an outbox. */
  abandon(outbox: Outbox, isChosen: (lane: TableLane) => boolean): void {
    for (const lane of outbox.lanes.values()) {
      if (!isChosen(lane)) continue;
      const writes = lane.queue.clear();
      if (writes.length > 0)
        this.#onUndeliverable(writes, lane.kind.isRelayed ? 'next-relay' : 'own');
    }
  }

  /** Hands back the writes of an outbox that fit in a packet. */
  abandonSmall(outbox: Outbox): void {
    const { packetRoomBytes } = this.#state.membership.sender;
    outbox.breakOff();
    for (const { queue, kind } of outbox.lanes.values()) {
      const small: Write[] = [];
      for (const write of queue.clear()) {
        if (write.message.length + PACKET_MARGIN_BYTES <= packetRoomBytes) small.push(write);
        else queue.add(write);
      }
      if (small.length > 0) this.#onUndeliverable(small, kind.isRelayed ? 'relay' : 'own');
    }
  }

  memberGone(member: string): void {
    const batch = this.#running.get(member);
    this.#running.delete(member);
    this.#failedAt.delete(member);
    if (batch?.lane.kind.isRelayed === true) this.#onUndeliverable(batch.writes, 'next-relay');
    if (batch !== undefined) this.#pump();
  }

  stop(): void {
    for (const each of [this.#waiting, this.#running, this.#failedAt]) each.clear();
  }

  #pump(): void {
    const { life, pacer } = this.#state;
    this.#timer?.cancel();
    this.#timer = null;
    for (const outbox of [...this.#waiting]) {
      if (this.#running.size === MAX_STREAMS) return;
      if (this.#running.has(outbox.member) || this.#hasFailedWithin(outbox.member, RETRY_MS))
        continue;
      if (!pacer.hasCredit()) {
        this.#timer = life.after(pacer.msUntilCredit(), () => this.#pump());
        return;
      }
      this.#waiting.delete(outbox);
      this.#serve(outbox);
    }
  }

  /** Sends a batch from the lane that has waited longest for its turn. */
  #serve(outbox: Outbox): void {
    const { counters, membership, pacer } = this.#state;
    const { member, lanes } = outbox;
    const [name, lane] = [...lanes].find(([, { queue }]) => queue.length > 0) ?? [];
    if (name === undefined || lane === undefined) return;
    if (this.#links.isOpen(member)) {
      for (const each of lanes.values()) this.#links.wake(member, each.id, each);
      return;
    }
    lanes.delete(name);
    lanes.set(name, lane);
    outbox.breakOff();
    const batch = { lane, writes: lane.queue.take(BATCH_BYTES) };
    this.wake(outbox);
    if (batch.writes.length === 0) return;
    const message = messageOf(batch.writes);
    pacer.spend(message.length);
    counters.add('tables.sent.streams');
    counters.add('tables.sent.events', batch.writes.length);
    counters.add('tables.sent.bytes', message.length);
    this.#running.set(member, batch);
    lane.isStreaming = true;
    membership.sendStream(member, message, (error) => {
      lane.isStreaming = false;
      if (this.#running.get(member) !== batch) return;
      this.#running.delete(member);
      if (error === null) this.#failedAt.delete(member);
      else this.#fail(outbox, lane, batch.writes);
      this.#pump();
    });
  }

  #hasFailedWithin(member: string, spanMs: number): boolean {
    const failedAt = this.#failedAt.get(member);
    return failedAt !== undefined && this.#state.clock.now() - failedAt < spanMs;
  }

  #fail(outbox: Outbox, lane: TableLane, writes: readonly Write[]): void {
    const { clock, counters, life } = this.#state;
    const { member } = outbox;
    counters.add('tables.sent.streamsFailed');
    const isRepeated = this.#hasFailedWithin(member, AVOIDED_MS);
    this.#failedAt.set(member, clock.now());
    life.after(RETRY_MS + 1, () => this.#pump());
    for (const write of writes) lane.queue.putBack(write);
    this.abandon(outbox, ({ kind }) => isRepeated || kind.isRelayed);
  }
}

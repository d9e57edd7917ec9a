import type { Keyspace } from '../../../../codec/index.ts';
import type { Timer } from '../../../../runtime/index.ts';
import { randomFraction } from '../../../../runtime/index.ts';
import type { Uses } from '../../../replica/context.ts';
import { PACKET_WINDOW_MS } from '../../../replica/peers/pacing.ts';
import type { EntryLocation } from '../../../store/entry.ts';
import type { RecentPacket } from './recent-packets.ts';
import { MAX_RECENT_PACKETS } from './recent-packets.ts';

/*
 * Sees to it that a member other than its writer names each packet to all, so that a member that lacks it finds out.
 * Usually the next write of anybody does that. For the case that none comes, three members have the duty to send a
 * digest: the packet's two deputies, and its writer. They wait in that order, and stand down when they hear the packet
 * named. While packets are being lost, it must be named several times, and the three take turns.
 *
 * If the writer's own next packet names it, only a member behind a cut path can still lack it unawares. The three then
 * wait about twice as long, so that the writes of one steady writer share fewer digests.
 *
 * The naming is also the writer's only acknowledgement. As long as it has heard none, its digests appoint new deputies.
 * Those wait only briefly. After `retransmitMult` such digests the writer gives up.
 */

type Context = Uses<'clock' | 'life' | 'options' | 'random'>;

/** The place in the order of waiting: 0 and 1 for the deputies, and `WRITER`. */
type Rank = number;
export const WRITER: Rank = 2;

/** In gossip intervals: the wait of the first deputy, what each rank adds, and a jitter that keeps digests apart. */
const FIRST_WAIT = 0.75;
const RANK_WAIT = 0.25;
const JITTER = 0.125;
/** In place of the first wait, where a loss is likely. */
const SHORT_WAIT = 0.075;
/** What the writer's own naming adds. */
const STEADY_WAIT = 0.8;

/** Stands for the time of the timer while the due digests are sent. It is set anew afterwards. */
const SENDING = -Infinity;

interface Terms {
  /** What the later ranks add for the way to the others and back. */
  readonly roundTripMs?: number;
  /** Only for a packet of this node: its writes. */
  readonly writes?: readonly EntryLocation[] | undefined;
  /** Whether some member probably lacks the packet. */
  readonly isUrgent?: boolean;
}

interface Duty extends Terms {
  readonly packet: RecentPacket;
  /** The duty lasts at least until the packet has been named this often. */
  readonly leastCount: number;
  readonly roundTripMs: number;
  rank: Rank;
  dueAt: number;
  sentCount: number;
  isPutOff: boolean;
}

/** What the digests need from `straight.ts`. */
export interface DigestSender {
  /** How often a packet must be named now. */
  wantedCount(): number;
  /**
   * Sends all members a digest that begins with these ids.
   *
   * @returns the ids in it, or null if the limits on the sending rate allow none now
   */
  send(keyspace: Keyspace, ids: readonly number[], appoints: boolean): readonly number[] | null;
  /** Nobody has named a packet of this node. */
  unheard(packet: RecentPacket, writes: readonly EntryLocation[]): void;
}

/** This node's duties to name packets. */
export class Digests {
  readonly #state: Context;
  readonly #sender: DigestSender;
  readonly #duties = new Map<number, Duty>();
  #timer: Timer | null = null;
  #timerAt = Infinity;

  constructor(state: Context, sender: DigestSender) {
    this.#state = state;
    this.#sender = sender;
  }

  /** Takes on the duty for a packet, which must then be named at least once more. */
  take(packet: RecentPacket, rank: Rank, { roundTripMs = 0, writes, isUrgent }: Terms = {}): void {
    if (this.#duties.has(packet.id) || this.#duties.size >= MAX_RECENT_PACKETS) return;
    const leastCount = packet.namedCount + 1;
    const duty = {
      packet,
      leastCount,
      roundTripMs,
      writes,
      rank,
      dueAt: Infinity,
      sentCount: 0,
      isPutOff: false,
    };
    this.#duties.set(packet.id, duty);
    this.#wait(duty, isUrgent);
  }

  /** Notes that a member other than its writer has named a packet to all. */
  named(packet: RecentPacket): void {
    packet.namedCount += 1;
    const duty = this.#duties.get(packet.id);
    if (duty === undefined) return;
    if (packet.namedCount >= Math.max(duty.leastCount, this.#sender.wantedCount()))
      return this.#end(duty);
    duty.rank = duty.rank === 0 ? WRITER : duty.rank - 1;
    this.#wait(duty);
  }

  /** Notes that a later packet of its writer has named a packet. */
  namedByWriter({ id }: RecentPacket): void {
    const duty = this.#duties.get(id);
    if (duty === undefined || duty.isPutOff || this.#sender.wantedCount() > 1) return;
    duty.isPutOff = true;
    this.#move(duty, duty.dueAt + STEADY_WAIT * this.#state.options.gossipIntervalMs);
  }

  stop(): void {
    this.#duties.clear();
    this.#timer?.cancel();
  }

  #end(duty: Duty): void {
    this.#duties.delete(duty.packet.id);
    this.#move(duty, Infinity);
  }

  #wait(duty: Duty, isUrgent = false): void {
    const { clock, options, random } = this.#state;
    const intervals =
      (isUrgent ? SHORT_WAIT : FIRST_WAIT) +
      RANK_WAIT * duty.rank +
      JITTER * randomFraction(random);
    const waitMs = intervals * options.gossipIntervalMs + (duty.rank > 0 ? duty.roundTripMs : 0);
    this.#move(duty, clock.now() + waitMs);
  }

  /** Keeps the timer at the first duty, because a wake-up for nothing would cost as much as a packet. */
  #move(duty: Duty, dueAt: number): void {
    const wasFirst = duty.dueAt <= this.#timerAt;
    duty.dueAt = dueAt;
    if (this.#timerAt === SENDING) return;
    if (wasFirst) this.#wakeAt(this.#firstDueAt());
    else if (dueAt < this.#timerAt) this.#wakeAt(dueAt);
  }

  #firstDueAt(): number {
    let first = Infinity;
    for (const { dueAt } of this.#duties.values()) first = Math.min(first, dueAt);
    return first;
  }

  /** Pending input is read first: after a stall of the event loop, another member's digest may wait in the socket. */
  #wakeAt(time: number): void {
    if (time === this.#timerAt) return;
    const { clock, life } = this.#state;
    this.#timer?.cancel();
    this.#timerAt = time;
    if (time === Infinity) return;
    this.#timer = life.after(Math.max(0, time - clock.now()), () => {
      this.#timer = clock.afterPendingInput(() => this.#sendDue());
    });
  }

  #sendDue(): void {
    const now = this.#state.clock.now();
    this.#timerAt = SENDING;
    const all = [...this.#duties.values()].sort((a, b) => a.dueAt - b.dueAt);
    for (const duties of Map.groupBy(all, ({ packet }) => packet.keyspace).values()) {
      const open = duties.filter((duty) => duty.dueAt > now + 1 || !this.#giveUp(duty));
      if (open[0] !== undefined && open[0].dueAt <= now + 1) this.#send(open[0], open);
    }
    this.#wakeAt(Math.max(this.#firstDueAt(), now + PACKET_WINDOW_MS));
  }

  /** Ends the duty for a forgotten packet, and for one of our own whose digests are used up. @returns whether it did */
  #giveUp(duty: Duty): boolean {
    const { packet, sentCount, writes } = duty;
    if (packet.body.length > 0 && sentCount < this.#state.options.retransmitMult) return false;
    this.#end(duty);
    if (writes !== undefined && packet.namedCount === 0) this.#sender.unheard(packet, writes);
    return true;
  }

  /** Sends one digest for the duties of a keyspace, also for those that are not due yet. */
  #send(first: Duty, duties: readonly Duty[]): void {
    const ids = duties.map(({ packet }) => packet.id);
    const appoints = first.writes !== undefined && first.packet.namedCount === 0;
    const sent = new Set(this.#sender.send(first.packet.keyspace, ids, appoints));
    for (const duty of duties) {
      if (!sent.has(duty.packet.id)) continue;
      if (duty.writes === undefined) this.named(duty.packet);
      else {
        duty.sentCount += 1;
        duty.rank = WRITER;
        this.#wait(duty, appoints && duty.packet.namedCount === 0);
      }
    }
  }
}

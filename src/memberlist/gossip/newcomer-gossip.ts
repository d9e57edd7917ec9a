import { COMPOUND_PART_BYTES } from '../../codec/index.ts';
import type { Timer, TokenBucket } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import { isMember } from '../members/member.ts';
import type { MemberRecord } from '../members/member.ts';
import type { PacketRoom } from './newcomers.ts';
import type { PacketSender } from './packet-sender.ts';

/**
 * Sends newcomer announcements to both neighbours and to random members. `newcomers.ts` has the rules
 * and the measured savings.
 *
 * The first announcement is sent within {@link BATCH_MS}. Those right after it are batched for
 * {@link BURST_BATCH_MS}, so that a mass start does not cost every member one packet per newcomer.
 */
export class NewcomerGossip {
  readonly #context: MemberContext;
  readonly #sender: PacketSender;
  readonly #budget: TokenBucket;
  #timer: Timer | null = null;
  #isOpen = false;
  #sentAt = Number.NEGATIVE_INFINITY;

  /** @param budget - shared with this member's other gossip */
  constructor(context: MemberContext, sender: PacketSender, budget: TokenBucket) {
    this.#context = context;
    this.#sender = sender;
    this.#budget = budget;
  }

  start(): void {
    this.#isOpen = true;
    this.nudge();
  }

  stop(): void {
    this.#isOpen = false;
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** Schedules a send. Call it when there is a new announcement or a new peer. */
  nudge(): void {
    const { neighbours, newcomers, ports } = this.#context;
    if (!this.#isOpen || this.#timer !== null || !newcomers.hasFresh) return;
    if (neighbours.both().length === 0) return;
    const { clock } = ports;
    const sinceMs = clock.now() - this.#sentAt;
    this.#timer = clock.schedule(Math.max(BATCH_MS, BURST_BATCH_MS - sinceMs), () => {
      this.#timer = null;
      this.#sendFresh();
    });
  }

  /** Resends announcements that were not echoed back. Runs on each gossip tick. */
  repeat(intervalMs: number): void {
    const { newcomers, ports } = this.#context;
    const now = ports.clock.now();
    newcomers.expireUnrelayed(now - UNRELAYED_INTERVALS * intervalMs);
    if (newcomers.length === 0) return;
    this.nudge();
    const room = this.#room();
    for (let packet = 0; packet < MAX_REPEATED_PACKETS && this.#budget.hasCredit(); packet += 1) {
      const repeat = newcomers.takeRepeat(room, now, intervalMs / 2);
      if (repeat === null) return;
      this.#send([...repeat.to, ...this.#others(repeat.awaitsEcho ? 1 : 0)], repeat.messages);
    }
  }

  #sendFresh(): void {
    const { config, neighbours, newcomers, ports } = this.#context;
    const room = this.#room();
    for (let packet = 0; packet < MAX_FRESH_PACKETS && this.#budget.hasCredit(); packet += 1) {
      const beside = neighbours.both();
      if (beside.length === 0) return;
      const messages = newcomers.takeFresh(room, ports.clock.now());
      if (messages.length === 0) break;
      this.#sentAt = ports.clock.now();
      const others = this.#others(config.gossip.nodes - beside.length);
      this.#send([...beside, ...others], messages);
    }
    this.nudge();
  }

  #send(to: readonly MemberRecord[], messages: readonly Uint8Array[]): void {
    const addresses = to.map(({ address }) => address);
    this.#budget.spend(this.#sender.sendParts(addresses, messages));
  }

  /** Picks random members. Excludes the neighbours, which would take a duplicate to mean their echo was lost. */
  #others(count: number): MemberRecord[] {
    if (count <= 0) return [];
    const { neighbours, table } = this.#context;
    const beside = neighbours.both();
    return table.pick(count, (record) => {
      return !record.isLocal && isMember(record) && !beside.includes(record);
    });
  }

  #room(): PacketRoom {
    const limitBytes = this.#sender.gossipRoomBytes;
    return { overheadBytes: COMPOUND_PART_BYTES, limitBytes };
  }
}

/** Batching delay for the first announcement. */
const BATCH_MS = 2;
/** Minimum time between sends. */
const BURST_BATCH_MS = 50;
/** Gossip intervals after which announcements in flight when we joined have reached every member. */
const UNRELAYED_INTERVALS = 8;
/** Maximum packets per batch, for first sends and for repeats. */
const MAX_FRESH_PACKETS = 32;
const MAX_REPEATED_PACKETS = 8;

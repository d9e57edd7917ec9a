import type { Timer } from '../../runtime/index.ts';
import { Ticker, TokenBucket } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import { NewcomerGossip } from './newcomer-gossip.ts';
import type { PacketSender } from './packet-sender.ts';

/**
 * Gossips updates to random members.
 *
 * New updates are batched for {@link PROMPT_MS}, so that a burst shares packets. The ticker then repeats
 * them up to the retransmit limit. Sending is rate-limited: excess updates wait for the next slot or
 * round and are never dropped here.
 *
 * @remarks memberlist gossip, plus an immediate first send (Go waits for the next tick)
 */
export class Gossip {
  readonly #context: MemberContext;
  readonly #sender: PacketSender;
  readonly #ticker: Ticker | null;
  readonly #budget: TokenBucket;
  readonly #newcomers: NewcomerGossip;
  #prompt: Timer | null = null;
  #isOpen = false;
  #slotStartedAt = Number.NEGATIVE_INFINITY;
  #slotPackets = 0;

  constructor(context: MemberContext, sender: PacketSender) {
    this.#context = context;
    this.#sender = sender;
    const { intervalMs, maxBytesPerSecond } = context.config.gossip;
    this.#budget = new TokenBucket(context.ports.clock, { perSecond: maxBytesPerSecond });
    this.#newcomers = new NewcomerGossip(context, sender, this.#budget);
    this.#ticker =
      intervalMs === false
        ? null
        : new Ticker(context.ports, {
            intervalMs: () => intervalMs,
            onTick: () => {
              this.round();
              this.#newcomers.repeat(intervalMs);
            },
            // Stall detection also relies mostly on this ticker.
            isIdle: () =>
              !context.loopHealth.needsTimers &&
              !sender.mayHaveBroadcasts() &&
              !context.newcomers.needsRounds,
          });
  }

  start(): void {
    this.#isOpen = true;
    this.#ticker?.start();
    this.#newcomers.start();
  }

  stop(): void {
    this.#isOpen = false;
    this.#ticker?.stop();
    this.#prompt?.cancel();
    this.#prompt = null;
    this.#newcomers.stop();
  }

  /** Schedules a send. Call it after queuing an update. */
  nudge(): void {
    this.#sender.broadcastQueued();
    this.#ticker?.wake();
    if (!this.#isOpen || this.#prompt !== null || !this.#context.config.gossip.prompt) return;
    this.#schedulePrompt(PROMPT_MS);
  }

  /** Like `nudge`, for newcomer announcements, which are sent separately. */
  nudgeNewcomers(): void {
    this.#ticker?.wake();
    this.#newcomers.nudge();
  }

  /** Runs one round, sending a separate packet to each of a few random members. */
  round(): void {
    if (!this.#sender.mayHaveBroadcasts()) return;
    for (const target of this.#targets()) {
      if (!this.#budget.hasCredit()) return;
      const parts = this.#sender.takeBroadcasts(this.#limitBytes(), false);
      if (parts.length === 0) return;
      this.#send([target], parts);
    }
  }

  /**
   * Runs extra rounds to drain the queue quickly.
   *
   * @returns a function that ends them
   */
  hurry(): () => void {
    let timer: Timer | null = null;
    const next = (): void => {
      timer = this.#context.ports.clock.schedule(HURRIED_ROUND_MS, () => {
        this.round();
        if (timer !== null) next();
      });
    };
    next();
    return () => {
      timer?.cancel();
      timer = null;
    };
  }

  #schedulePrompt(delayMs: number): void {
    this.#prompt = this.#context.ports.clock.schedule(delayMs, () => {
      this.#prompt = null;
      this.#sendFresh();
    });
  }

  /** Sends new updates to several members, within the slot's packet limit and the byte budget. */
  #sendFresh(): void {
    const now = this.#context.ports.clock.now();
    if (now - this.#slotStartedAt >= PROMPT_SLOT_MS) {
      this.#slotStartedAt = now;
      this.#slotPackets = 0;
    }
    while (this.#slotPackets < MAX_PROMPT_PACKETS && this.#budget.hasCredit()) {
      const targets = this.#targets();
      if (targets.length === 0) return;
      const parts = this.#sender.takeBroadcasts(this.#limitBytes(), true);
      if (parts.length === 0) return;
      this.#slotPackets += 1;
      this.#send(targets, parts);
    }
    this.#schedulePrompt(this.#slotStartedAt + PROMPT_SLOT_MS - now);
  }

  #send(targets: readonly MemberRecord[], parts: readonly Uint8Array[]): void {
    this.#budget.spend(
      this.#sender.sendParts(
        targets.map(({ address }) => address),
        parts,
      ),
    );
  }

  #limitBytes(): number {
    return this.#sender.gossipRoomBytes;
  }

  #targets(): MemberRecord[] {
    const { table, config, ports } = this.#context;
    const goneSince = ports.clock.now() - config.gossip.toTheDeadMs;
    return table.pick(config.gossip.nodes, (record) => {
      if (record.isLocal || record.state === 'left') return false;
      return record.state !== 'dead' || record.stateChangedAt > goneSince;
    });
  }
}

/** Pause between extra rounds, so that a leave does not take a second. */
const HURRIED_ROUND_MS = 20;
/** Batching delay for new updates. */
const PROMPT_MS = 2;
/** Maximum packets of new updates per recipient per slot, and the slot's length in milliseconds. */
const MAX_PROMPT_PACKETS = 32;
const PROMPT_SLOT_MS = 10;

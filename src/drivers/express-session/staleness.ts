import type { LocalNode, Network } from '../../networkdb/index.ts';
import type { Timer } from '../../runtime/index.ts';

/*
 * Writers go on without a member that does not answer. That is safe because the member then treats its own sessions as
 * stale, and asks others (`lookups.ts`). This file has both sides of that rule:
 *
 *   a writer skips a member                 the member knows from
 *   after `waitMs`, or a missed probe       its own stall, or the news that it was suspected or counted as failed
 *   at once, if its port is closed          that news, or its own end of the broken link
 *
 * A member that is partitioned away notices none of these signs. So a writer skips a member for a missed probe only if
 * the member looks frozen.
 */

/** The interval of the heartbeat timer that detects stalls, as a fraction of the time that writers wait for a member. */
const BEAT_SHARE = 0.25;
/**
 * If two heartbeats are this fraction of the writers' wait apart, a writer may have skipped this member. The gap
 * includes up to one heartbeat interval, so a stall of 0.9 always counts, and one below 0.65 never does.
 */
const STALL_SHARE = 0.9;
/**
 * Shorter stalls are everyday jitter, and are ignored. If one does get this member suspected, it hears of the
 * suspicion.
 */
const MIN_STALE_TIMEOUT_MS = 200;
/** How long the sessions count as stale after a stall, a suspicion or a return, so that anti-entropy can catch up. */
const CATCH_UP_MS = 10_000;

/**
 * Whether a save can do without these members, because each will ask a member that has it.
 *
 * @param hasThird - finds out whether a member that has confirmed the save also answers questions
 */
export function canSaveWithout(
  { detector }: LocalNode,
  members: readonly string[],
  hasThird: () => Promise<boolean>,
): boolean | Promise<boolean> {
  const reasons = members.map((name) => (detector.runsOn(name) ? detector.reasonFor(name) : null));
  if (reasons.includes(null) || reasons.includes('unreachable')) return false;
  const [reason, second] = reasons.filter((each) => each !== 'silent');
  // Two members whose links have just broken might ask only each other.
  if (second !== undefined) return false;
  // A member may be running behind its closed port, and then needs a third one to ask.
  return reason === undefined || hasThird();
}

/** Notices that writers may have skipped this member. */
export class Staleness {
  readonly #network: Network;
  readonly #staleTimeoutMs: number;
  #timer: Timer | null = null;
  #ranAt: number;
  #ranOnDate: number;
  #returnedAt = -Infinity;
  /** The network's members at the latest heartbeat, and at the last one before the latest stall. */
  #peers: readonly string[] = [];
  #peersBeforeStall: readonly string[] = [];

  constructor(network: Network, waitMs: number) {
    const { clock, detector } = network.node;
    const suspectAfterMs = Math.max(MIN_STALE_TIMEOUT_MS, detector.suspectAfterMs);
    this.#network = network;
    this.#staleTimeoutMs = Math.min(waitMs, suspectAfterMs);
    this.#ranAt = clock.now();
    this.#ranOnDate = clock.wallTime?.() ?? 0;
    this.#beat();
    network.node.onRejoin(() => (this.#returnedAt = clock.now()));
  }

  /** Whether this member has lately been stalled, suspected or counted as failed, or lacks the tables. */
  get wasAway(): boolean {
    // Check for a stall now, because after a freeze a request can be handled before the heartbeat timer fires.
    this.#noteRunning();
    const suspectedAt = this.#network.node.detector.suspectedAt;
    const sinceMs = this.#ranAt - Math.max(this.#returnedAt, suspectedAt);
    return sinceMs < CATCH_UP_MS || this.#network.standing === 'joining';
  }

  /** Whether this member may have missed a change. A broken link counts, because the fault may be at this end. */
  get mayLag(): boolean {
    return this.wasAway || this.#network.node.detector.hasBrokenLink();
  }

  /** Whether this member has returned within `ms`, and members that it knew before its stall have gone. */
  missesPeers(ms: number): boolean {
    if (this.#network.node.clock.now() - this.#returnedAt >= ms) return false;
    const peers = new Set(this.#network.peers());
    return this.#peersBeforeStall.some((name) => !peers.has(name));
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #beat(): void {
    this.#noteRunning();
    if (this.#network.node.isOpen) this.#peers = this.#network.peers();
    const beatMs = BEAT_SHARE * this.#staleTimeoutMs;
    this.#timer = this.#network.node.clock.schedule(beatMs, () => this.#beat());
  }

  /**
   * Detects a stall. It also reads the wall clock, because the monotonic clock stands still while a machine is
   * suspended.
   */
  #noteRunning(): void {
    const { clock } = this.#network.node;
    const now = clock.now();
    const date = clock.wallTime?.() ?? 0;
    const awayMs = Math.max(now - this.#ranAt, date - this.#ranOnDate);
    if (awayMs > STALL_SHARE * this.#staleTimeoutMs) {
      this.#returnedAt = now;
      this.#peersBeforeStall = this.#peers;
    }
    this.#ranAt = now;
    this.#ranOnDate = date;
  }
}

import type { Address, Random } from '../../runtime/index.ts';
import { randomFraction, sameAddress } from '../../runtime/index.ts';
import type { Peer } from '../../memberlist/index.ts';

interface Entry extends Peer {
  /** Clock time of its failure. */
  readonly since: number;
  pingedAt: number;
  /** Clock time at which a packet from it last caused an attempt ahead of the backoff. */
  skippedAt: number;
  /** Whether its host refused the last attempt, which shows that the process has ended. */
  isClosed?: boolean;
}

/**
 * Remembers failed members after their records expire, and schedules attempts to reconnect.
 *
 * ```
 *   lost for   up to 1 min   5 min           20 min or more   a day
 *   attempt    every tick    every 5 ticks   every 20 ticks   never
 * ```
 *
 * Most failed members never return, so attempts back off. The backoff is capped, because these attempts
 * are the only way for the sides of a partition to find each other. One success heals the whole
 * partition, so members share the work: a cluster that lost m members makes m attempts per interval in
 * total, at most one per member. The most overdue target goes first, so none is skipped for long.
 *
 * A packet from a lost member's address triggers an attempt ahead of the backoff. A node that misses the gossip about a
 * healed partition still gets packets from the other side, and would otherwise wait up to 20 ticks. Each lost member
 * can trigger only one such attempt per backoff interval, because a member that we refuse to admit keeps sending.
 */
export class LostMembers {
  readonly #random: Random;
  readonly #tickMs: number;
  /** In the order of their failure. */
  readonly #byName = new Map<string, Entry>();
  /**
   * This member's share of the cluster's attempts, added up over the ticks. An attempt is made whenever it reaches 1.
   * It starts at a random value, so that members take turns.
   */
  #due = 0;
  /** What the last tick has added to `#due`. */
  #share = 0;
  /** The last lost member whose address sent a packet in this tick. */
  #heard: Entry | null = null;

  /** @param tickMs - time between two calls of {@link next} */
  constructor(random: Random, tickMs: number) {
    this.#random = random;
    this.#tickMs = tickMs;
  }

  get size(): number {
    return this.#byName.size;
  }

  /** @param since - clock time of the failure */
  add({ name, address }: Peer, since: number): void {
    if (this.#byName.size === 0) this.#due = randomFraction(this.#random);
    // When many fail at once, the jitter makes each member start with a different target.
    const pingedAt = since - randomFraction(this.#random) * this.#tickMs;
    this.#byName.delete(name);
    this.#byName.set(name, { name, address, since, pingedAt, skippedAt: -Infinity });
    const [oldest] = this.#byName.keys();
    if (oldest !== undefined && this.#byName.size > MAX_LOST) this.#byName.delete(oldest);
  }

  get(name: string): Peer | undefined {
    return this.#byName.get(name);
  }

  names(): string[] {
    return [...this.#byName.keys()];
  }

  addresses(): Address[] {
    return [...this.#byName.values()].map(({ address }) => address);
  }

  /** Notes whether a member's host has refused an attempt. */
  noteAttempt(name: string, isClosed: boolean): void {
    const lost = this.#byName.get(name);
    if (lost !== undefined) lost.isClosed = isClosed;
  }

  hasEnded(name: string): boolean {
    return this.#byName.get(name)?.isClosed === true;
  }

  hasAddress(address: Address): boolean {
    return [...this.#byName.values()].some((lost) => sameAddress(lost.address, address));
  }

  delete(name: string): void {
    this.#byName.delete(name);
  }

  /** @returns whether the next tick must look at a lost member that has sent a packet */
  heardFrom(from: Address): boolean {
    for (const lost of this.#byName.values()) {
      if (sameAddress(lost.address, from)) this.#heard = lost;
    }
    return this.#heard !== null;
  }

  /** How many ticks can be left out before it is this member's turn, unless a member is added or heard. */
  get spareTicks(): number {
    return Math.min(Math.ceil((1 - this.#due) / this.#share) - 1, MAX_PAUSE_TICKS);
  }

  /** Counts ticks that were left out. */
  skip(ticks: number): void {
    this.#due += ticks * this.#share;
  }

  /**
   * Returns the member to contact in this tick, or null for none.
   *
   * @param memberCount - members on our side, including this node
   * @param now - clock time
   */
  next(memberCount: number, now: number): Peer | null {
    for (const { name, since } of this.#byName.values()) {
      if (now - since >= RETENTION_MS) this.#byName.delete(name);
    }
    const all = [...this.#byName.values()];
    const heard = all.find((lost) => lost === this.#heard);
    this.#heard = null;
    const pauseTicks = ({ since }: Entry): number =>
      Math.min(Math.max(1, (now - since) / this.#tickMs / PAUSES_WHILE_LOST), MAX_PAUSE_TICKS);
    const pingsPerTick = all.reduce((sum, lost) => sum + 1 / pauseTicks(lost), 0);
    this.#share = pingsPerTick / Math.max(1, all.length, memberCount);
    this.#due += this.#share;
    if (this.#due >= 1) {
      const overdue = (lost: Entry): number => (now - lost.pingedAt) / pauseTicks(lost);
      const first = all.reduce((a, b) => (overdue(b) > overdue(a) ? b : a));
      this.#due %= 1;
      first.pingedAt = now;
      return first;
    }
    if (heard === undefined || pauseTicks(heard) === 1) return null;
    if (now - heard.skippedAt < pauseTicks(heard) * this.#tickMs) return null;
    heard.skippedAt = now;
    return heard;
  }
}

const MAX_LOST = 64;
/** Attempts to reconnect stop after a day. */
const RETENTION_MS = 86_400_000;
/** The delay between attempts is the time since the failure divided by this number. */
const PAUSES_WHILE_LOST = 60;
const MAX_PAUSE_TICKS = 20;

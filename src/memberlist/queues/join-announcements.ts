import type { Address } from '../../runtime/index.ts';
import { sameAddress } from '../../runtime/index.ts';
import type { MemberRecord } from '../members/member.ts';
import { COMPOUND_PART_BYTES } from '../../codec/index.ts';

/*
 * The announcement of a newcomer (a new member's alive claim) travels around the gossip ring instead of by random
 * gossip. The ring is the members sorted by name into a circle, so each has two neighbours (`MemberTable.neighbours`).
 *
 * Random gossip needs about 16 copies per member to miss only one member in a million. This needs three: one to each
 * neighbour, and one to a random member so that the announcement also jumps across the ring. A member misses it only if
 * both neighbours fail to reach it. A neighbour relays the announcement to us too, and that copy (its echo) serves as
 * an ack. If the echo does not arrive, because of loss or a dead neighbour, the announcement is resent up to the usual
 * retransmit limit.
 *
 *   first    to both neighbours and random members, batched so that a mass start shares packets
 *   repeats  on each gossip tick, to current neighbours that have not echoed, and to a random member
 *   echoes   to a neighbour that sends an announcement we already discarded, since it repeats until we echo
 *
 * The ring works only if every member relays every announcement. A member that learned of a newcomer by push/pull has
 * not relayed it yet, so it treats the announcement as new when it arrives.
 *
 * Invariants: at most one claim per name is queued, here or in the broadcast queue, and it matches our
 * record. It is kept for a while after sending, to reach a new neighbour or answer a repeat. It is sent
 * no more often than a claim in the broadcast queue. Claims dropped at the queue cap are left to push/pull.
 *
 * Correctness does not need the ring. It only saves most of the traffic when many nodes start together.
 *
 * Only newcomers are announced this way. Accusations and refutations race a timer, so they use random gossip.
 *
 * @remarks Demers et al. 1987, rumor mongering with feedback. Table events are relayed in the same way.
 */

/** A queued announcement, and the neighbours known to have it. */
interface Announcement {
  readonly message: Uint8Array;
  sends: number;
  /** Clock time of the last send. */
  sentAt: number;
  /** The last two neighbours that sent it to us. */
  receivedFrom: readonly MemberRecord[];
  /** The last two neighbours we sent it to. We assume it arrived unless they repeat it. */
  sentTo: readonly MemberRecord[];
  /** Whether we have already reacted to a neighbour's repeat. */
  hasEchoed: boolean;
}

/** Announcements to resend to one or both neighbours. */
export interface Repeat {
  readonly to: readonly MemberRecord[];
  readonly messages: readonly Uint8Array[];
  /** Whether a recipient has yet to echo one of the messages. If false, this packet is only our echo. */
  readonly awaitsEcho: boolean;
}

/** The queue of newcomer announcements. */
export class JoinAnnouncements {
  readonly #neighbours: () => readonly MemberRecord[];
  readonly #sendLimit: () => number;
  /** Never sent, in the order of arrival. */
  readonly #fresh = new Map<string, Announcement>();
  /** Sent, ordered by last send. */
  readonly #sent = new Map<string, Announcement>();
  /**
   * Claims that both neighbours have, ordered by last send. They need no repeat, but are kept for a while in case a
   * neighbour repeats one or a new neighbour appears.
   */
  readonly #settled = new Map<string, Announcement>();
  /** Names learned by push/pull that we have not relayed around the gossip ring. */
  readonly #unrelayed = new Set<string>();
  #unrelayedSince = 0;

  /** @param sendLimit - returns the maximum number of sends per claim */
  constructor(neighbours: () => readonly MemberRecord[], sendLimit: () => number) {
    this.#neighbours = neighbours;
    this.#sendLimit = sendLimit;
  }

  get length(): number {
    return this.#fresh.size + this.#sent.size + this.#settled.size;
  }

  /** Whether any claim has not been sent yet. */
  get hasFresh(): boolean {
    return this.#fresh.size > 0;
  }

  /** Whether gossip rounds have anything to resend or expire. */
  get needsRounds(): boolean {
    return this.length > 0 || this.#unrelayed.size > 0;
  }

  /** Adds a claim, replacing any claim about the same name. */
  add(name: string, message: Uint8Array): void {
    this.drop(name);
    this.#unrelayed.delete(name);
    this.#fresh.set(name, unsent(message));
  }

  drop(name: string): void {
    this.#fresh.delete(name);
    this.#sent.delete(name);
    this.#settled.delete(name);
  }

  /** Drops `count` claims, starting with those already sent. */
  dropSome(count: number): void {
    let left = count;
    for (const entries of [this.#settled, this.#sent, this.#fresh]) {
      for (const name of entries.keys()) {
        if (left <= 0) return;
        entries.delete(name);
        left -= 1;
      }
    }
  }

  clear(): void {
    this.dropSome(Infinity);
    this.#unrelayed.clear();
  }

  /** Records a newcomer that we learned of by push/pull and have not relayed. */
  markUnrelayed(name: string, now: number): void {
    if (this.#unrelayed.size === 0) this.#unrelayedSince = now;
    this.#unrelayed.add(name);
  }

  isUnrelayed(name: string): boolean {
    return this.#unrelayed.has(name);
  }

  /** Clears the unrelayed names if the oldest was added by `until`. Their announcements have spread by now. */
  expireUnrelayed(until: number): void {
    if (this.#unrelayed.size > 0 && this.#unrelayedSince <= until) this.#unrelayed.clear();
  }

  /**
   * Records that a packet carried the queued claim about a name. From a neighbour, this counts as an echo.
   *
   * @returns false if no claim about the name is queued
   */
  received(name: string, from: Address): boolean {
    const entry = this.#settled.get(name) ?? this.#sent.get(name) ?? this.#fresh.get(name);
    if (entry === undefined) return false;
    const neighbour = this.#neighbours().find(({ address }) => sameAddress(address, from));
    if (neighbour === undefined) return true;
    if (!entry.receivedFrom.includes(neighbour)) {
      const last = entry.receivedFrom.at(-1);
      entry.receivedFrom = last === undefined ? [neighbour] : [last, neighbour];
    } else if (neighbour.name !== name && !entry.hasEchoed) {
      // A repeat means that this neighbour missed our echo, unless it is announcing itself.
      entry.hasEchoed = true;
      entry.sentTo = entry.sentTo.filter((each) => each !== neighbour);
    }
    if (!entry.sentTo.includes(neighbour) && this.#settled.delete(name))
      this.#sent.set(name, entry);
    return true;
  }

  /**
   * Queues an echo of an already discarded claim, only for the neighbour that just sent it.
   *
   * @param message - returns the encoded claim, or null if it does not fit in a packet
   * @returns whether an echo was queued
   */
  echo(name: string, from: Address, now: number, message: () => Uint8Array | null): boolean {
    const neighbours = this.#neighbours();
    const sender = neighbours.find(({ address }) => sameAddress(address, from));
    if (sender === undefined || sender.name === name) return false;
    const bytes = message();
    if (bytes === null) return false;
    const sentTo = neighbours.filter((each) => each !== sender);
    this.#sent.set(name, unsent(bytes, now, neighbours, sentTo));
    return true;
  }

  /** Takes one packet's worth of unsent claims and marks them as sent. */
  takeFresh(roomBytes: number, now: number): Uint8Array[] {
    const neighbours = this.#neighbours();
    const messages: Uint8Array[] = [];
    let left = roomBytes - COMPOUND_PART_BYTES;
    for (const [name, entry] of this.#fresh) {
      if (entry.message.length > left && messages.length > 0) break;
      this.#fresh.delete(name);
      // The claim may no longer fit in any packet, for example because encryption was turned on.
      if (entry.message.length > left) continue;
      left -= entry.message.length + COMPOUND_PART_BYTES;
      messages.push(entry.message);
      this.#noteSent(name, entry, neighbours, now);
    }
    return messages;
  }

  /**
   * Takes one packet's worth of claims that a neighbour has not echoed or still needs our echo for.
   * Also expires claims that need no more repeats.
   *
   * @param pauseMs - skip claims sent more recently than this, since their echo may still arrive
   * @returns null if there is nothing to resend
   */
  takeRepeat(roomBytes: number, now: number, pauseMs: number): Repeat | null {
    const neighbours = this.#neighbours();
    if (neighbours.length === 0) return null;
    for (const [name, { sentAt }] of this.#settled) {
      if (sentAt > now - KEPT_PAUSES * pauseMs) break;
      this.#settled.delete(name);
    }
    const limit = this.#sendLimit();
    const messages: Uint8Array[] = [];
    let to: readonly MemberRecord[] | null = null;
    let awaitsEcho = false;
    const maxBytes = roomBytes - COMPOUND_PART_BYTES;
    let left = maxBytes;
    let passes = LOOKAHEAD;
    for (const [name, entry] of this.#sent) {
      if (entry.sentAt > now - pauseMs || passes === 0) break;
      passes -= 1;
      if (entry.sends >= limit || entry.message.length > maxBytes) {
        this.#sent.delete(name);
        continue;
      }
      const lacking = neighbours.filter((neighbour) => {
        return !entry.receivedFrom.includes(neighbour) || !entry.sentTo.includes(neighbour);
      });
      if (lacking.length === 0) {
        this.#sent.delete(name);
        this.#settled.set(name, entry);
        continue;
      }
      // All claims in a packet go to the same neighbours. The others wait for the next packet.
      if (entry.message.length > left || !isSame((to ??= lacking), lacking)) continue;
      left -= entry.message.length + COMPOUND_PART_BYTES;
      messages.push(entry.message);
      awaitsEcho ||= lacking.some((each) => !entry.receivedFrom.includes(each));
      this.#noteSent(name, entry, lacking, now);
    }
    return to === null ? null : { to, messages, awaitsEcho };
  }

  #noteSent(name: string, entry: Announcement, to: readonly MemberRecord[], now: number): void {
    this.#sent.delete(name); // it goes to the end
    this.#sent.set(name, entry);
    entry.sends += 1;
    entry.sentAt = now;
    entry.sentTo =
      to.length > 1 ? to : [...entry.sentTo.filter((each) => !to.includes(each)), ...to].slice(-2);
  }
}

/** Creates an unsent entry. Avoids object spread, which would give each entry its own V8 shape. */
function unsent(message: Uint8Array, sentAt = 0, receivedFrom = NONE, sentTo = NONE): Announcement {
  return { message, sends: 0, sentAt, receivedFrom, sentTo, hasEchoed: false };
}

function isSame(a: readonly MemberRecord[], b: readonly MemberRecord[]): boolean {
  return a.length === b.length && a[0] === b[0];
}

const NONE: readonly MemberRecord[] = [];
/** How long a claim stays in `#settled`, in multiples of the `pauseMs` of `takeRepeat`. */
const KEPT_PAUSES = 10;
/** Maximum claims examined per packet. */
const LOOKAHEAD = 512;

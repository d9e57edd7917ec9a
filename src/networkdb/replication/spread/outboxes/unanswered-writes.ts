import type { Timer } from '../../../../runtime/index.ts';
import { LATE_STATUS_MS } from '../../../links/link.ts';
import type { Links } from '../../../links/links.ts';
import type { Uses } from '../../../replica/context.ts';
import { distanceMs } from '../../../replica/peers/distance.ts';
import type { TableLane } from './table-lane.ts';

/*
 * Notices that a member no longer answers on its link, long before the link gives up. It remembers the keys that were
 * written since the member was last heard, so that their writes can go another way. It reports them when the member
 * falls silent, and keeps them until it is heard again, in case the link turns out to be broken for good.
 *
 * A member is not blamed for the time that this node's own uplink or event loop takes. Sending the writes another way
 * would then only put more copies into the same queue.
 */

type Context = Uses<'clock' | 'life' | 'membership'>;

/** The keys of the unanswered writes, by lane (the queue of one table on the link). */
export type LaneKeys = Map<TableLane, string[]>;

/**
 * A member counts as silent if it is not heard within these times. `OPENING_MS` applies after a dial, `PROMPT_MS` after
 * a write that would otherwise have gone in a packet, `BARRIER_ACK_MS` after a flush has asked for an acknowledgement,
 * and `ACKNOWLEDGEMENT_MS` after other writes on an open link.
 *
 * A member that reports a stall of its event loop gets that much longer, up to the longest of these times. A distant
 * member gets its round trips added instead, if that gives it more time.
 */
export const OPENING_MS = 500;
export const PROMPT_MS = 200;
export const BARRIER_ACK_MS = 250;
export const ACKNOWLEDGEMENT_MS: number = LATE_STATUS_MS + BARRIER_ACK_MS;

/**
 * The most keys that are remembered per lane. A lane sends no more writes than this without an answer, because its flow
 * control window is full by then. Later writes are still in its queue.
 */
const MAX_KEYS = 32_768;

/**
 * A member gets at least this many times the delay of the uplink to answer. A dial passes the uplink's queue twice, and
 * the delay varies.
 */
const UPLINK_DELAYS = 3;

/**
 * While a stall or a slow uplink explains a late answer, the check is repeated this often, because that can end at any
 * time.
 */
const RECHECK_MS = 50;

/** Watches the link to one member. */
export class UnansweredWrites {
  readonly #state: Context;
  readonly #links: Links;
  readonly #member: string;
  readonly #onSilent: (unanswered: readonly LaneKeys[]) => void;
  /** `#older` has the keys that were written before the last check, and `#newer` those written since. */
  #older: LaneKeys = new Map();
  #newer: LaneKeys = new Map();
  /** While the member is silent: the keys that have been reported, and those written since. */
  #reported: readonly LaneKeys[] = [];
  #whileSilent: LaneKeys = new Map();
  /** When we sent the message whose answer the scheduled check expects. */
  #askedAt = 0;
  #askedTimeoutMs = 0;
  #lastSentAt = 0;
  #answerTimeoutMs = 0;
  #check: { readonly at: number; timer: Timer } | null = null;
  #silentSince: number | null = null;

  constructor(
    state: Context,
    links: Links,
    member: string,
    onSilent: (unanswered: readonly LaneKeys[]) => void,
  ) {
    this.#state = state;
    this.#links = links;
    this.#member = member;
    this.#onSilent = onSilent;
  }

  /** Whether an answer is overdue, and nothing has come since. */
  get isSilent(): boolean {
    if (this.#silentSince === null) return false;
    if (this.#links.heardAt(this.#member) < this.#silentSince) return true;
    this.#silentSince = null;
    this.#forgetUnanswered();
    return false;
  }

  /** Remembers a key until the member is heard. */
  note(lane: TableLane, key: string): void {
    const byLane = this.isSilent ? this.#whileSilent : this.#newer;
    const keys = byLane.get(lane);
    if (keys === undefined) byLane.set(lane, [key]);
    else if (keys.length < MAX_KEYS) keys.push(key);
  }

  /** Notes that something has been sent to the member, which should therefore be heard within `withinMs`. */
  expect(withinMs: number): void {
    if (this.isSilent) return;
    const now = this.#state.clock.now();
    this.#lastSentAt = now;
    this.#answerTimeoutMs = withinMs;
    if (this.#check !== null && this.#check.at <= now + withinMs) return;
    this.#askedAt = now;
    this.#askedTimeoutMs = withinMs;
    this.#checkIn(withinMs);
  }

  /**
   * Call this when the connection has closed. If an answer is expected, the member counts as silent from now on. It is
   * probed only if the next connection brings no answer either, because a change of keys closes every link of a healthy
   * cluster.
   */
  interrupted(): void {
    if (this.#check === null) return;
    this.#fallSilent();
    this.#state.life.after(BARRIER_ACK_MS, () => {
      if (this.isSilent) this.#probe();
    });
  }

  /** Returns and forgets all keys that a silent member may lack. Returns none if the member is not silent. */
  takeUnanswered(): readonly LaneKeys[] {
    const unanswered = this.isSilent ? [...this.#reported, this.#whileSilent] : [];
    this.#forgetUnanswered();
    return unanswered;
  }

  /** Cancels the scheduled check. @returns the keys that it remembered */
  stop(): readonly LaneKeys[] {
    const keys = [this.#older, this.#newer];
    this.#check?.timer.cancel();
    this.#check = null;
    this.#older = new Map();
    this.#newer = new Map();
    return keys;
  }

  /**
   * Schedules the check. Unless the member has been heard, it runs only after pending input has been read, so that a
   * stall of our own event loop is not blamed on the member.
   */
  #checkIn(delayMs: number): void {
    const { clock, life } = this.#state;
    this.#check?.timer.cancel();
    const check = {
      at: clock.now() + delayMs,
      timer: life.after(delayMs, () => {
        if (this.#links.heardAt(this.#member) > this.#askedAt) this.#judge();
        else check.timer = clock.afterPendingInput(() => this.#judge());
      }),
    };
    this.#check = check;
  }

  #fallSilent(): void {
    this.#silentSince = this.#state.clock.now();
    this.#reported = this.stop();
    this.#onSilent(this.#reported);
  }

  #probe(): void {
    this.#state.membership.pings.overdue(this.#member);
  }

  #forgetUnanswered(): void {
    this.#reported = [];
    this.#whileSilent = new Map();
  }

  /**
   * Returns the time until which a stall, the distance or our own uplink explains why the member has not been heard.
   */
  #excusedUntil(): number {
    const [links, askedAt] = [this.#links, this.#askedAt];
    const answerMs = this.#askedTimeoutMs + links.memberStallMs(this.#member);
    const tripCount = links.isOpen(this.#member) ? 1 : 2;
    const distantMs = this.#askedTimeoutMs + tripCount * distanceMs(this.#state, this.#member);
    const answerTimeoutMs = Math.max(Math.min(answerMs, ACKNOWLEDGEMENT_MS), distantMs);
    const uplinkMs = UPLINK_DELAYS * links.uplinkDelayMs(askedAt);
    return askedAt + Math.max(answerTimeoutMs + links.stallMs(askedAt), uplinkMs);
  }

  #judge(): void {
    const { clock, life } = this.#state;
    const heardAt = this.#links.heardAt(this.#member);
    if (life.isClosed || heardAt > this.#lastSentAt) this.stop();
    else if (heardAt > this.#askedAt) {
      this.#older = this.#newer;
      this.#newer = new Map();
      this.#askedAt = this.#lastSentAt;
      this.#askedTimeoutMs = this.#answerTimeoutMs;
      this.#checkIn(Math.max(0, this.#askedAt + this.#answerTimeoutMs - clock.now()));
    } else {
      const excusedMs = this.#excusedUntil() - clock.now();
      if (excusedMs >= 1) return this.#checkIn(Math.min(excusedMs, RECHECK_MS));
      this.#probe();
      this.#fallSilent();
    }
  }
}

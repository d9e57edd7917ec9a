import type { Timer } from '../../../runtime/index.ts';
import type { Links } from '../../links/links.ts';
import type { Uses } from '../../replica/context.ts';
import type { TableLane } from './table-lane.ts';

/*
 * Notices that a member no longer answers on its link, long before the link gives up. It remembers the keys that were
 * written since the member was last heard, so that their writes can go another way.
 */

type Context = Uses<'clock' | 'life'>;

/** By lane. */
export type LaneKeys = Map<TableLane, string[]>;

/** Keys beyond this are left to comparison. */
const MAX_KEYS = 4_096;

/** Watches the link to one member. */
export class SilenceWatch {
  readonly #state: Context;
  readonly #links: Links;
  readonly #member: string;
  readonly #onSilent: (unanswered: readonly LaneKeys[]) => void;
  /** The keys written before the last check, and since. */
  #older: LaneKeys = new Map();
  #newer: LaneKeys = new Map();
  /** An answer is expected to what was sent at this time. */
  #askedAt = 0;
  #lastSentAt = 0;
  #patienceMs = 0;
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
    return false;
  }

  /** Remembers a key until the member is heard. */
  note(lane: TableLane, key: string): void {
    // The router has other ways for the writes to a member that it knows to be silent.
    if (this.isSilent) return;
    const keys = this.#newer.get(lane);
    if (keys === undefined) this.#newer.set(lane, [key]);
    else if (keys.length < MAX_KEYS) keys.push(key);
  }

  /** Says that something has been sent, and within what time the member should be heard. */
  expect(withinMs: number): void {
    if (this.isSilent) return;
    const now = this.#state.clock.now();
    this.#lastSentAt = now;
    this.#patienceMs = withinMs;
    if (this.#check !== null && this.#check.at <= now + withinMs) return;
    this.#askedAt = now;
    this.#checkIn(withinMs);
  }

  /** Ends the watch. @returns the keys that it remembered */
  stop(): readonly LaneKeys[] {
    const keys = [this.#older, this.#newer];
    this.#check?.timer.cancel();
    this.#check = null;
    this.#older = new Map();
    this.#newer = new Map();
    return keys;
  }

  /**
   * Schedules the check. It runs only after pending input has been read, so that a stall of our own event loop is not
   * blamed on the member.
   */
  #checkIn(delayMs: number): void {
    const { clock, life } = this.#state;
    this.#check?.timer.cancel();
    const check = {
      at: clock.now() + delayMs,
      timer: life.after(delayMs, () => {
        check.timer = clock.afterPendingInput(() => this.#judge());
      }),
    };
    this.#check = check;
  }

  #judge(): void {
    const { clock, life } = this.#state;
    const heardAt = this.#links.heardAt(this.#member);
    if (life.isClosed || heardAt > this.#lastSentAt) this.stop();
    else if (heardAt > this.#askedAt) {
      this.#older = this.#newer;
      this.#newer = new Map();
      this.#askedAt = this.#lastSentAt;
      this.#checkIn(Math.max(0, this.#askedAt + this.#patienceMs - clock.now()));
    } else {
      this.#silentSince = clock.now();
      this.#onSilent(this.stop());
    }
  }
}

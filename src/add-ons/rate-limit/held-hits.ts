import type { Clock } from '../../runtime/index.ts';
import type { Counts, Row } from './counts.ts';
import type { Limits } from './message.ts';
import type { Windows } from './windows.ts';

/*
 * A message costs more than all the hits in it. So a busy member holds hits back, for as long as their keys are far
 * from the limit.
 *
 * A key is far from its limit if the distance is at least four times what all members would hold if each held as much
 * as this one, and four times what the key has moved since the first held hit. The member checks that at each hit and
 * at each news of the key, and sends everything once it fails for one key.
 *
 * So all members together hold at most a quarter of what a key has left, and send it once they hear that a further
 * fifth has been used. To gain that quarter, a client must use the remaining half within two batches and two trips.
 * An even burst at that rate can gain as much without any holding: the hits of one batch and one trip.
 *
 * A member sees a fast key late, by a trip or by a peer's stall, and so takes it for farther from its limit than it is.
 * So once a held key has failed the check, its hits are not held for a while.
 *
 * All this assumes that a key moves in small steps. A client whose hits cost more than 1 can use up the rest with a
 * single hit, so those are never held.
 */

/** The longest time between two messages of a member that holds hits. */
export const HOLD_MS = 100;
const MARGIN = 4;
/** How long the hits of a fast key are not held. */
const FAST_MS = 500;
/** Below this limit a single hit matters, and none is held. */
const SMALLEST_LIMIT = 50;
/** A member is busy once it has counted 20 hits in every 200 ms, for half a second. */
const BUSY = { hits: 20, withinMs: 200, forMs: 500 };

interface Held {
  hits: number;
  readonly limit: number;
  /** The key's total before the first of these hits. */
  readonly start: number;
}

/** Decides which of a member's hits may wait for {@link HOLD_MS}. */
export class HeldHits {
  readonly #clock: Clock;
  readonly #windows: Windows;
  readonly #held = new Map<string, Held>();
  /** Until when each key counts as fast, the earliest first. */
  readonly #fast = new Map<string, number>();
  readonly #limitsOfPeers = new Map<string, Limits | undefined>();
  #ownLimits: Limits | undefined = [];
  /** A key may be checked against the limit of any call on any member, so it must be far from all of them. */
  #allLimits: Limits | undefined = [];
  #steadySince = -Infinity;
  /** When the last full number of `BUSY.hits` was reached, and the hits since then. */
  #markedAt = -Infinity;
  #hitsSinceMark = 0;

  constructor(clock: Clock, windows: Windows) {
    this.#clock = clock;
    this.#windows = windows;
  }

  /** The limits of this member's calls, to tell the others. */
  get ownLimits(): Limits | undefined {
    return this.#ownLimits;
  }

  get isEmpty(): boolean {
    return this.#held.size === 0;
  }

  /** Notes a limit that may apply to any key: Infinity if it is not known. @returns whether `ownLimits` has changed */
  noteLimit(limit: number): boolean {
    const own = this.#ownLimits;
    if (own === undefined || (own.length === 2 && own[0] <= limit && limit <= own[1])) return false;
    this.#ownLimits = joined(own, allowsHolding(limit) ? [limit, limit] : undefined);
    this.#joinLimits();
    return true;
  }

  /** Notes a hit that has just been counted. @returns whether it may wait */
  add(key: string, cost: number, limit: number): boolean {
    if (!this.#staysBusy() || !allowsHolding(limit) || this.#allLimits === undefined) return false;
    if (cost > 1 || this.#fast.has(key)) return false;
    const { counts } = this.#windows.current();
    const held = this.#held.get(key) ?? { hits: 0, limit, start: counts.total(key) - cost };
    held.hits += cost;
    if (held.limit !== limit || !this.#staysFar(key, held, counts)) return false;
    this.#held.set(key, held);
    return true;
  }

  /** Notes a member's limits, and its rows once they are merged. @returns whether held hits must leave */
  hear(member: string, limits: Limits | undefined, rows: readonly Row[]): boolean {
    const known = this.#limitsOfPeers.get(member);
    const isSame = this.#limitsOfPeers.has(member) && String(known) === String(limits);
    if (!isSame) {
      this.#limitsOfPeers.set(member, limits);
      this.#joinLimits();
      return !this.isEmpty;
    }
    if (this.isEmpty) return false;
    const { counts } = this.#windows.current();
    // Past `maxKeys`, a row can change the totals of keys that it does not name.
    if (counts.isFull) return true;
    return rows.some(([key]) => {
      const held = this.#held.get(key);
      return held !== undefined && !this.#staysFar(key, held, counts);
    });
  }

  forget(member: string): void {
    if (this.#limitsOfPeers.delete(member)) this.#joinLimits();
  }

  /** Notes that all hits have left. */
  clear(): void {
    this.#held.clear();
    const now = this.#clock.now();
    for (const [key, until] of this.#fast) {
      if (until > now) break;
      this.#fast.delete(key);
    }
  }

  #joinLimits(): void {
    this.#allLimits = [...this.#limitsOfPeers.values()].reduce(joined, this.#ownLimits);
  }

  /** Whether a key is far from its limit. A held key that no longer is counts as fast. */
  #staysFar(key: string, { hits, limit, start }: Held, counts: Counts): boolean {
    const windows = this.#windows;
    // The hits of a window that has ended may no longer be sent.
    if (counts.isFull || windows.remainingMs <= HOLD_MS) return false;
    const [lowest = limit, highest = limit] = this.#allLimits ?? [];
    const total = counts.total(key);
    const sliding = total + (windows.previous?.counts.total(key) ?? 0) * windows.previousWeight;
    const distance = Math.max(Math.min(lowest, limit) - sliding, total - Math.max(highest, limit));
    const members = this.#limitsOfPeers.size + 1;
    if (distance >= MARGIN * Math.max(members * hits, Math.abs(total - start))) return true;
    if (this.#held.has(key) && !this.#fast.has(key))
      this.#fast.set(key, this.#clock.now() + FAST_MS);
    return false;
  }

  /** Counts a hit towards the load. */
  #staysBusy(): boolean {
    const now = this.#clock.now();
    const hasPaused = now - this.#markedAt > BUSY.withinMs;
    if (hasPaused) this.#steadySince = now;
    this.#hitsSinceMark += 1;
    if (hasPaused || this.#hitsSinceMark >= BUSY.hits)
      [this.#markedAt, this.#hitsSinceMark] = [now, 0];
    return now - this.#steadySince >= BUSY.forMs;
  }
}

function allowsHolding(limit: number): boolean {
  return limit >= SMALLEST_LIMIT && limit < Infinity;
}

function joined(one: Limits | undefined, other: Limits | undefined): Limits | undefined {
  if (one === undefined || other === undefined) return undefined;
  const all = [...one, ...other];
  return all.length === 0 ? [] : [Math.min(...all), Math.max(...all)];
}

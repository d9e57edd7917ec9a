import type { Arriving, Space } from '../../../../codec/index.ts';
import { MAX_ARRIVING } from '../../../../codec/index.ts';
import type { Clock } from '../../../../runtime/index.ts';

/*
 * How far links have got with each owner's writes. A link brings writes in about the order in which they were made. So
 * while it keeps bringing an owner's writes, the later ones are still queued for this node, and a repair that fetched
 * them from another member would only add a copy.
 *
 * This never holds up the repair of a lost write for long: the link either passes that write's time, or falls quiet.
 *
 * A rewritten key keeps its place in a queue, and each table has its own queue. So the position of a link is the lowest
 * time among the writes that it has brought in the current and the previous period.
 */

/** An owner's writes have stopped arriving once none has come for this long. */
const PERIOD_MS = 1_000;

/** Bounds the memory. The writes of further spaces are repaired as if no link brought them. */
const MAX_SPACES = 1_024;

interface Position {
  arrivedAt: number;
  periodBeganAt: number;
  /** The lowest Lamport times of the current and the previous period. */
  lowest: number;
  lowestBefore: number;
}

/** The owners whose writes are arriving by link. */
export class Arrivals {
  readonly #clock: Clock;
  /** By space, then by owner. */
  readonly #spaces = new Map<Space, Map<string, Position>>();
  #sweptAt = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Notes that a link has brought a write. */
  note(space: Space, owner: string, time: number): void {
    const now = this.#clock.now();
    const position = this.#spaces.get(space)?.get(owner);
    if (position === undefined) return this.#add(space, owner, time, now);
    if (now - position.periodBeganAt >= PERIOD_MS) {
      position.lowestBefore = now - position.arrivedAt < PERIOD_MS ? position.lowest : Infinity;
      position.lowest = time;
      position.periodBeganAt = now;
    } else if (time < position.lowest) position.lowest = time;
    position.arrivedAt = now;
  }

  /** Returns the owners whose writes to a space are arriving, each with the time that its link has reached. */
  in(space: Space): Arriving[] {
    const now = this.#clock.now();
    return [...(this.#spaces.get(space) ?? [])]
      .filter(([, { arrivedAt }]) => now - arrivedAt < PERIOD_MS)
      .map(([owner, { lowest, lowestBefore }]) => ({
        owner,
        from: Math.min(lowest, lowestBefore),
      }));
  }

  #add(space: Space, owner: string, time: number, now: number): void {
    if (now - this.#sweptAt >= PERIOD_MS) this.#sweep(now);
    const owners = this.#spaces.get(space) ?? new Map<string, Position>();
    if (owners.size === 0 ? this.#spaces.size >= MAX_SPACES : owners.size >= MAX_ARRIVING) return;
    owners.set(owner, { arrivedAt: now, periodBeganAt: now, lowest: time, lowestBefore: Infinity });
    this.#spaces.set(space, owners);
  }

  #sweep(now: number): void {
    this.#sweptAt = now;
    for (const [space, owners] of this.#spaces) {
      for (const [owner, { arrivedAt }] of owners) {
        if (now - arrivedAt >= PERIOD_MS) owners.delete(owner);
      }
      if (owners.size === 0) this.#spaces.delete(space);
    }
  }
}

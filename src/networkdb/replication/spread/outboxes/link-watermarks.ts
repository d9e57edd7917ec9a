import type { Arriving, Keyspace } from '../../../../codec/index.ts';
import { MAX_ARRIVING } from '../../../../codec/index.ts';
import type { Clock } from '../../../../runtime/index.ts';

/*
 * Keeps a low watermark for each owner: the Lamport time up to which links have delivered its writes. A link brings
 * writes in about the order in which they were made. So while it keeps bringing an owner's writes, the later ones are
 * still queued for this node, and a repair that fetched them from another member would only add a copy.
 *
 * This never holds up the repair of a lost write for long: either the watermark rises above that write's time, or the
 * owner's writes stop arriving and the watermark is dropped.
 *
 * The order is only approximate, because a rewritten key keeps its place in a queue, and each table has its own queue.
 * So the watermark is not the latest time, but the lowest among the writes that have arrived in the current and the
 * previous period.
 */

/** The length of a period. An owner's writes also count as no longer arriving once none has come for this long. */
const PERIOD_MS = 1_000;

/**
 * The most keyspaces that have watermarks, which bounds the memory. The writes of further keyspaces are repaired as if
 * no link brought them.
 */
const MAX_KEYSPACES = 1_024;

interface Watermark {
  arrivedAt: number;
  periodBeganAt: number;
  /** The lowest Lamport times of the current and the previous period. */
  lowest: number;
  lowestBefore: number;
}

/** The owners whose writes are arriving by link. */
export class LinkWatermarks {
  readonly #clock: Clock;
  /** By keyspace, then by owner. */
  readonly #keyspaces = new Map<Keyspace, Map<string, Watermark>>();
  #sweptAt = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Notes that a link has brought a write. */
  note(keyspace: Keyspace, owner: string, time: number): void {
    const now = this.#clock.now();
    const watermark = this.#keyspaces.get(keyspace)?.get(owner);
    if (watermark === undefined) return this.#add(keyspace, owner, time, now);
    if (now - watermark.periodBeganAt >= PERIOD_MS) {
      watermark.lowestBefore = now - watermark.arrivedAt < PERIOD_MS ? watermark.lowest : Infinity;
      watermark.lowest = time;
      watermark.periodBeganAt = now;
    } else if (time < watermark.lowest) watermark.lowest = time;
    watermark.arrivedAt = now;
  }

  /** Returns the owners whose writes to a keyspace are arriving, each with the time that its link has reached. */
  in(keyspace: Keyspace): Arriving[] {
    const now = this.#clock.now();
    return [...(this.#keyspaces.get(keyspace) ?? [])]
      .filter(([, { arrivedAt }]) => now - arrivedAt < PERIOD_MS)
      .map(([owner, { lowest, lowestBefore }]) => ({
        owner,
        from: Math.min(lowest, lowestBefore),
      }));
  }

  #add(keyspace: Keyspace, owner: string, time: number, now: number): void {
    if (now - this.#sweptAt >= PERIOD_MS) this.#sweep(now);
    const owners = this.#keyspaces.get(keyspace) ?? new Map<string, Watermark>();
    if (owners.size === 0 ? this.#keyspaces.size >= MAX_KEYSPACES : owners.size >= MAX_ARRIVING)
      return;
    owners.set(owner, { arrivedAt: now, periodBeganAt: now, lowest: time, lowestBefore: Infinity });
    this.#keyspaces.set(keyspace, owners);
  }

  #sweep(now: number): void {
    this.#sweptAt = now;
    for (const [keyspace, owners] of this.#keyspaces) {
      for (const [owner, { arrivedAt }] of owners) {
        if (now - arrivedAt >= PERIOD_MS) owners.delete(owner);
      }
      if (owners.size === 0) this.#keyspaces.delete(keyspace);
    }
  }
}

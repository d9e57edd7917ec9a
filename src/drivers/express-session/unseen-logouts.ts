import type { LocalNode, Table, TableEntry } from '../../networkdb/index.ts';
import { randomBelow } from '../../runtime/index.ts';
import { ENDED_MS, keyInSlot, slotValueOf } from './format.ts';

/*
 * Logouts of sessions that no member is known to hold. Most never existed: anybody can request /logout, and
 * `regenerate()` at a login destroys an id that was never saved. A few are still on their way here.
 *
 * They are written to a fixed number of slots, and overwrite each other. Entries of their own would fill the store, and
 * deleting the oldest would only turn them into tombstones. Two members can pick the same slot at once, above all in a
 * partition, so each member also remembers the latest logouts that it has seen.
 */

const MAX_SLOTS = 10_000;
/** The slots take at most this share of a member's limits. */
const SHARE_OF_LIMITS = 0.1;
/** A generous estimate of what a slot costs. */
const SLOT_BYTES = 512;
/** A logout replaces the oldest of this many random slots. Always taking the very oldest would make members collide. */
const SAMPLED_SLOTS = 8;

/** The recent logouts of unknown sessions. The oldest give way. */
export class UnseenLogouts {
  readonly #node: LocalNode;
  readonly #slots: Table<string>;
  readonly #slotCount: number;
  /** When each logout ends, by the key of its session. The oldest come first. */
  readonly #deadlines = new Map<string, number>();
  /** When the markers end that this member wrote in place of slots. The oldest come first. */
  readonly #markerDeadlines: number[] = [];

  constructor(node: LocalNode, slots: Table<string>) {
    const { maxEntries, maxBytes } = node.limits;
    const fitting = SHARE_OF_LIMITS * Math.min(maxEntries, (maxBytes ?? Infinity) / SLOT_BYTES);
    this.#node = node;
    this.#slots = slots;
    this.#slotCount = Math.min(MAX_SLOTS, Math.ceil(fitting));
    const entries = [...slots.entries()].sort((a, b) => (a.expiresAt ?? 0) - (b.expiresAt ?? 0));
    for (const entry of entries) this.noteSlot(entry);
  }

  has(key: string, date: number): boolean {
    return (this.#deadlines.get(key) ?? 0) > date;
  }

  /**
   * Writes a logout to a slot. At `maxBytes` only empty values pass, so the caller must then write a marker instead.
   * Markers do not give way to newer ones, so a member allows only as many at a time as it has slots.
   *
   * @returns where the logout is kept
   * @throws StateError `ERR_TABLES_FULL` beyond that
   */
  add(key: string, date: number): 'slot' | 'marker' {
    const expiresAt = date + ENDED_MS;
    this.#remember(key, expiresAt);
    try {
      this.#slots.set(this.#oldSlot(), slotValueOf(key), { expiresAt });
      return 'slot';
    } catch (error) {
      if ((error as { code?: string }).code !== 'ERR_TABLES_FULL') throw error;
      while ((this.#markerDeadlines[0] ?? Infinity) <= date) this.#markerDeadlines.shift();
      if (this.#markerDeadlines.length >= this.#slotCount) throw error;
      this.#markerDeadlines.push(expiresAt);
      return 'marker';
    }
  }

  /** Takes a slot that any member has written. @returns the key of its session */
  noteSlot({ value, expiresAt }: Pick<TableEntry<string>, 'value' | 'expiresAt'>): string | null {
    const key = keyInSlot(value);
    if (key !== null) this.#remember(key, expiresAt ?? 0);
    return key;
  }

  #remember(key: string, expiresAt: number): void {
    if (this.has(key, expiresAt - 1)) return;
    this.#deadlines.delete(key);
    this.#deadlines.set(key, expiresAt);
    for (const oldest of this.#deadlines.keys()) {
      if (this.#deadlines.size <= this.#slotCount) break;
      this.#deadlines.delete(oldest);
    }
  }

  #oldSlot(): string {
    let oldest = { slot: '', expiresAt: Infinity };
    for (let count = 0; count < SAMPLED_SLOTS && oldest.expiresAt > 0; count += 1) {
      const slot = String(randomBelow(this.#node.random, this.#slotCount));
      const expiresAt = this.#slots.get(slot, { detail: true })?.expiresAt ?? 0;
      if (expiresAt < oldest.expiresAt) oldest = { slot, expiresAt };
    }
    return oldest.slot;
  }
}

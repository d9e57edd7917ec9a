import type { Clock } from '../../runtime/index.ts';
import { ExpiringSet } from '../../runtime/index.ts';

/*
 * The life cycle of an entry:
 *
 *   tracked ──> up ──> ended ──> gone
 *                └──> its process ended ──> unknown ──> grace period over ──> gone
 *                                              └──> same id tracked again, or the process is back ──> up
 *
 * An entry that is tracked again elsewhere keeps its slot, so readers see an update, not a leave and a join.
 */

/** One user, device or process that is present. */
export interface PresenceEntry<T> {
  /** The id passed to `track`. Several entries can share one, for example one per device or tab. */
  readonly id: string;
  readonly state: T;
  /** `unknown` when the process that tracked it has ended, and nobody has tracked it again yet. */
  readonly status: 'up' | 'unknown';
  /** Name of the member that tracks it, or last tracked it. */
  readonly member: string;
  /** Lamport time of the last write. A later write has a higher time. */
  readonly time: number;
}

/** Identifies an entry from its join to its leave. */
export interface Slot {
  key: string;
  /** Null once it has left. */
  present: PresenceEntry<Uint8Array> | null;
}

/** Receives the slots that changed. */
export interface RosterReader {
  changed(slot: Slot): void;
  end(): void;
}

/** This member's view of the entries of one topic. */
export class Roster {
  readonly readers: Set<RosterReader> = new Set();
  readonly #byKey = new Map<string, Slot>();
  readonly #byId = new Map<string, Set<Slot>>();
  readonly #unknown: ExpiringSet<Slot>;

  constructor(clock: Clock, graceMs: number) {
    this.#unknown = new ExpiringSet(clock, graceMs, ({ key }) => this.ended(key));
  }

  /** Yields the slots of all entries, or those of one id. */
  *slots(id?: string): Generator<Slot, void> {
    if (id !== undefined) yield* this.#byId.get(id) ?? [];
    else for (const group of this.#byId.values()) yield* group;
  }

  /** Adds or updates the entry of a key. */
  up(key: string, present: PresenceEntry<Uint8Array>): void {
    const { id, member, time } = present;
    const slot = this.#byKey.get(key) ?? this.#unknownSlot(id) ?? { key, present: null };
    const previous = slot.present;
    if (previous?.time === time && previous.status === 'up' && previous.member === member) return;
    if (previous === null) this.#byId.set(id, (this.#byId.get(id) ?? new Set()).add(slot));
    if (this.#unknown.items.delete(slot)) this.#byKey.delete(slot.key);
    slot.key = key;
    this.#byKey.set(key, slot);
    this.#set(slot, present);
  }

  /** Removes the entry of a key. */
  ended(key: string): void {
    const slot = this.#byKey.get(key);
    if (!slot?.present) return;
    const group = this.#byId.get(slot.present.id);
    group?.delete(slot);
    if (group?.size === 0) this.#byId.delete(slot.present.id);
    this.#byKey.delete(key);
    this.#unknown.items.delete(slot);
    this.#set(slot, null);
  }

  /** Marks an entry as unknown because its process is gone. */
  lost(key: string): void {
    const slot = this.#byKey.get(key);
    if (slot?.present?.status !== 'up') return;
    this.#unknown.add(slot);
    this.#set(slot, { ...slot.present, status: 'unknown' });
  }

  /** Stops the expiry timer and ends the watches. */
  stop(): void {
    this.#unknown.stop();
    for (const reader of this.readers) reader.end();
  }

  #unknownSlot(id: string): Slot | undefined {
    if (this.#unknown.items.size === 0) return undefined;
    for (const slot of this.slots(id)) if (slot.present?.status === 'unknown') return slot;
    return undefined;
  }

  #set(slot: Slot, present: Slot['present']): void {
    slot.present = present;
    for (const reader of this.readers) reader.changed(slot);
  }
}

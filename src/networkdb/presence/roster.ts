import type { Clock, Timer } from '../../runtime/index.ts';

/*
 * The life cycle of an entry:
 *
 *   tracked ──> up ──> ended ──> gone
 *                └──> its process ended ──> unknown ──> grace period over ──> gone
 *                                              └──> same id tracked again, or the process is back ──> up
 *
 * An entry that is tracked again elsewhere keeps its slot, so readers see an update, not a leave and a join.
 */

/** An immutable, undecoded presence entry. */
export interface RawEntry {
  readonly id: string;
  /** The member that tracks it, or last tracked it. */
  readonly member: string;
  readonly status: 'up' | 'unknown';
  /** Its value in the table. */
  readonly value: Uint8Array;
  /** Lamport time of the last write. */
  readonly time: number;
}

/** Identifies an entry from its join to its leave. */
export interface Slot {
  /** Null once it has left. */
  present: RawEntry | null;
}

/** Receives the slots that changed. */
export interface RosterReader {
  changed(slot: Slot): void;
  end(): void;
}

/** This member's view of the entries of one topic. */
export class Roster {
  readonly readers: Set<RosterReader> = new Set();
  readonly #clock: Clock;
  readonly #graceMs: number;
  readonly #byKey = new Map<string, Slot>();
  readonly #byId = new Map<string, Set<Slot>>();
  /** Unknown entries, ordered by the end of their grace period. */
  readonly #unknown = new Map<Slot, { readonly key: string; readonly endsAt: number }>();
  #timer: Timer | null = null;

  constructor(clock: Clock, graceMs: number) {
    this.#clock = clock;
    this.#graceMs = graceMs;
  }

  /** Keys of all entries, the unknown ones included. */
  keys(): readonly string[] {
    return [...this.#byKey.keys()];
  }

  /** Yields all entries, or those of one id. */
  *present(id?: string): Generator<RawEntry, void> {
    const groups = id === undefined ? this.#byId.values() : [this.#byId.get(id) ?? []];
    for (const group of groups) {
      for (const { present } of group) if (present !== null) yield present;
    }
  }

  /** Yields all occupied slots. */
  *slots(): Generator<Slot, void> {
    for (const group of this.#byId.values()) yield* group;
  }

  /** Adds or updates the entry of a key. */
  up(key: string, present: Omit<RawEntry, 'status'>): void {
    const { id, member, time } = present;
    const known = this.#byKey.get(key);
    const previous = known?.present;
    if (previous?.time === time && previous.status === 'up' && previous.member === member) return;
    const slot = known ?? this.#takeUnknown(id) ?? { present: null };
    if (slot.present === null) this.#byId.set(id, (this.#byId.get(id) ?? new Set()).add(slot));
    this.#unknown.delete(slot);
    this.#byKey.set(key, slot);
    this.#set(slot, { ...present, status: 'up' });
  }

  /** Removes the entry of a key. */
  ended(key: string): void {
    const slot = this.#byKey.get(key);
    this.#byKey.delete(key);
    if (slot !== undefined) this.#remove(slot);
  }

  /** Marks an entry as unknown because its process is gone. */
  lost(key: string): void {
    const slot = this.#byKey.get(key);
    if (slot?.present?.status !== 'up') return;
    this.#unknown.set(slot, { key, endsAt: this.#clock.now() + this.#graceMs });
    this.#set(slot, { ...slot.present, status: 'unknown' });
    this.#arm();
  }

  /** Stops the expiry timer and ends the watches. */
  stop(): void {
    this.#timer?.cancel();
    for (const reader of this.readers) reader.end();
  }

  /** Claims the slot of an unknown entry with this id, if there is one. */
  #takeUnknown(id: string): Slot | undefined {
    if (this.#unknown.size === 0) return undefined;
    for (const slot of this.#byId.get(id) ?? []) {
      const unknown = this.#unknown.get(slot);
      if (unknown === undefined) continue;
      this.#byKey.delete(unknown.key);
      return slot;
    }
    return undefined;
  }

  #set(slot: Slot, present: RawEntry | null): void {
    slot.present = present;
    for (const reader of this.readers) reader.changed(slot);
  }

  #remove(slot: Slot): void {
    const id = slot.present?.id ?? '';
    const group = this.#byId.get(id);
    group?.delete(slot);
    if (group?.size === 0) this.#byId.delete(id);
    this.#unknown.delete(slot);
    this.#set(slot, null);
  }

  #arm(): void {
    const [first] = this.#unknown.values();
    if (this.#timer !== null || first === undefined) return;
    this.#timer = this.#clock.schedule(first.endsAt - this.#clock.now(), () => {
      // After a stall, read pending input first: it may show that entries were tracked again.
      this.#timer = this.#clock.afterPendingInput(() => {
        this.#timer = null;
        this.#expire();
      });
    });
  }

  #expire(): void {
    for (const { key, endsAt } of this.#unknown.values()) {
      if (endsAt > this.#clock.now()) break;
      this.ended(key);
    }
    this.#arm();
  }
}

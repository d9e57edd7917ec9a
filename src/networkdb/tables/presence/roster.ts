import type { Clock } from '../../../runtime/index.ts';
import { ExpiringSet } from '../../../runtime/index.ts';
import type { StoredEntry } from '../../store/entry.ts';

/*
 * The life cycle of an entry:
 *
 *   tracked ──> up ──> ended ──> gone
 *                └──> its process ended ──> unknown ──> grace period over ──> gone
 *                                              └──> same id tracked again, or the process is back ──> up
 *
 * A slot is the object that stands for one entry from its join to its leave. An entry that is tracked again on another
 * member keeps its slot, so readers see an update, not a leave and a join.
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
  readonly id: string;
  /** The last write. */
  entry: StoredEntry;
  status: PresenceEntry<unknown>['status'] | 'gone';
  /** The codec that has decoded the present state, and the result: null if it is unreadable. */
  decodedBy: object | null;
  decoded: PresenceEntry<unknown> | null;
}

/** Receives the slots that changed. */
export interface RosterReader {
  changed(slot: Slot): void;
  end(): void;
}

/** This member's view of the entries of one topic. */
export class Roster {
  readonly readers: Set<RosterReader> = new Set();
  /**
   * The slots of each id. A single slot is stored directly, and several in a map by table key. Most ids have only one,
   * and a map would take more memory than the slot itself.
   */
  readonly #byId = new Map<string, Slot | Map<string, Slot>>();
  readonly #unknown: ExpiringSet<Slot>;
  #count = 0;

  /** @param onExpired - called when a grace period has ended */
  constructor(clock: Clock, graceMs: number, onExpired: () => void) {
    this.#unknown = new ExpiringSet(clock, graceMs, ({ id, entry }) => {
      this.ended(id, entry.key);
      onExpired();
    });
  }

  /** The number of all entries, or of those of one id. */
  count(id?: string): number {
    if (id === undefined) return this.#count;
    const group = this.#byId.get(id);
    return group instanceof Map ? group.size : group === undefined ? 0 : 1;
  }

  isUp(id: string, key: string): boolean {
    return this.#find(id, key)?.status === 'up';
  }

  /** Yields the slots of all entries, or those of one id. */
  *slots(id?: string): Generator<Slot, void> {
    for (const group of id === undefined ? this.#byId.values() : [this.#byId.get(id)]) {
      if (group instanceof Map) yield* group.values();
      else if (group !== undefined) yield group;
    }
  }

  /** Adds or updates the entry of a key. */
  up(id: string, entry: StoredEntry): void {
    const slot = this.#find(id, entry.key) ?? this.#unknownSlot(id) ?? this.#add(id, entry);
    if (slot.entry === entry && slot.status === 'up') return;
    if (slot.status === 'unknown') {
      this.#unknown.items.delete(slot);
      const group = this.#byId.get(id);
      if (group instanceof Map && group.delete(slot.entry.key)) group.set(entry.key, slot);
    }
    slot.entry = entry;
    this.#set(slot, 'up');
  }

  /** Removes the entry of a key. */
  ended(id: string, key: string): void {
    const slot = this.#find(id, key);
    if (slot === undefined) return;
    const group = this.#byId.get(id);
    if (group instanceof Map && group.size > 1) group.delete(key);
    else this.#byId.delete(id);
    this.#count -= 1;
    this.#unknown.items.delete(slot);
    this.#set(slot, 'gone');
  }

  /** Marks an entry as unknown because its process is gone. */
  lost(id: string, key: string): void {
    const slot = this.#find(id, key);
    if (slot?.status !== 'up') return;
    this.#unknown.add(slot);
    this.#set(slot, 'unknown');
  }

  /** Stops the expiry timer and ends the watches. */
  stop(): void {
    this.#unknown.stop();
    for (const reader of this.readers) reader.end();
  }

  #find(id: string, key: string): Slot | undefined {
    const group = this.#byId.get(id);
    if (group instanceof Map) return group.get(key);
    return group?.entry.key === key ? group : undefined;
  }

  #add(id: string, entry: StoredEntry): Slot {
    const slot: Slot = { id, entry, status: 'gone', decodedBy: null, decoded: null };
    const group = this.#byId.get(id);
    if (group === undefined) this.#byId.set(id, slot);
    else if (group instanceof Map) group.set(entry.key, slot);
    else this.#byId.set(id, new Map([[group.entry.key, group]]).set(entry.key, slot));
    this.#count += 1;
    return slot;
  }

  #unknownSlot(id: string): Slot | undefined {
    if (this.#unknown.items.size === 0) return undefined;
    for (const slot of this.slots(id)) if (slot.status === 'unknown') return slot;
    return undefined;
  }

  #set(slot: Slot, status: Slot['status']): void {
    slot.status = status;
    slot.decodedBy = slot.decoded = null;
    for (const reader of this.readers) reader.changed(slot);
  }
}

import type { Space } from '../../codec/index.ts';
import type { Timer } from '../../runtime/index.ts';
import type { NodeServices } from './node-services.ts';
import type { ReaperClock } from '../store/clocks.ts';
import { deadlineOf } from '../store/deadlines.ts';
import type { EntryVersion, StoredEntry } from '../store/entry.ts';
import { TimedEntry } from '../store/entry.ts';
import { isExpiring } from '../store/spaces.ts';
import type { EntryStore } from '../store/store.ts';
import { REMOVAL_BYTES } from '../store/store.ts';

/*
 * Ends the entries of expiring tables. Each member does so by its own date, and sends nothing:
 *
 *   live ── deadline ──> lapsed: hidden, but still beats older writes ── `reapEntryMs` ──> freed
 *
 * A sweep would have to write deletes, and could delete a value that another member has just renewed.
 * A lapsed entry stays in the sums almost until it is freed, as a tombstone does, so members whose clocks
 * differ by a few minutes find nothing to repair.
 */

type Context = Pick<NodeServices, 'clock' | 'counters' | 'life' | 'options' | 'slices'> & {
  readonly countdown: ReaperClock;
  readonly store: EntryStore;
};

/** Timers do not follow the date when it is set, so we look at it at least this often. */
const LONGEST_WAIT_MS = 1_000;

/** Watches the deadlines of one node's entries. */
export class Expiry {
  readonly #state: Context;
  readonly #lapse: (entry: TimedEntry) => void;
  #timer: Timer | null = null;
  /** The date of the next look. -Infinity while a look is running. */
  #looksAt = Infinity;

  /** @param lapse - ends an entry, which must take it out of the store's deadlines */
  constructor(state: Context, lapse: (entry: TimedEntry) => void) {
    this.#state = state;
    this.#lapse = lapse;
  }

  /** The date, in whole milliseconds since 1970. */
  now(): number {
    const { clock } = this.#state;
    return Math.floor(clock.wallTime?.() ?? clock.now());
  }

  /** Like `EntryStore.get`, but first ends the entry if it is due. The timer may be late. */
  current(space: Space, table: string, key: string): StoredEntry | undefined {
    const { store } = this.#state;
    const entry = store.get(space, table, key);
    if (!(entry instanceof TimedEntry) || entry.deadline > this.now()) return entry;
    this.#end(entry);
    return store.get(space, table, key);
  }

  /** Makes sure that an entry with this deadline is ended in time. */
  expect(deadline: number): void {
    if (deadline >= this.#looksAt) return;
    const { life, slices } = this.#state;
    const now = this.now();
    this.#looksAt = Math.min(deadline, now + LONGEST_WAIT_MS);
    this.#timer?.cancel();
    this.#timer = life.after(Math.max(0, this.#looksAt - now), () => {
      this.#looksAt = -Infinity;
      slices.start(this.#endDue());
    });
  }

  /** The reaper time at which an entry with a past deadline is freed. */
  reapTimeOf(deadline: number): number {
    // In whole seconds, which bounds the buckets of the tombstone index.
    return this.#state.countdown.after(1_000 * Math.ceil(this.#retentionMs(deadline) / 1_000));
  }

  /** Whether a write expired so long ago that members have freed it, or are about to. */
  isOver(space: Space, version: Pick<EntryVersion, 'isDeleted' | 'value'>): boolean {
    if (!isExpiring(space) || version.isDeleted) return false;
    return this.#retentionMs(deadlineOf(version.value)) <= this.#state.options.reapPeriodMs;
  }

  #retentionMs(deadline: number): number {
    return Math.max(0, deadline + this.#state.options.reapEntryMs - this.now());
  }

  *#endDue(): Generator<number, void> {
    const { deadlines } = this.#state.store;
    while (deadlines.first !== undefined && deadlines.first.deadline <= this.now()) {
      this.#end(deadlines.first);
      yield REMOVAL_BYTES;
    }
    this.#looksAt = Infinity;
    this.expect(deadlines.first?.deadline ?? Infinity);
  }

  #end(entry: TimedEntry): void {
    this.#state.counters.add('tables.expired');
    this.#lapse(entry);
  }
}

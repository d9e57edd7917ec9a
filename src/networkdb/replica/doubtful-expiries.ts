import type { Timer } from '../../runtime/index.ts';
import type { SavedEntry, StoredEntry } from '../store/entry.ts';
import { compareVersions, isSameWrite } from '../store/entry.ts';
import { endOf, isExpiredStub } from '../store/expired-stubs.ts';
import { isLasting, networkOf } from '../store/keyspaces.ts';
import { tupleKey } from '../store/map-keys.ts';
import type { EntryStore } from '../store/store.ts';
import { REMOVAL_BYTES } from '../store/store.ts';
import type { NodeServices } from './node-services.ts';

/*
 * A date that has just jumped ahead may be wrong, and so may the date at a start, before NTP has set it. Entries expire
 * by it all the same. But for a minute this keeps the lasting ones aside, and a rewrite of the tables file includes
 * them. If the date is set back meanwhile, they return.
 */

type Context = Pick<NodeServices, 'clock' | 'life' | 'slices'> & { readonly store: EntryStore };

/** A date is trusted once it has stood for a minute. The rest allows for one check. */
const DOUBT_MS = 62_000;
const CHECK_MS = 1_000;
/** A date that gains more than this on the monotonic clock has jumped. */
const JUMP_MS = 5_000;

/** The lasting entries that have expired by a date which may be wrong. */
export class DoubtfulExpiries {
  /** Set by the tables file. Called when entries have been given up, which it must then purge. */
  onTrusted: (() => void) | null = null;
  readonly #state: Context;
  readonly #restore: (saved: SavedEntry) => void;
  /** The newest expired version of each key. A stub has nothing to restore, but keeps an older value out. */
  readonly #kept = new Map<string, SavedEntry>();
  /** The date minus the monotonic time, at the last look. */
  #offsetMs: number;
  #doubtsUntil = -Infinity;
  #timer: Timer | null = null;

  constructor(state: Context, restore: (saved: SavedEntry) => void) {
    this.#state = state;
    this.#restore = restore;
    this.#offsetMs = this.#date() - state.clock.now();
  }

  /** Call this before an entry expires. */
  expires(entry: StoredEntry): void {
    const { keyspace, table, key, time, owner, value, history, serial } = entry;
    if (!isLasting(keyspace)) return;
    this.#follow();
    if (this.#state.clock.now() >= this.#doubtsUntil) return;
    const version = { time, owner, isDeleted: false, value, history, serial };
    this.keep({ address: { keyspace, table, key }, version });
  }

  /** Sets an expired version aside. After those of a file, call `fileRead`. */
  keep(saved: SavedEntry): void {
    const { address, version } = saved;
    const id = tupleKey(address.keyspace, tupleKey(address.table, address.key));
    const known = this.#kept.get(id)?.version;
    if (known === undefined || compareVersions(version, known) > 0) this.#kept.set(id, saved);
  }

  /** @param savedDate - the latest date by which the file's writer has expired entries */
  fileRead(savedDate: number): void {
    // A restart can follow a jump closely, so the writer's date counts only if it is a minute old.
    const trustedDate = this.#date() - savedDate > DOUBT_MS ? savedDate : 0;
    for (const [id, { version }] of this.#kept)
      if (endOf(version.value) <= trustedDate) this.#kept.delete(id);
    if (this.#kept.size > 0) this.#doubt();
  }

  forget(network: string): void {
    for (const [id, { address }] of this.#kept)
      if (networkOf(address.keyspace) === network) this.#kept.delete(id);
  }

  /** The entries that nothing has replaced since they expired. */
  *entries(): Generator<SavedEntry, void> {
    for (const saved of this.#kept.values()) if (this.#isCurrent(saved)) yield saved;
  }

  #isCurrent({ address: { keyspace, table, key }, version }: SavedEntry): boolean {
    const held = this.#state.store.get(keyspace, table, key);
    if (isExpiredStub(version.value)) return false;
    return held === undefined || (!held.isLive && isSameWrite(keyspace, version, held));
  }

  #doubt(): void {
    this.#doubtsUntil = this.#state.clock.now() + DOUBT_MS;
    this.#timer ??= this.#state.life.after(CHECK_MS, () => this.#check());
  }

  #check(): void {
    const { clock, life, slices } = this.#state;
    this.#follow();
    this.#timer = null;
    if (clock.now() < this.#doubtsUntil) this.#timer = life.after(CHECK_MS, () => this.#check());
    else slices.start(this.#review(), () => this.onTrusted?.());
  }

  /** Notices a jump of the date, in either direction. */
  #follow(): void {
    const offsetMs = this.#date() - this.#state.clock.now();
    const shiftMs = offsetMs - this.#offsetMs;
    this.#offsetMs = offsetMs;
    if (shiftMs > JUMP_MS) this.#doubt();
    else if (shiftMs < -CHECK_MS) this.#state.slices.run(this.#review());
  }

  /** Restores the entries that have not expired by the present date. Once that is trusted, it drops the others. */
  *#review(): Generator<number, void> {
    for (const [id, saved] of this.#kept) {
      const isAlive = endOf(saved.version.value) > this.#date();
      if (isAlive || this.#state.clock.now() >= this.#doubtsUntil) this.#kept.delete(id);
      if (isAlive && this.#isCurrent(saved)) this.#restore(saved);
      yield REMOVAL_BYTES;
    }
  }

  #date(): number {
    const { clock } = this.#state;
    return clock.wallTime?.() ?? clock.now();
  }
}

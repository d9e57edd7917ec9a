import { arrayOf, equalBytes } from '../../codec/index.ts';
import type { GossipError } from '../../runtime/index.ts';
import type { Uses } from '../replica/context.ts';
import type { StoredEntry } from '../store/entry.ts';
import { isVisible } from '../store/entry.ts';
import { isExpiring, isLasting } from '../store/keyspaces.ts';

/*
 * A subscriber reads a bad setting once, and then runs on its default for days. So a count of failed reads cannot say
 * whether the fault lasts, and this list keeps each such entry until its value is replaced or deleted.
 *
 * A setting is a lasting entry that does not expire. Other entries go away by themselves.
 */

/** A setting, and the message with which a codec has refused it. */
export interface UnreadableSetting {
  readonly entry: StoredEntry;
  readonly problem: string;
}

/** The settings that the program has failed to read, and that still have that value. */
export class UnreadableSettings {
  readonly #state: Uses<'store'>;
  readonly #problems = new Map<StoredEntry, string>();

  constructor(state: Uses<'store'>) {
    this.#state = state;
  }

  /**
   * Notes a failed read of any entry.
   *
   * @returns for a setting, a test of whether its whole table is mended, because one warning stands for many keys
   */
  add(entry: StoredEntry, { message }: GossipError): (() => boolean) | undefined {
    const isSetting = isLasting(entry.keyspace) && !isExpiring(entry.keyspace);
    if (!isSetting || this.#problems.size >= MAX_UNREADABLE) return undefined;
    this.#problems.set(entry, message);
    const { keyspace, table } = entry;
    return () =>
      !this.list().some((it) => it.entry.keyspace === keyspace && it.entry.table === table);
  }

  list(): UnreadableSetting[] {
    this.dropMended();
    return Array.from(this.#problems, ([entry, problem]) => ({ entry, problem }));
  }

  /** Call this periodically, so that replaced values take no room. */
  dropMended(): void {
    for (const [entry, problem] of this.#problems) {
      const current = this.#state.store.get(entry.keyspace, entry.table, entry.key);
      if (current === entry && isVisible(current)) continue;
      this.#problems.delete(entry);
      // The same value may have been written again, which the program need not read.
      if (isVisible(current) && equalBytes(arrayOf(current.value), arrayOf(entry.value)))
        this.#problems.set(current, problem);
    }
  }
}

/** The most unreadable settings that a member counts or names. */
export const MAX_UNREADABLE = 1_000;

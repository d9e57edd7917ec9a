import { BrokenPromise } from '../run/episodic.ts';

/*
 * What the users of an old cluster have done to its lasting tables, and the promises about that:
 *
 *   kept      no entry is deleted that nobody deleted
 *   deleted   no deleted entry returns, unless its deleter may have missed a write or touch of it, and a warning says so
 *
 * No key is written again after its delete, so a key's fate does not depend on the order of the calls.
 */

/** A touch this shortly before a fault may still be on its way when the fault begins. */
const IN_FLIGHT_MS = 1_000;

/** The warning about returned entries is raised at most this often. */
const WARNING_MS = 60_000;

/** The changes and deletes of one run. Keys are unique across tables. */
export class Ledger {
  /** By deleted key: the time from which its deleter may have missed changes. */
  readonly #deleted = new Map<string, number>();
  /** By key: its latest overwrite or touch. */
  readonly #changes = new Map<string, { readonly version: string; readonly at: number }>();
  /** Keys that have returned in the one permitted way. */
  readonly #returned = new Set<string>();
  #warnedAt = -Infinity;

  isDeleted(key: string): boolean {
    return this.#deleted.has(key);
  }

  /**
   * @param version - what the deleter held. One that started from an old file may lack changes from long before
   * @param apartSince - when the current fault began, or else the present time
   */
  deleted(key: string, version: string, apartSince: number): void {
    const isStale = (this.#changes.get(key)?.version ?? version) !== version;
    const since = isStale ? -Infinity : apartSince - IN_FLIGHT_MS;
    this.#returned.delete(key);
    this.#deleted.set(key, Math.max(since, this.#deleted.get(key) ?? since));
  }

  /** Notes an overwrite or a touch. */
  changed(key: string, version: string, now: number): void {
    this.#changes.set(key, { version, at: now });
  }

  /** Notes a `WARN_ENTRY_RETURNED`. */
  warned(now: number): void {
    this.#warnedAt = now;
  }

  /** Judges a delete that a member's watch has reported. @throws BrokenPromise */
  sawDelete(member: string, key: string): void {
    if (!this.#deleted.has(key))
      throw new BrokenPromise('kept', `${member} deleted ${key}, which nobody had deleted`);
  }

  /**
   * Judges a key that all members hold at the end of an episode.
   *
   * @returns whether it has just returned in the permitted way
   * @throws BrokenPromise
   */
  sawAgreed(key: string, episodeBeganAt: number): boolean {
    const apartSince = this.#deleted.get(key);
    if (apartSince === undefined || this.#returned.has(key)) return false;
    const change = this.#changes.get(key);
    if (change === undefined || change.at < apartSince)
      throw new BrokenPromise('deleted', `${key} was deleted, and has returned`);
    if (this.#warnedAt < episodeBeganAt - WARNING_MS)
      throw new BrokenPromise('deleted', `${key} was changed, and has returned without a warning`);
    this.#returned.add(key);
    return true;
  }
}

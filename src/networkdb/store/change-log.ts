/**
 * Lists the keys that have changed, so that a periodic task need not look at the others. Each reader has its own list,
 * and must read it periodically, because nothing else bounds it.
 */
export class ChangeLog<Key> {
  readonly #unread: Set<Key>[] = [];
  /**
   * The key that was noted last, as long as no reader has read it. Most changes repeat that key, and then cost only one
   * comparison.
   */
  #latest: Key | undefined;

  note(key: Key): void {
    if (key === this.#latest) return;
    this.#latest = key;
    for (const keys of this.#unread) keys.add(key);
  }

  /**
   * Adds a reader.
   *
   * @returns a function that returns the keys that have changed since its previous call. Its first call returns those
   * that have changed since the reader was added
   */
  reader(): () => readonly Key[] {
    const keys = new Set<Key>();
    this.#unread.push(keys);
    this.#latest = undefined;
    return () => {
      if (keys.size === 0) return NONE;
      const changed = [...keys];
      keys.clear();
      this.#latest = undefined;
      return changed;
    };
  }
}

const NONE: readonly never[] = [];

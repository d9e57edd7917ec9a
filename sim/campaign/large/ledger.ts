/** A write. Its value begins with its version, which grows with each write of the key. */
export interface Write {
  readonly key: string;
  readonly version: number;
}

/** The version of a delete. A deleted key is never written again. */
export const DELETED = Infinity;

interface Readable {
  get(key: string): string | undefined;
}

/** The writes of a large run. Only a member that holds a key's latest version may write the next, so none are concurrent. */
export class Ledger {
  readonly #latest = new Map<string, number>();
  readonly #confirmed: Write[] = [];

  /** The writes that have been confirmed so far. */
  get confirmed(): readonly Write[] {
    return [...this.#confirmed];
  }

  create(): Write {
    return this.#add(`key-${this.#latest.size}`, 1);
  }

  /** Picks a key by any number, and returns its next write. If the table may not write it, this creates another key. */
  change(table: Readable, pick: number, isDelete: boolean): Write {
    const key = `key-${pick % this.#latest.size}`;
    const held = versionIn(table, key);
    if (held === undefined || held !== this.#latest.get(key)) return this.create();
    return this.#add(key, isDelete ? DELETED : held + 1);
  }

  confirm(writes: readonly Write[]): void {
    for (const write of writes) this.#confirmed.push(write);
  }

  /** The writes for which the table holds neither that version nor a later one. */
  lacking(table: Readable, writes: readonly Write[]): Write[] {
    return writes.filter(({ key, version }) => {
      const held = versionIn(table, key);
      return held === undefined ? this.#latest.get(key) !== DELETED : held < version;
    });
  }

  #add(key: string, version: number): Write {
    this.#latest.set(key, version);
    return { key, version };
  }
}

function versionIn(table: Readable, key: string): number | undefined {
  const value = table.get(key);
  return value === undefined ? undefined : Number.parseInt(value, 10);
}

import type { Table, TableSnapshot } from '../../networkdb/index.ts';

/** Receives the changes under one key prefix. */
export interface PrefixListener {
  changed(key: string): void;
  /** The watch overflowed, so any key may have changed. */
  resync(): void;
}

/**
 * Shares one table watch among many key prefixes. A change costs one lookup per distinct prefix
 * length, however many prefixes there are.
 */
export class PrefixWatch<Listener extends PrefixListener> {
  /** All prefixes of this watch start with this one. */
  readonly scope: string;
  readonly #byLength = new Map<number, Map<string, Listener>>();
  readonly #end = new AbortController();

  constructor(table: Table<unknown>, scope: string, onError: (error: unknown) => void) {
    this.scope = scope;
    this.#run(table).catch((error: unknown) => {
      if (!this.#end.signal.aborted) onError(error);
    });
  }

  get isEmpty(): boolean {
    return this.#byLength.size === 0;
  }

  get(prefix: string): Listener | undefined {
    return this.#byLength.get(prefix.length)?.get(prefix);
  }

  set(prefix: string, listener: Listener): void {
    this.#byLength.getOrInsertComputed(prefix.length, () => new Map()).set(prefix, listener);
  }

  delete(prefix: string): void {
    const listeners = this.#byLength.get(prefix.length);
    listeners?.delete(prefix);
    if (listeners?.size === 0) this.#byLength.delete(prefix.length);
  }

  stop(): void {
    this.#end.abort();
  }

  async #run(table: Table<unknown>): Promise<void> {
    const { signal } = this.#end;
    // A watch first replays the existing entries as creates. Listeners already have those.
    let existing: TableSnapshot<unknown> | null = table.snapshot();
    const changes = table.watch({ prefix: this.scope, signal, local: true, overflow: 'resync' });
    for await (const change of changes) {
      if (change.kind === 'resync') {
        existing = table.snapshot();
        this.#resync();
      } else if (change.kind !== 'create' || existing?.get(change.key) === undefined) {
        existing = null;
        this.#dispatch(change.key);
      }
    }
  }

  #dispatch(key: string): void {
    for (const [length, listeners] of this.#byLength) {
      listeners.get(key.slice(0, length))?.changed(key);
    }
  }

  #resync(): void {
    for (const listeners of this.#byLength.values()) {
      for (const listener of listeners.values()) listener.resync();
    }
  }
}

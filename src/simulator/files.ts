import type { Clock, FileStore, GossipError } from '../runtime/index.ts';

/** An in-memory disk. Reuse it across restarts of a process to keep its files. */
export class MemoryFiles {
  readonly #texts = new Map<string, string>();

  /** The text of a file; null when there is none. */
  get(path: string): string | null {
    return this.#texts.get(path) ?? null;
  }

  /** Writes a file directly, bypassing any process. */
  set(path: string, text: string): void {
    this.#texts.set(path, text);
  }

  /** Returns a file store that schedules its callbacks on the given clock. */
  store(clock: Clock): FileStore {
    return {
      read: (path, done) => {
        clock.schedule(0, () => done(null, this.get(path)));
      },
      append: (path, text, done: (error: GossipError | null) => void) => {
        clock.schedule(0, () => {
          this.set(path, `${this.get(path) ?? ''}${text}`);
          done(null);
        });
      },
      write: (path, text, done: (error: GossipError | null) => void) => {
        clock.schedule(0, () => {
          this.set(path, text);
          done(null);
        });
      },
    };
  }
}

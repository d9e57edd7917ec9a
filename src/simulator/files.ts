import type { Clock, FileLock, FileStore, GossipError } from '../runtime/index.ts';

/** An in-memory disk. Reuse it across restarts of a process to keep its files. */
export class MemoryFiles {
  readonly #texts = new Map<string, string>();
  /** The holder of each locked path. A process is known by its clock. */
  readonly #locks = new Map<
    string,
    { readonly lock: FileLock; readonly clock: Clock; readonly name: string | undefined }
  >();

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
      lock: (path, name) => this.#lock(path, clock, name),
    };
  }

  /** Frees the locks of the process that runs on a clock, because it has died. @internal */
  unlock(clock: Clock): void {
    for (const [path, holder] of this.#locks) if (holder.clock === clock) this.#locks.delete(path);
  }

  #lock(path: string, clock: Clock, name: string | undefined): FileLock {
    const lock: FileLock = {
      acquire: (done) => {
        clock.schedule(0, () => {
          const holder = this.#locks.get(path);
          if (holder?.lock === lock) return done('kept');
          if (holder !== undefined) return done('busy', holder.name);
          this.#locks.set(path, { lock, clock, name });
          done('taken');
        });
      },
      release: (done) => {
        if (this.#locks.get(path)?.lock === lock) this.#locks.delete(path);
        clock.schedule(0, done);
      },
    };
    return lock;
  }
}

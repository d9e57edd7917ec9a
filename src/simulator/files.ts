import type { Clock, FileLock, FileStore } from '../runtime/index.ts';
import { randomBelow, SeededRandom } from '../runtime/index.ts';
import { checkDuration, checkOptions } from './arguments.ts';

/** Options of {@link MemoryFiles}. */
export interface MemoryFilesOptions {
  /**
   * How long a write takes to reach the disk. Meanwhile it can be read, and {@link MemoryFiles.cutPower} can lose it.
   *
   * @defaultValue 0
   */
  readonly syncMs?: number | undefined;
}

/** An in-memory disk. Reuse it across restarts of a process to keep its files. */
export class MemoryFiles {
  readonly #syncMs: number;
  readonly #texts = new Map<string, string>();
  /** What the disk has of each file whose latest write is not synced. */
  readonly #synced = new Map<string, string>();
  /** The files whose latest write has replaced them. */
  readonly #replaced = new Set<string>();
  /** The holder of each locked path. A process is known by its clock. */
  readonly #locks = new Map<
    string,
    { readonly lock: FileLock; readonly clock: Clock; readonly name: string | undefined }
  >();

  /** @throws StateError with `ERR_ARGUMENT_INVALID` */
  constructor(options: MemoryFilesOptions = {}) {
    checkOptions('MemoryFiles', options, ['syncMs']);
    this.#syncMs = options.syncMs ?? 0;
    checkDuration('syncMs', this.#syncMs);
  }

  /** The text of a file; null when there is none. */
  get(path: string): string | null {
    return this.#texts.get(path) ?? null;
  }

  /** Writes a file directly, bypassing any process. */
  set(path: string, text: string): void {
    this.#texts.set(path, text);
    this.#synced.delete(path);
  }

  /**
   * Loses what was not synced, as a power cut does. A replaced file is the old one or the new one. Of an append, any
   * start may remain, also with zeros in it. Crash the processes of this disk first.
   */
  cutPower(): void {
    for (const [path, synced] of [...this.#synced]) {
      const isReplaced = this.#replaced.has(path);
      const text = afterPowerCut(synced, this.get(path) ?? '', isReplaced);
      this.set(path, text);
      if (isReplaced && text === '') this.#texts.delete(path);
    }
  }

  /** Returns a file store that schedules its callbacks on the given clock. */
  store(clock: Clock): FileStore {
    const change = (
      path: string,
      text: string,
      isReplaced: boolean,
      done: (error: null) => void,
    ): void => {
      const syncMs = this.#syncMs;
      this.#replaced[isReplaced ? 'add' : 'delete'](path);
      const synced = this.#synced.get(path) ?? this.get(path) ?? '';
      this.set(path, text);
      if (syncMs === 0) return done(null);
      this.#synced.set(path, synced);
      clock.schedule(syncMs, () => {
        if (this.get(path) === text) this.#synced.delete(path);
        else if (this.#synced.has(path)) this.#synced.set(path, text);
        done(null);
      });
    };
    return {
      read: (path, done) => {
        clock.schedule(0, () => done(null, this.get(path)));
      },
      append: (path, text, done) => {
        clock.schedule(0, () => change(path, `${this.get(path) ?? ''}${text}`, false, done));
      },
      // The first sync is that of the new file, and the second that of its name.
      write: (path, text, done) => {
        clock.schedule(this.#syncMs, () => change(path, text, true, done));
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

/** The lengths are the seed, so that a run can be repeated. */
function afterPowerCut(synced: string, written: string, isReplaced: boolean): string {
  const random = new SeededRandom(31 * synced.length + written.length);
  if (randomBelow(random, 3) === 0) return synced;
  if (isReplaced || !written.startsWith(synced))
    return randomBelow(random, 2) === 0 ? synced : written;
  const between = (from: number, to: number): number => from + randomBelow(random, to - from + 1);
  const end =
    randomBelow(random, 2) === 0 ? written.length : between(synced.length, written.length);
  if (randomBelow(random, 2) === 0) return written.slice(0, end);
  // The size has reached the disk, but a block has not.
  const from = between(synced.length, end);
  const to = between(from, end);
  return written.slice(0, from) + '\0'.repeat(to - from) + written.slice(to, end);
}

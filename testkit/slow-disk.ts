import type { Clock, FileLock, FileStore } from '../src/runtime/index.ts';
import { MemoryFiles } from '../src/simulator/index.ts';

/** A simulated disk that takes its time to read or replace a file, as it does with a large one. */
export class SlowDisk extends MemoryFiles {
  /** The node that last took a lock. */
  holder: string | undefined;
  readonly #delayMs: number;

  constructor(delayMs: number) {
    super();
    this.#delayMs = delayMs;
  }

  override store(clock: Clock): FileStore {
    const store = super.store(clock);
    const later = (run: () => void): void => void clock.schedule(this.#delayMs, run);
    return {
      ...store,
      read: (path, done) => later(() => store.read(path, done)),
      write: (path, text, done) => later(() => store.write(path, text, done)),
      lock: (path, name) => {
        const lock = store.lock?.(path, name) as FileLock;
        const acquire: FileLock['acquire'] = (done) =>
          lock.acquire((outcome, holder) => {
            if (outcome === 'taken') this.holder = name;
            done(outcome, holder);
          });
        return { ...lock, acquire };
      },
    };
  }
}

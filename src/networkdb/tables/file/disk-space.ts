import { isOutOfSpace } from '../../../runtime/index.ts';
import type { DamagedCopy } from './damage.ts';
import type { LogContents } from './log-contents.ts';
import type { LogFile } from './log-file.ts';

/** Makes room for the tables file on a volume that is full. */
export class DiskSpace {
  readonly #file: LogFile;
  readonly #contents: LogContents;
  readonly #copy: DamagedCopy;
  readonly #confirmLock: () => Promise<void>;
  /** Shrinking reads the whole file, so it is repeated only if the file is larger than this, or entries have ended. */
  #shrinksAbove = 0;
  /** Whether entries may have ended since the tombstones were last given up. */
  #mayHaveTombstones = false;

  /** @param confirmLock - throws if this process may no longer write */
  constructor(
    file: LogFile,
    contents: LogContents,
    copy: DamagedCopy,
    confirmLock: () => Promise<void>,
  ) {
    this.#file = file;
    this.#contents = contents;
    this.#copy = copy;
    this.#confirmLock = confirmLock;
  }

  /** Notes that an entry has ended, or that somebody else has written the file. */
  mayHaveSpareLines(): void {
    this.#shrinksAbove = 0;
    this.#mayHaveTombstones = true;
  }

  /**
   * Runs a write. If the volume is too full, shrinks the file and tries again, then also without a damaged copy, and at
   * last without tombstones.
   */
  async retryIfFull<T>(write: () => Promise<T>): Promise<T> {
    const shrinkAndWrite = async (error: unknown): Promise<T> => {
      if (isOutOfSpace(error) && (await this.shrink())) return write();
      throw error;
    };
    return write()
      .catch(shrinkAndWrite)
      .catch(async (error: unknown) => {
        if (isOutOfSpace(error) && (await this.#copy.giveWay()))
          return write().catch(shrinkAndWrite);
        throw error;
      })
      .catch(async (error: unknown) => {
        if (!isOutOfSpace(error) || !this.#mayHaveTombstones) throw error;
        this.#mayHaveTombstones = false;
        if (await this.#contents.giveUpTombstones()) this.#shrinksAbove = 0;
        return shrinkAndWrite(error);
      });
  }

  /** Shrinks the file in place. Never rejects. @returns whether that was worth a try, and has been completed */
  async shrink(isWanted = (): boolean => true): Promise<boolean> {
    const bytes = await this.#file.measure();
    if (bytes <= this.#shrinksAbove) return false;
    this.#shrinksAbove = bytes;
    try {
      await this.#contents.shrinkInPlace(async () => {
        if (!isWanted()) throw new Error('the node is stopping');
        await this.#confirmLock();
      });
      return true;
    } catch {
      this.mayHaveSpareLines();
      return false;
    }
  }
}

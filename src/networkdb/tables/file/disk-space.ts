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
  /**
   * The file's size at the last attempt to shrink it. Shrinking reads the whole file, so it is repeated only once the
   * file is larger. This is reset to 0 when more lines may have become removable.
   */
  #shrinksAbove = 0;
  /** Whether there may be new tombstones since the file last left out its tombstones to make room. */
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

  /**
   * Notes that shrinking may be worth another try, because an entry was replaced or deleted or has expired, or because
   * another process has written the file.
   */
  mayHaveSpareLines(): void {
    this.#shrinksAbove = 0;
    this.#mayHaveTombstones = true;
  }

  /**
   * Runs a write. If the volume is too full, makes room in up to three steps, and retries after each. It first shrinks
   * the file in place, then removes the copy of a damaged file, and finally leaves the tombstones out of the file.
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

  /**
   * Shrinks the file in place. Never rejects.
   *
   * @returns false if shrinking has failed, or was skipped because nothing has changed since the last attempt
   */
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

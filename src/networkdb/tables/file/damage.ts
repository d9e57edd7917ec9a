import type { TableWarnings } from '../../warnings.ts';
import type { Damage } from './log-contents.ts';
import type { LogFile } from './log-file.ts';
import { linesOfLog } from './long-lines.ts';
import { LogReader } from './tables-file-text.ts';

/*
 * Damage is reported only if the file shows it. A file that is empty, or that was cut exactly at the end of a line,
 * looks whole and raises no warning.
 */

/** Suffix for the copy of a damaged file. */
const COPY = '.damaged';

/**
 * Keeps what could not be read of a damaged tables file for an operator, as long as that does not stand in the way of
 * saving. The copy lacks the entries that were loaded, because it would keep their values after a delete.
 */
export class DamagedCopy {
  /** What the latest read found, until it has been reported. */
  found: Damage | null = null;
  readonly #file: LogFile;
  readonly #label: string;
  readonly #report: (warning: (warn: TableWarnings) => void) => void;

  /** @param report - queues a warning, which is raised once the application can listen for it */
  constructor(
    file: LogFile,
    label: string,
    report: (warning: (warn: TableWarnings) => void) => void,
  ) {
    this.#file = file;
    this.#label = label;
    this.#report = report;
  }

  /** Reports the damage, and copies the file if there is room. Call this before the file is replaced or shrunk. */
  async setAside(): Promise<void> {
    const [damage, { path }] = [this.found, this.#file];
    if (damage === null) return;
    // If only the last line is cut short, the new file keeps all the other lines. So a copy would add nothing.
    const copy = damage === 'cut line' ? null : await this.#copy();
    this.found = null;
    this.#report((warn) => {
      if (damage === 'zeros') warn.tablesFileZeros(path, copy);
      else if (typeof damage === 'string') warn.tablesFileCut(path, damage === 'cut head', copy);
      else warn.tablesFileDamaged(path, damage, copy);
    });
    // Empty a file of zeros now. It may fill the volume and leave no room for a rewrite, whereas an empty file needs
    // none.
    if (damage === 'zeros') await this.#file.replace([]);
  }

  /**
   * Removes the copy to make room on the volume, even if an earlier process made it. @returns whether there was a copy
   */
  async giveWay(): Promise<boolean> {
    const { path } = this.#file;
    const wasThere = await this.#file.removeCopy(path + COPY);
    if (wasThere) this.#report((warn) => warn.tablesFileCopyRemoved(path, path + COPY));
    return wasThere;
  }

  /** @returns the path of the copy, or null if it could not be written */
  async #copy(): Promise<string | null> {
    const path = this.#file.path + COPY;
    return this.#file.writeCopy(path, this.#linesWithoutEntries()).then(
      () => path,
      () => null,
    );
  }

  async *#linesWithoutEntries(): AsyncGenerator<string, void> {
    const reader = new LogReader(this.#label);
    for await (const lines of linesOfLog(this.#file.read(), () => this.#file.read()))
      yield lines
        .map((line) => (line !== '' && reader.read(line) === null ? `${line}\n` : ''))
        .join('');
  }
}

import type { TableWarnings } from '../../warnings.ts';
import type { LogFile } from './log-file.ts';

/*
 * Some volumes do not do what the tables file asks of them. SMB shows every file with one mode, NFS may give files to
 * another user, and mounts of object stores cannot append. An append that fails once proves nothing, because somebody
 * may have changed the file. So the node writes a new file, and blames the volume only if that one fails too.
 */

/** Finds out what the volume of the tables file cannot do, and says so once. */
export class VolumeTrial {
  readonly #file: LogFile;
  readonly #report: (warning: (warn: TableWarnings) => void) => void;
  /** Appends in a row that failed although a new file could be written. */
  #refusals = 0;

  /** @param report - queues a warning, which is raised once the application can listen for it */
  constructor(file: LogFile, report: (warning: (warn: TableWarnings) => void) => void) {
    this.#file = file;
    this.#report = report;
  }

  appended(): void {
    this.#refusals = 0;
  }

  /** Call this when a new file has been written in place of an append that failed. */
  async rewroteAfter(refusal: Error): Promise<void> {
    const { path, isTrusted } = this.#file;
    if (isTrusted) return;
    const exposure = await this.#file.acceptExposure();
    if (exposure !== null) this.#report((warn) => warn.tablesFileExposed(path, exposure));
    else if ((this.#refusals += 1) === 2)
      this.#report((warn) => warn.tablesFileNotAppended(path, refusal));
  }
}

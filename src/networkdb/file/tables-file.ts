import type { Warnings } from '../../memberlist/index.ts';
import type { Clock, FileStore, GossipError, Timer } from '../../runtime/index.ts';
import { TransportError, utf8Length } from '../../runtime/index.ts';
import type { TableState } from '../engine/table-state.ts';
import type { StoredEntry } from '../store/entries/entry.ts';
import type { ForgottenDeletes } from '../store/entries/forgotten-deletes.ts';
import { isLasting, placeKey } from '../store/names.ts';
import { Slices } from '../store/slices.ts';
import type { SavedEntry } from './log-text.ts';
import { entryLine, LogReader, logHead, recordLine } from './log-text.ts';

/*
 * Persists network-owned entries in case all members stop. Changes are appended within a second. At
 * startup, and when the file reaches twice the size of its entries, a new file is written and replaces
 * the old one once complete. A power cut therefore loses only the latest changes, and startup undoes
 * manual changes to the file's encoding or permissions.
 *
 * The newest tombstones are saved too, so files of different ages can return in any order. Each key's
 * newest write or delete wins, and no file can revive an entry that another has deleted. A record covers
 * older deletes (`forgotten-deletes.ts`).
 *
 * A failure at startup is an error, because a service that configures a file relies on it. Later
 * failures are warnings: every member still has the entries in memory, and the write is retried.
 */

/** Dependencies of {@link TablesFile}. */
export interface TablesFileParts {
  readonly clock: Clock;
  readonly files: FileStore;
  readonly path: string;
  /** Label of the cluster; empty for none. */
  readonly label: string;
  /** Returns a snapshot of the entries to save. */
  readonly entries: () => Iterable<StoredEntry>;
  /** Restores a saved entry unless a newer one exists. */
  readonly restore: (saved: SavedEntry) => void;
  readonly forgotten: ForgottenDeletes;
  readonly warn: Warnings;
}

/**
 * Opens `tables.file`, restores its entries and subscribes it to later changes.
 *
 * @returns null if no file is configured
 * @throws GossipError with `ERR_FILE`
 */
export async function openTablesFile(
  state: TableState,
  files: FileStore,
  label: Uint8Array,
): Promise<TablesFile | null> {
  const { clock, forgotten, options, store, warn } = state;
  if (options.file === null) return null;
  const file = new TablesFile({
    clock,
    files,
    forgotten,
    warn,
    path: options.file,
    label: new TextDecoder().decode(label),
    entries: () => store.lastingEntries(),
    restore: (saved) => state.restore(saved),
  });
  await file.open();
  store.watchers.push({ stored: (entry) => file.note(entry) });
  return file;
}

/** An append-only log of network-owned entries, with compaction. */
export class TablesFile {
  readonly #parts: TablesFileParts;
  readonly #slices: Slices;
  /** Unsaved changes, by `placeKey`. */
  readonly #changed = new Map<string, StoredEntry>();
  /** Problems found while opening, reported after `start`. */
  readonly #faults: (() => void)[] = [];
  #isStarted = false;
  #bytes = 0;
  #rewriteAbove = SPARE_BYTES;
  /** The entries exceed the size limit. Nothing is written until they shrink. */
  #isFull = false;
  #isBusy = false;
  #timer: Timer | null = null;
  /** Resolves `close` after the last write. Null while open. */
  #closed: (() => void) | null = null;

  constructor(parts: TablesFileParts) {
    this.#parts = parts;
    this.#slices = new Slices(parts.clock);
  }

  /**
   * Reads and rewrites the file. If the rewrite fails, the file must at least be appendable.
   *
   * @throws GossipError with `ERR_FILE`
   */
  async open(): Promise<void> {
    const { files, path, label } = this.#parts;
    const text = await new Promise<string | null>((resolve, reject) => {
      const done = settler(resolve, reject);
      files.read(path, done, { maxBytes: MAX_READ_BYTES, isLog: true });
    });
    const isNew = text === null || logHead(label).startsWith(text);
    if (!isNew) await this.#read(text);
    const error = await this.#replaceFound(isNew ? '' : text);
    if (error === null) return;
    if (isNew) throw error;
    await new Promise<void>((resolve, reject) => {
      files.append(path, '', settler(resolve, reject));
    });
    this.#bytes = utf8Length(text);
    this.#faults.push(() => this.#parts.warn.tablesFileNotCompacted(path, error));
  }

  /** Starts writing, and reports the problems found while opening. */
  start(): void {
    this.#isStarted = true;
    if (this.#faults.length > 0 || this.#changed.size > 0 || this.#isFull) this.#arm(0);
  }

  /** Queues a changed entry for writing. */
  note(entry: StoredEntry): void {
    if (!isLasting(entry.network) || this.#isFull || this.#closed !== null) return;
    this.#changed.set(placeKey(entry), entry);
    this.#arm(DELAY_MS);
  }

  /** Writes pending changes and stops. */
  async close(): Promise<void> {
    return new Promise((resolve) => {
      this.#timer?.cancel();
      this.#timer = null;
      this.#closed = resolve;
      if (!this.#isBusy) this.#goOn();
    });
  }

  async #read(text: string): Promise<void> {
    const { forgotten, label, path, restore } = this.#parts;
    const reader = new LogReader(label);
    const lines = text.split('\n');
    const steps = function* (): Generator<number, void> {
      for (const line of lines) {
        const saved = reader.read(line);
        if (saved !== null) restore(saved);
        yield line.length;
      }
      for (const [space, record] of reader.end()) forgotten.restore(space, record);
    };
    await new Promise<void>((resolve, reject) => {
      const fail = (error: SyntaxError): void => {
        reject(
          new TransportError('ERR_FILE', `the tables file ${path}: ${error.message}`, { path }),
        );
      };
      this.#slices.run(guarded(steps(), fail), resolve);
    });
    const { damaged } = reader;
    if (damaged.length === 0) return;
    this.#faults.push(() => this.#parts.warn.tablesFileDamaged(path, damaged, path + COPY));
  }

  /** Rewrites the file at startup, after backing it up if it is damaged. */
  async #replaceFound(text: string): Promise<GossipError | null> {
    const { files, path } = this.#parts;
    const isDamaged = this.#faults.length > 0;
    const error = await new Promise<GossipError | null>((resolve) => {
      if (isDamaged) files.write(`${path}${COPY}`, text, resolve);
      else resolve(null);
    });
    if (error !== null) return error;
    return new Promise((resolve) => {
      this.#writeAll(resolve);
    });
  }

  #arm(delayMs: number): void {
    const isOpen = this.#isStarted && this.#closed === null;
    if (!isOpen || this.#timer !== null || this.#isBusy) return;
    this.#timer = this.#parts.clock.schedule(delayMs, () => {
      this.#timer = null;
      for (const report of this.#faults.splice(0)) report();
      this.#goOn();
    });
  }

  #goOn(): void {
    const isOpen = this.#closed === null;
    if (isOpen && (this.#isFull || this.#bytes > this.#rewriteAbove)) this.#rewrite();
    else if (this.#changed.size > 0) this.#append();
    else this.#closed?.();
  }

  #append(): void {
    const { files, path } = this.#parts;
    const written: [string, StoredEntry][] = [];
    // The leading newline ends any partial line left by a power cut or a full disk.
    let text = '\n';
    for (const change of this.#changed) {
      if (text.length > BATCH_BYTES) break;
      written.push(change);
      text += `${entryLine(change[1])}\n`;
    }
    this.#isBusy = true;
    files.append(path, text, (error) => {
      this.#isBusy = false;
      if (error !== null) return this.#failed(error);
      for (const [place, entry] of written) {
        if (this.#changed.get(place) === entry) this.#changed.delete(place);
      }
      this.#bytes += utf8Length(text);
      this.#goOn();
    });
  }

  #rewrite(): void {
    const { clock, path, warn } = this.#parts;
    this.#isBusy = true;
    this.#writeAll((error) => {
      this.#isBusy = false;
      if (error !== null) {
        warn.tablesFileNotCompacted(path, error);
        this.#rewriteAbove = 2 * this.#bytes + SPARE_BYTES;
      }
      if (!this.#isFull) return this.#goOn();
      warn.tablesFileFull(path, MAX_BYTES);
      this.#changed.clear();
      if (this.#closed !== null) return this.#closed();
      this.#timer = clock.schedule(FULL_MS, () => {
        this.#timer = null;
        this.#goOn();
      });
    });
  }

  /** Replaces the file. Writes nothing if the entries exceed the size limit. */
  #writeAll(done: (error: GossipError | null) => void): void {
    const { entries, files, forgotten, label, path } = this.#parts;
    const lines: string[] = [];
    let bytes = 0;
    this.#isFull = false;
    const steps = function* (): Generator<number, void> {
      for (const entry of entries()) {
        const line = entryLine(entry);
        lines.push(`${line}\n`);
        bytes += utf8Length(line) + 1;
        if (bytes > MAX_BYTES) return;
        yield line.length;
      }
    };
    this.#slices.run(steps(), () => {
      this.#isFull = bytes > MAX_BYTES;
      if (this.#isFull) return done(null);
      for (const [space, record] of forgotten.records())
        lines.push(`${recordLine(space, record)}\n`);
      files.write(path, `${logHead(label)}${lines.join('')}`, (error) => {
        if (error === null) {
          this.#bytes = bytes;
          this.#rewriteAbove = 2 * bytes + SPARE_BYTES;
        }
        done(error);
      });
    });
  }

  #failed(error: GossipError): void {
    this.#parts.warn.tablesFileNotWritten(this.#parts.path, error);
    if (this.#closed !== null) this.#closed();
    else this.#arm(RETRY_MS);
  }
}

function settler<T>(
  resolve: (value: T) => void,
  reject: (error: GossipError) => void,
): (error: GossipError | null, value?: T) => void {
  return (error, value) => {
    if (error === null) resolve(value as T);
    else reject(error);
  };
}

/** Runs the steps until one throws. */
function* guarded(
  steps: Iterable<number>,
  fail: (error: SyntaxError) => void,
): Generator<number, void> {
  try {
    yield* steps;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    fail(error);
  }
}

/** Suffix for the backup of a damaged file. */
const COPY = '.damaged';
/** How long changes are batched. */
const DELAY_MS = 500;
const RETRY_MS = 5_000;
const FULL_MS = 60_000;
/** Approximate size of one append. */
const BATCH_BYTES = 262_144;
/** The file may exceed twice the size of its entries by this much. */
const SPARE_BYTES = 65_536;
/** Cap on the size of the current entries. Superseded lines can make the file larger. */
const MAX_BYTES = 33_554_432;
const MAX_READ_BYTES = 4 * MAX_BYTES;

import type { FileStore, GossipError, Timer } from '../../runtime/index.ts';
import { SliceScheduler, TransportError, utf8Length } from '../../runtime/index.ts';
import type { Uses } from '../context.ts';
import type { StoredEntry } from '../store/entry.ts';
import { placeKey } from '../store/map-keys.ts';
import { isLasting } from '../store/spaces.ts';
import { entryLine, logHead, LogReader, recordLine } from './tables-file-text.ts';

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

type Context = Uses<'clock' | 'forgotten' | 'replica' | 'store' | 'warn'>;

type Failure = GossipError | null;

/** An append-only log of network-owned entries, with compaction. */
export class TablesFile {
  readonly #state: Context;
  readonly #files: FileStore;
  readonly #path: string;
  readonly #label: string;
  /** Not the node's own queue, because the last write comes after the tables have stopped. */
  readonly #slices: SliceScheduler;
  /** Unsaved changes, by `placeKey`. */
  readonly #changed = new Map<string, StoredEntry>();
  /** Problems found while opening, reported after `start`. */
  readonly #faults: (() => void)[] = [];
  #bytes = 0;
  #rewriteAbove = SPARE_BYTES;
  /** The entries exceed the size limit. Nothing is written until they shrink. */
  #isFull = false;
  /** Whether a write is in progress. */
  #isBusy = false;
  #isStarted = false;
  #timer: Timer | null = null;
  /** Resolves `close` after the last write. Null while open. */
  #closed: (() => void) | null = null;

  /** @param label - the label of the cluster; empty for none */
  constructor(state: Context, files: FileStore, path: string, label: Uint8Array) {
    this.#state = state;
    this.#files = files;
    this.#path = path;
    this.#label = new TextDecoder().decode(label);
    this.#slices = new SliceScheduler(state.clock);
  }

  /**
   * Restores the entries, backs up a damaged file and rewrites it. If that fails, the file must at least
   * be appendable.
   *
   * @throws GossipError with `ERR_FILE`
   */
  async open(): Promise<void> {
    const { store, warn } = this.#state;
    const path = this.#path;
    const text = await new Promise<string>((resolve, reject) => {
      this.#files.read(
        path,
        (error, read) => (error ? reject(error) : resolve(read ?? '')),
        READING,
      );
    });
    const isNew = logHead(this.#label).startsWith(text);
    const reader = new LogReader(this.#label);
    if (!isNew) {
      await new Promise<void>((done, fail) =>
        this.#slices.run(this.#restore(reader, text, fail), done),
      );
    }
    store.watchers.push({ stored: (entry) => this.#note(entry) });
    let failure: Failure = null;
    if (reader.damaged.length > 0) {
      this.#faults.push(() => warn.tablesFileDamaged(path, reader.damaged, path + COPY));
      failure = await new Promise<Failure>((done) => this.#files.write(path + COPY, text, done));
    }
    failure ??= await new Promise<Failure>((done) => this.#slices.run(this.#writeAll(done)));
    if (failure === null) return;
    if (isNew) throw failure;
    const appendFailure = await new Promise<Failure>((done) => this.#files.append(path, '', done));
    if (appendFailure !== null) throw appendFailure;
    this.#bytes = utf8Length(text);
    this.#faults.push(() => warn.tablesFileNotCompacted(path, failure));
  }

  /** Starts writing, and reports the problems found while opening. */
  start(): void {
    this.#isStarted = true;
    if (this.#faults.length > 0 || this.#changed.size > 0 || this.#isFull) this.#writeLater(0);
  }

  /** Writes pending changes and stops. */
  async close(): Promise<void> {
    return new Promise((resolve) => {
      this.#timer?.cancel();
      this.#closed = resolve;
      if (!this.#isBusy) this.#writeNext();
    });
  }

  *#restore(
    reader: LogReader,
    text: string,
    fail: (error: Error) => void,
  ): Generator<number, void> {
    try {
      for (const line of text.split('\n')) {
        const saved = reader.read(line);
        if (saved !== null) this.#state.replica.restore(saved);
        yield line.length;
      }
      for (const [space, record] of reader.end()) this.#state.forgotten.restore(space, record);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      const path = this.#path;
      fail(new TransportError('ERR_FILE', `the tables file ${path}: ${error.message}`, { path }));
    }
  }

  #note(entry: StoredEntry): void {
    if (!isLasting(entry.network) || this.#isFull || this.#closed !== null) return;
    this.#changed.set(placeKey(entry), entry);
    if (this.#isStarted && !this.#isBusy) this.#writeLater(DELAY_MS);
  }

  /** A closing file does not wait: it gives up. */
  #writeLater(delayMs: number): void {
    if (this.#closed !== null) return this.#closed();
    this.#timer ??= this.#state.clock.schedule(delayMs, () => {
      this.#timer = null;
      for (const report of this.#faults.splice(0)) report();
      this.#writeNext();
    });
  }

  #writeNext(): void {
    const isOpen = this.#closed === null;
    if (isOpen && (this.#isFull || this.#bytes > this.#rewriteAbove)) this.#rewrite();
    else if (this.#changed.size > 0) this.#append();
    else this.#closed?.();
  }

  #append(): void {
    const written: [string, StoredEntry][] = [];
    // The leading newline ends any partial line left by a power cut or a full disk.
    let text = '\n';
    for (const change of this.#changed) {
      if (text.length > BATCH_BYTES) break;
      written.push(change);
      text += `${entryLine(change[1])}\n`;
    }
    this.#isBusy = true;
    this.#files.append(this.#path, text, (error) => {
      this.#isBusy = false;
      if (error !== null) {
        this.#state.warn.tablesFileNotWritten(this.#path, error);
        return this.#writeLater(RETRY_MS);
      }
      for (const [place, entry] of written) {
        if (this.#changed.get(place) === entry) this.#changed.delete(place);
      }
      this.#bytes += utf8Length(text);
      this.#writeNext();
    });
  }

  #rewrite(): void {
    this.#isBusy = true;
    const steps = this.#writeAll((error) => {
      this.#isBusy = false;
      if (error !== null) {
        this.#state.warn.tablesFileNotCompacted(this.#path, error);
        this.#rewriteAbove = 2 * this.#bytes + SPARE_BYTES;
      }
      if (!this.#isFull) return this.#writeNext();
      this.#state.warn.tablesFileFull(this.#path, MAX_BYTES);
      this.#changed.clear();
      this.#writeLater(FULL_MS);
    });
    this.#slices.run(steps);
  }

  /** Formats one entry per step, then replaces the file. Writes nothing if the entries exceed the size limit. */
  *#writeAll(done: (error: Failure) => void): Generator<number, void> {
    const { forgotten, store } = this.#state;
    const lines = [logHead(this.#label)];
    let bytes = 0;
    this.#isFull = false;
    for (const entry of store.lastingEntries()) {
      const line = `${entryLine(entry)}\n`;
      lines.push(line);
      bytes += utf8Length(line);
      this.#isFull = bytes > MAX_BYTES;
      if (this.#isFull) {
        done(null);
        return;
      }
      yield line.length;
    }
    for (const [space, record] of forgotten.records()) lines.push(`${recordLine(space, record)}\n`);
    this.#files.write(this.#path, lines.join(''), (error) => {
      if (error !== null) return done(error);
      this.#bytes = bytes;
      this.#rewriteAbove = 2 * bytes + SPARE_BYTES;
      done(null);
    });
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
const READING = { maxBytes: 4 * MAX_BYTES, isLog: true };

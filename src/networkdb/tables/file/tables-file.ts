import type {
  FileLock,
  FileState,
  FileStore,
  Timer,
  Waiters,
  WaitOptions,
} from '../../../runtime/index.ts';
import {
  SliceScheduler,
  TimeoutError,
  TransportError,
  utf8Length,
} from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { StoredEntry } from '../../store/entry.ts';
import { placeKey } from '../../store/map-keys.ts';
import { isLasting } from '../../store/spaces.ts';
import { SavedCutoffs } from './saved-cutoffs.ts';
import { logHead, LogReader, LogWriter } from './tables-file-text.ts';

/*
 * Persists network-owned entries in case all members stop. Changes are appended within a second. After
 * startup, and when the file reaches twice the size of its entries, a new file is written and replaces
 * the old one once complete. A power cut therefore loses only the latest changes, and startup undoes
 * manual changes to the file's encoding or permissions.
 *
 * The newest tombstones are saved too, so files of different ages can return in any order. Each key's
 * newest write or delete wins, and no file can revive an entry that another has deleted. A cutoff covers
 * older deletes (`saved-cutoffs.ts`).
 *
 * Every write is one pass of `#save`:
 *
 *   confirm the lock ─▶ read the file, if somebody else has had it ─▶ rewrite it, or append the changes
 *
 * So during a deploy the second process waits, then takes over with everything that the first has saved.
 * A file that was removed, replaced or edited shows by its size or time. Appending to it would lose entries.
 * No append takes the file past the size for a rewrite, so the rewrite's check of the limit covers all writes.
 *
 * A failure at startup is an error, because a service that configures a file relies on it. Later
 * failures are warnings: every member still has the entries in memory, and the pass is repeated.
 */

type Context = Uses<
  'attachments' | 'clock' | 'forgotten' | 'options' | 'replica' | 'store' | 'warn'
>;

/** Why a pass left changes unsaved. */
type Obstacle = 'locked' | 'full' | Error;

/** An append-only log of network-owned entries, with compaction. */
export class TablesFile {
  readonly #state: Context;
  readonly #files: FileStore;
  readonly #lock: FileLock | undefined;
  readonly #path: string;
  readonly #label: string;
  /** Not the node's own queue, because the last write comes after the tables have stopped. */
  readonly #slices: SliceScheduler;
  /** Unsaved changes, by `placeKey`. */
  readonly #changed = new Map<string, StoredEntry>();
  readonly #cutoffs: SavedCutoffs;
  /** Warnings that wait for the end of a pass. During `open`, nobody listens yet. */
  readonly #reports: (() => void)[] = [];
  /** A damaged file, until it has been backed up. */
  #damage: { readonly text: string; readonly lines: readonly number[] } | null = null;
  #bytes = 0;
  /** How our last write left the file. Null before the first, and after one that failed. */
  #left: FileState | null = null;
  /** Negative until this process has written the whole file. */
  #rewriteAbove = -1;
  /** Whether the file may hold writes of another process that we lack. */
  #isUnread = true;
  /** Whether the file lacks more than `#changed`, so that only a rewrite will do. */
  #isIncomplete = false;
  #obstacle: Obstacle | null = null;
  #phase: 'opening' | 'running' | 'closing' = 'opening';
  #pass: Promise<void> | null = null;
  #timer: Timer | null = null;

  /** @param label - the label of the cluster; empty for none */
  constructor(state: Context, files: FileStore, path: string, label: Uint8Array) {
    this.#state = state;
    this.#files = files;
    this.#lock = files.lock?.(path);
    this.#path = path;
    this.#label = new TextDecoder().decode(label);
    this.#cutoffs = new SavedCutoffs(state);
    this.#slices = new SliceScheduler(state.clock);
  }

  /**
   * Restores the entries and checks that the file can be written. A usable file is left as it is until
   * `start`, because the node may yet fail to start beside a running process that takes no lock.
   *
   * @throws GossipError with `ERR_FILE`
   */
  async open(): Promise<void> {
    const isOurs = await this.#acquire();
    await this.#read();
    this.#isUnread = !isOurs;
    this.#state.store.watchers.push({ stored: (entry) => this.#note(entry) });
    const onTick = (): void => {
      if (this.#cutoffs.unsaved().length > 0) this.#saveAfter(DELAY_MS);
    };
    const onVoid = (): void => {
      this.#cutoffs.doubt();
      onTick();
    };
    this.#state.forgotten.watcher = { onTick, onVoid };
    if (isOurs) await this.#appendText('').catch(() => this.#rewrite());
  }

  /** Starts writing, and reports the problems found while opening. */
  start(): void {
    this.#phase = 'running';
    this.#saveAfter(0);
  }

  /**
   * Writes pending changes now, or warns that it cannot, or has not in time.
   *
   * @throws the signal's reason
   */
  async flush(waiters: Waiters, wait: WaitOptions): Promise<void> {
    const waiter = waiters.create<undefined>('the tables file', wait);
    const before = this.#pass;
    const pass = (async () => {
      await before;
      this.#timer?.cancel();
      this.#timer = null;
      await this.#saveOrWarn();
    })();
    this.#track(pass, () => {
      waiter.resolve(undefined);
      if (this.#hasUnsaved) this.#saveAfter(RETRY_MS);
    });
    await waiter.promise.catch((error: unknown) => {
      if (!(error instanceof TimeoutError)) throw error;
      this.#state.warn.tablesFileUnsaved(this.#path, 'the write has not finished');
    });
  }

  /** Writes pending changes, or warns that it cannot, and frees the file. Never rejects. */
  async close(): Promise<void> {
    const wasStarted = this.#phase === 'running';
    this.#phase = 'closing';
    this.#timer?.cancel();
    await this.#pass;
    if (wasStarted || this.#changed.size > 0) await this.#saveOrWarn();
    else this.#report();
    const lock = this.#lock;
    if (lock !== undefined) await new Promise<void>((done) => lock.release(done)).catch(() => null);
  }

  get #hasUnsaved(): boolean {
    return this.#isIncomplete || this.#changed.size > 0;
  }

  /** A pass after which the process may end. Never rejects. */
  async #saveOrWarn(): Promise<void> {
    if (await this.#wasReplaced()) this.#isIncomplete = true;
    const hasCutoffs = this.#obstacle === null && this.#cutoffs.unsaved().length > 0;
    let obstacle = this.#hasUnsaved || hasCutoffs ? await this.#save() : null;
    // A rewrite needs the folder and an append needs the file, so one may work where the other fails.
    if (obstacle instanceof Error && !this.#isIncomplete) {
      this.#isIncomplete = true;
      obstacle = await this.#save();
    }
    this.#report();
    if (obstacle !== null) this.#state.warn.tablesFileUnsaved(this.#path, reasonOf(obstacle));
  }

  /** Keeps other passes from starting until this one has ended. */
  #track<T>(work: Promise<T>, ended: (result: T) => void): void {
    const pass = work.then((result) => {
      if (this.#pass === pass) this.#pass = null;
      ended(result);
    });
    this.#pass = pass;
  }

  #note(entry: StoredEntry): void {
    if (!isLasting(entry.space)) return;
    this.#cutoffs.stored(entry);
    if (this.#obstacle === 'full') return;
    // Only the holder of the lock collects changes. Taking over rewrites the file anyway.
    if (this.#obstacle === 'locked') this.#isIncomplete = true;
    else this.#changed.set(placeKey(entry), entry);
    this.#saveAfter(DELAY_MS);
  }

  #saveAfter(delayMs: number): void {
    if (this.#phase !== 'running' || this.#pass !== null) return;
    this.#timer ??= this.#state.clock.schedule(delayMs, () => {
      this.#timer = null;
      const wasLocked = this.#obstacle === 'locked';
      this.#track(this.#save(), (obstacle) => {
        if (this.#phase === 'running') this.#passEnded(obstacle, wasLocked);
      });
    });
  }

  #passEnded(obstacle: Obstacle | null, wasLocked: boolean): void {
    const { warn } = this.#state;
    this.#report();
    if (obstacle === null) {
      if (this.#hasUnsaved) this.#saveAfter(DELAY_MS);
    } else if (obstacle === 'locked') {
      if (!wasLocked) warn.tablesFileLocked(this.#path);
      this.#saveAfter(LOCKED_MS);
    } else if (obstacle === 'full') {
      warn.tablesFileFull(this.#path, MAX_BYTES);
      this.#saveAfter(FULL_MS);
    } else {
      warn.tablesFileNotWritten(this.#path, obstacle);
      this.#saveAfter(RETRY_MS);
    }
  }

  #report(): void {
    for (const report of this.#reports.splice(0)) report();
  }

  /** One pass. Never rejects. */
  async #save(): Promise<Obstacle | null> {
    try {
      if (!(await this.#acquire())) return (this.#obstacle = 'locked');
      if (await this.#wasReplaced()) this.#isUnread = this.#isIncomplete = true;
      if (this.#isUnread) await this.#read();
      this.#obstacle = null;
      if (this.#isIncomplete) await this.#rewrite();
      else if (!(await this.#appendChanges(this.#rewriteAbove))) await this.#compact();
      return this.#isIncomplete ? (this.#obstacle = 'full') : null;
    } catch (error) {
      return (this.#obstacle = error instanceof Error ? error : new Error(String(error)));
    }
  }

  /** @returns whether this process may write */
  async #acquire(): Promise<boolean> {
    const lock = this.#lock;
    if (lock === undefined) return true;
    const outcome = await new Promise<string>((done) => lock.acquire(done));
    if (outcome !== 'kept') [this.#isUnread, this.#left] = [true, null];
    return outcome !== 'busy';
  }

  /** Whether the file is not as we left it. Never rejects. */
  async #wasReplaced(): Promise<boolean> {
    const left = this.#left;
    if (left === null) return false;
    const { bytes, changedAt } = (await this.#stat()) ?? left;
    return bytes !== left.bytes || changedAt !== left.changedAt;
  }

  async #stat(): Promise<FileState | null> {
    return new Promise<FileState | null>((done) => {
      if (this.#files.stat === undefined) done(null);
      else this.#files.stat(this.#path, done);
    }).catch(() => null);
  }

  /** @param bytes - the size that our write should have left, if known */
  async #noteState(bytes: number | undefined): Promise<void> {
    const found = await this.#stat();
    this.#left = found && { bytes: bytes ?? found.bytes, changedAt: found.changedAt };
    this.#bytes = this.#left?.bytes ?? this.#bytes;
  }

  /** Merges the file into the store. */
  async #read(): Promise<void> {
    const path = this.#path;
    const text = await new Promise<string>((resolve, reject) => {
      this.#files.read(
        path,
        (error, read) => (error ? reject(error) : resolve(read ?? '')),
        READING,
      );
    });
    const reader = new LogReader(this.#label);
    if (!logHead(this.#label).startsWith(text)) {
      await new Promise<void>((done, fail) =>
        this.#slices.run(this.#restore(reader, text, fail), done),
      );
    }
    this.#isUnread = false;
    this.#bytes = utf8Length(text);
    this.#rewriteAbove = -1;
    this.#damage = reader.damaged.length > 0 ? { text, lines: reader.damaged } : null;
  }

  *#restore(
    reader: LogReader,
    text: string,
    fail: (error: Error) => void,
  ): Generator<number, void> {
    try {
      for (const line of text.split(/\r\n?|\n/)) {
        const saved = reader.read(line);
        if (saved !== null) this.#state.replica.restore(saved);
        yield line.length;
      }
      this.#cutoffs.restore(reader.end(), reader.cutoffs);
      if (reader.damaged.length > 0) this.#cutoffs.doubt();
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      const path = this.#path;
      fail(new TransportError('ERR_FILE', `the tables file ${path}: ${error.message}`, { path }));
    }
  }

  /**
   * Appends the changes noted so far, then the cutoffs that cover them. Later changes wait for the next pass.
   *
   * @returns false if it stopped because the file would exceed `maxBytes`
   */
  async #appendChanges(maxBytes: number): Promise<boolean> {
    const [changes, cutoffs] = [[...this.#changed], this.#cutoffs.unsaved()];
    let to = 0;
    do {
      const [from, writer] = [to, new LogWriter()];
      while (to < changes.length && writer.bytes <= BATCH_BYTES) {
        writer.addEntry((changes[to] as [string, StoredEntry])[1]);
        to += 1;
      }
      if (to === changes.length) for (const cutoff of cutoffs) writer.addCutoff(cutoff);
      const text = writer.bytes === 0 ? '' : writer.asAppendix();
      if (this.#bytes + utf8Length(text) > maxBytes) return false;
      if (text !== '') await this.#appendText(text);
      for (const [place, entry] of changes.slice(from, to)) {
        if (this.#changed.get(place) === entry) this.#changed.delete(place);
      }
    } while (to < changes.length);
    this.#cutoffs.written(cutoffs, 'appended');
    return true;
  }

  async #appendText(text: string): Promise<void> {
    const [before, bytes] = [this.#left, utf8Length(text)];
    this.#left = null;
    await settled((done) => this.#files.append(this.#path, text, done));
    this.#bytes += bytes;
    if (text !== '') await this.#noteState(before === null ? undefined : before.bytes + bytes);
  }

  /** A rewrite that only saves space. If it fails, appending goes on while the file stays small enough to open. */
  async #compact(): Promise<void> {
    try {
      await this.#rewrite();
    } catch (error) {
      if (!(await this.#appendChanges(MAX_UNCOMPACTED_BYTES))) throw error;
      this.#reports.push(() => this.#state.warn.tablesFileNotCompacted(this.#path, error as Error));
      this.#rewriteAbove = Math.min(2 * this.#bytes + SPARE_BYTES, MAX_UNCOMPACTED_BYTES);
    }
  }

  /** Replaces the file. If the entries exceed the size limit, only marks it as incomplete. */
  async #rewrite(): Promise<void> {
    await this.#backUpDamaged();
    const covered = [...this.#changed];
    // Taken with the entries: a later cutoff would also cover entries that this file lacks.
    const [cutoffs, entries] = [this.#cutoffs.all(), this.#state.store.lastingEntries()];
    const writer = new LogWriter();
    await new Promise<void>((done) => this.#slices.run(format(entries, writer), done));
    if (writer.bytes > MAX_BYTES) {
      this.#changed.clear();
      this.#isIncomplete = true;
      return;
    }
    for (const cutoff of cutoffs) writer.addCutoff(cutoff);
    const text = writer.asFile(this.#label);
    await settled((done) => this.#files.write(this.#path, text, done));
    this.#bytes = utf8Length(text);
    await this.#noteState(this.#bytes);
    this.#cutoffs.written(cutoffs, 'replaced');
    for (const [place, entry] of covered) {
      if (this.#changed.get(place) === entry) this.#changed.delete(place);
    }
    this.#isIncomplete = false;
    this.#rewriteAbove = Math.min(2 * this.#bytes + SPARE_BYTES, MAX_LOG_BYTES);
  }

  async #backUpDamaged(): Promise<void> {
    const [damage, path] = [this.#damage, this.#path];
    if (damage === null) return;
    const report = (copy: string | null): void => {
      this.#reports.push(() => this.#state.warn.tablesFileDamaged(path, damage.lines, copy));
    };
    try {
      await settled((done) => this.#files.write(path + COPY, damage.text, done));
    } catch (error) {
      report(null);
      throw error;
    }
    report(path + COPY);
    this.#damage = null;
  }
}

/** Formats one entry per step, until all are done or the size limit is passed. */
function* format(entries: Iterable<StoredEntry>, writer: LogWriter): Generator<number, void> {
  for (const entry of entries) {
    yield writer.addEntry(entry);
    if (writer.bytes > MAX_BYTES) return;
  }
}

async function settled(begin: (done: (error: Error | null) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => begin((error) => (error ? reject(error) : resolve())));
}

function reasonOf(obstacle: Obstacle): string {
  if (obstacle === 'locked') return 'another process is using it';
  return obstacle === 'full' ? `it would be larger than ${MAX_BYTES} bytes` : obstacle.message;
}

/** Suffix for the backup of a damaged file. */
const COPY = '.damaged';
/** How long changes are batched. */
const DELAY_MS = 500;
/** Pauses before the next pass, by obstacle. */
const LOCKED_MS = 500;
const RETRY_MS = 5_000;
const FULL_MS = 60_000;
/** Approximate size of one append. */
const BATCH_BYTES = 262_144;
/** The file may exceed twice the size of its entries by this much. */
const SPARE_BYTES = 65_536;
/** Cap on the size of the current entries. Superseded lines can make the file larger. */
const MAX_BYTES = 33_554_432;
/** A file of this size is rewritten, which also checks the cap. */
const MAX_LOG_BYTES = 1.25 * MAX_BYTES;
/** Cap on a file that cannot be rewritten. 0.2 opens no larger one. */
const MAX_UNCOMPACTED_BYTES = 4 * MAX_BYTES;
/** 0.2 appended without a cap, so this is nearly the longest string there can be. */
const READING = { maxBytes: 15 * MAX_BYTES, isLog: true };

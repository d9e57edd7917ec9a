import type { FileLock, FileStore, Timer } from '../../runtime/index.ts';
import { SliceScheduler, TransportError, utf8Length } from '../../runtime/index.ts';
import type { Uses } from '../context.ts';
import type { StoredEntry } from '../store/entry.ts';
import { placeKey } from '../store/map-keys.ts';
import { isLasting } from '../store/spaces.ts';
import { logHead, LogReader, LogWriter } from './tables-file-text.ts';

/*
 * Persists network-owned entries in case all members stop. Changes are appended within a second. After
 * startup, and when the file reaches twice the size of its entries, a new file is written and replaces
 * the old one once complete. A power cut therefore loses only the latest changes, and startup undoes
 * manual changes to the file's encoding or permissions.
 *
 * The newest tombstones are saved too, so files of different ages can return in any order. Each key's
 * newest write or delete wins, and no file can revive an entry that another has deleted. A record covers
 * older deletes (`forgotten-deletes.ts`).
 *
 * Every write is one pass of `#save`:
 *
 *   confirm the lock ─▶ read the file, if somebody else has had it ─▶ rewrite it, or append the changes
 *
 * So during a deploy the second process waits, then takes over with everything that the first has saved.
 * A file that was removed or replaced shows by its size. Appending to it would keep only the latest changes.
 *
 * A failure at startup is an error, because a service that configures a file relies on it. Later
 * failures are warnings: every member still has the entries in memory, and the pass is repeated.
 */

type Context = Uses<'clock' | 'forgotten' | 'replica' | 'store' | 'warn'>;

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
  /** Warnings that wait for the end of a pass. During `open`, nobody listens yet. */
  readonly #reports: (() => void)[] = [];
  /** A damaged file, until it has been backed up. */
  #damage: { readonly text: string; readonly lines: readonly number[] } | null = null;
  #bytes = 0;
  /** The size in which our last write left the file. Null before the first, and after one that failed. */
  #leftBytes: number | null = null;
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
    if (isOurs) await this.#appendText('').catch(() => this.#rewrite());
  }

  /** Starts writing, and reports the problems found while opening. */
  start(): void {
    this.#phase = 'running';
    this.#saveAfter(0);
  }

  /** Writes pending changes, or warns that it cannot, and frees the file. Never rejects. */
  async close(): Promise<void> {
    this.#phase = 'closing';
    this.#timer?.cancel();
    await this.#pass;
    if (await this.#wasReplaced()) this.#isIncomplete = true;
    let obstacle = this.#hasUnsaved ? await this.#save() : null;
    // A rewrite needs the folder and an append needs the file, so one may work where the other fails.
    if (obstacle instanceof Error && !this.#isIncomplete) {
      this.#isIncomplete = true;
      obstacle = await this.#save();
    }
    this.#report();
    if (obstacle !== null) this.#state.warn.tablesFileUnsaved(this.#path, reasonOf(obstacle));
    const lock = this.#lock;
    if (lock !== undefined) await new Promise<void>((done) => lock.release(done)).catch(() => null);
  }

  get #hasUnsaved(): boolean {
    return this.#isIncomplete || this.#changed.size > 0;
  }

  #note(entry: StoredEntry): void {
    if (!isLasting(entry.network) || this.#obstacle === 'full') return;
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
      this.#pass = this.#save().then((obstacle) => {
        this.#pass = null;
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
      else if (this.#bytes > this.#rewriteAbove) await this.#compact();
      if (this.#isIncomplete) return (this.#obstacle = 'full');
      await this.#appendChanges();
      return null;
    } catch (error) {
      return (this.#obstacle = error instanceof Error ? error : new Error(String(error)));
    }
  }

  /** @returns whether this process may write */
  async #acquire(): Promise<boolean> {
    const lock = this.#lock;
    if (lock === undefined) return true;
    const outcome = await new Promise<string>((done) => lock.acquire(done));
    if (outcome !== 'kept') [this.#isUnread, this.#leftBytes] = [true, null];
    return outcome !== 'busy';
  }

  /** Whether the file is not as we left it. Never rejects. */
  async #wasReplaced(): Promise<boolean> {
    if (this.#leftBytes === null) return false;
    return ((await this.#size()) ?? this.#leftBytes) !== this.#leftBytes;
  }

  async #size(): Promise<number | null> {
    return new Promise<number | null>((done) => {
      if (this.#files.size === undefined) done(null);
      else this.#files.size(this.#path, done);
    }).catch(() => null);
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

  /** Appends the changes noted so far. Later ones wait for the next pass. */
  async #appendChanges(): Promise<void> {
    const changes = [...this.#changed];
    for (let from = 0, to = 0; from < changes.length; from = to) {
      const writer = new LogWriter();
      while (to < changes.length && writer.bytes <= BATCH_BYTES) {
        writer.addEntry((changes[to] as [string, StoredEntry])[1]);
        to += 1;
      }
      await this.#appendText(writer.asAppendix());
      this.#bytes += writer.bytes;
      for (const [place, entry] of changes.slice(from, to)) {
        if (this.#changed.get(place) === entry) this.#changed.delete(place);
      }
    }
  }

  async #appendText(text: string): Promise<void> {
    const before = this.#leftBytes;
    this.#leftBytes = null;
    await settled((done) => this.#files.append(this.#path, text, done));
    if (before !== null) this.#leftBytes = before + utf8Length(text);
    else if (text !== '') this.#leftBytes = await this.#size();
  }

  /** A rewrite that only saves space. If it fails, appending goes on. */
  async #compact(): Promise<void> {
    await this.#rewrite().catch((error: unknown) => {
      this.#reports.push(() => this.#state.warn.tablesFileNotCompacted(this.#path, error as Error));
      this.#rewriteAbove = 2 * this.#bytes + SPARE_BYTES;
    });
  }

  /** Replaces the file. If the entries exceed the size limit, only marks it as incomplete. */
  async #rewrite(): Promise<void> {
    await this.#backUpDamaged();
    const covered = [...this.#changed];
    const writer = new LogWriter();
    await new Promise<void>((done) => this.#slices.run(this.#format(writer), done));
    if (writer.bytes > MAX_BYTES) {
      this.#changed.clear();
      this.#isIncomplete = true;
      return;
    }
    const text = writer.asFile(this.#label);
    await settled((done) => this.#files.write(this.#path, text, done));
    this.#leftBytes = utf8Length(text);
    for (const [place, entry] of covered) {
      if (this.#changed.get(place) === entry) this.#changed.delete(place);
    }
    this.#isIncomplete = false;
    this.#bytes = writer.bytes;
    this.#rewriteAbove = 2 * writer.bytes + SPARE_BYTES;
  }

  async #backUpDamaged(): Promise<void> {
    const [damage, path] = [this.#damage, this.#path];
    if (damage === null) return;
    this.#reports.push(() => this.#state.warn.tablesFileDamaged(path, damage.lines, path + COPY));
    await settled((done) => this.#files.write(path + COPY, damage.text, done));
    this.#damage = null;
  }

  /** Formats one entry per step, until all are done or the size limit is passed. */
  *#format(writer: LogWriter): Generator<number, void> {
    const { forgotten, store } = this.#state;
    // Taken with the entries: a later record would also cover entries that this file lacks.
    const records = [...forgotten.records()];
    for (const entry of store.lastingEntries()) {
      yield writer.addEntry(entry);
      if (writer.bytes > MAX_BYTES) return;
    }
    for (const [space, record] of records) writer.addRecord(space, record);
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
const READING = { maxBytes: 4 * MAX_BYTES, isLog: true };

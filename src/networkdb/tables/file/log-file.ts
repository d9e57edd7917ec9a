import type {
  EditedFile,
  Exposure,
  FileLock,
  FileState,
  FileStore,
  FileStreams,
  OpenLog,
  TextPiece,
} from '../../../runtime/index.ts';
import { FILE_STREAMS } from '../../../runtime/index.ts';
import type { Silence } from './silence.ts';
import { FileFullError, MAX_WHOLE_BYTES, sizeOf, wholeTexts } from './whole-texts.ts';

/** A file of text that one process at a time appends to and replaces. It knows nothing of tables. */
export class LogFile {
  readonly path: string;
  /** The largest file that the `FileStore` can read back. */
  readonly maxBytes: number;
  /** Whether the user accepts a volume that cannot keep the file private. */
  readonly isTrusted: boolean;
  /** The size, as of the last read or write. */
  bytes = 0;
  /** The name of the node that had the lock when it was last found busy, if the lock tells it. */
  holder: string | null = null;
  /** While this is set, an append to an open file spares the call that tells its new time of change. */
  isHurried = false;
  /** Called when an append has failed. */
  onFailedAppend: ((error: unknown) => void) | null = null;
  readonly #silence: Silence;
  readonly #files: FileStore;
  readonly #streams: FileStreams;
  readonly #lock: FileLock | undefined;
  /**
   * The file's size and time of change after our last read or write. It is null while we lack the lock, and after a
   * write that failed. After a hurried append, the time is unknown until the next look at the file.
   */
  #lastState: { readonly bytes: number; readonly changedAt?: number } | null = null;
  #mayBeExposed: boolean;
  /** The file stays open between appends, if the `FileStore` supports that. */
  #open: OpenLog | null = null;

  /** @param name - this node's name. The lock records it, so that other processes can tell who has the file */
  constructor(files: FileStore, path: string, name: string, silence: Silence, isTrusted = false) {
    const streams = files[FILE_STREAMS];
    this.path = path;
    this.isTrusted = this.#mayBeExposed = isTrusted;
    this.maxBytes = streams === undefined ? MAX_WHOLE_BYTES : Infinity;
    this.#silence = silence;
    this.#files = files;
    this.#streams = streams ?? wholeTexts(files);
    this.#lock = files.lock?.(path, name);
  }

  /** Whether an edit that keeps the file's size would go unnoticed, until `wasReplaced` has been called. */
  get lacksTime(): boolean {
    return this.#lastState !== null && this.#lastState.changedAt === undefined;
  }

  /** Takes or confirms the lock. See {@link FileLock.acquire}. */
  async acquire(): Promise<'kept' | 'taken' | 'busy'> {
    const lock = this.#lock;
    if (lock === undefined) return 'kept';
    const result = await this.#call<'kept' | 'taken' | 'busy'>((done) => {
      lock.acquire((outcome, holder) => {
        if (outcome !== 'kept') this.#lastState = null;
        this.holder = holder === undefined || holder === '' ? null : holder;
        done(outcome);
      });
    });
    if (result !== 'kept') await this.#close();
    return result;
  }

  /** Frees the lock. Never rejects. */
  async release(): Promise<void> {
    const lock = this.#lock;
    await this.#close();
    if (lock !== undefined)
      await this.#call<null>((done) => lock.release(() => done(null))).catch(() => null);
  }

  /** Whether somebody else has changed or replaced the file since our last read or write. Never rejects. */
  async wasReplaced(): Promise<boolean> {
    const left = this.#lastState;
    if (left === null) return false;
    const found = (await this.#stat()) ?? left;
    if (found.bytes !== left.bytes || found.changedAt !== (left.changedAt ?? found.changedAt))
      return true;
    // A lock that was lost meanwhile has cleared the state.
    this.#lastState &&= found;
    return false;
  }

  /** Whether the calls for the file wait long for a thread of Node's pool. */
  async isPoolBusy(): Promise<boolean> {
    return (await this.#streams.volume?.isPoolBusy()) ?? false;
  }

  /** The size now, including what a failed append has left. Never rejects. */
  async measure(): Promise<number> {
    return (await this.#stat())?.bytes ?? this.bytes;
  }

  /** The text in pieces. A missing file has none. */
  async *read(): AsyncGenerator<string, void> {
    const size = { bytes: 0 };
    const found = await this.#stat();
    const pieces = this.#silence.ofEach(this.#streams.read(this.path, this.#mayBeExposed));
    yield* found === null ? measured(pieces, size) : pieces;
    this.bytes = (found ?? size).bytes;
    this.#lastState = this.bytes > 0 ? found : null;
  }

  async append(piece: TextPiece): Promise<void> {
    const [before, bytes] = [this.#lastState, sizeOf(piece)];
    if (this.bytes + bytes > this.maxBytes) throw new FileFullError(this.path);
    this.#lastState = null;
    await this.#silence.of(this.#append(piece)).catch((error: unknown) => {
      this.onFailedAppend?.(error);
      throw error;
    });
    this.bytes += bytes;
    if (bytes === 0) this.#lastState = before;
    else if (before !== null && this.#open !== null && this.isHurried)
      this.#lastState = { bytes: before.bytes + bytes };
    else await this.#noteState(before === null ? undefined : before.bytes + bytes);
  }

  /** Puts a new file in place once it is complete. If `pieces` throws, the old one stays. */
  async replace(pieces: AsyncIterable<TextPiece> | Iterable<TextPiece>): Promise<void> {
    const size = { bytes: 0 };
    await this.#close();
    await this.writeCopy(this.path, measured(pieces, size));
    this.bytes = size.bytes;
    // The next flush need not wait for the open. If that fails, so will its own.
    await Promise.all([
      this.#noteState(size.bytes),
      this.#silence.of(this.#opened()).catch(() => null),
    ]);
  }

  async writeCopy(path: string, pieces: AsyncIterable<TextPiece>): Promise<void> {
    await this.#silence.of(this.#streams.replace(path, this.#silence.ofEach(pieces)));
  }

  /** Removes a copy, if the `FileStore` supports that. @returns whether there was one */
  async removeCopy(path: string): Promise<boolean> {
    const { volume } = this.#streams;
    return volume !== undefined && this.#silence.of(volume.remove(path));
  }

  /** Removes the new file that a crash during a rewrite has left. */
  async removeUnfinished(): Promise<void> {
    await this.removeCopy(`${this.path}.new`);
  }

  /** Changes the file in place. Does nothing if the `FileStore` does not support that. */
  async edit(work: (file: EditedFile) => Promise<void>): Promise<void> {
    const { volume } = this.#streams;
    if (volume === undefined) return;
    this.#lastState = null;
    await this.#close();
    await this.#silence.of(volume.edit(this.path, (file) => work(this.#watched(file))));
    await this.#noteState(undefined);
  }

  /**
   * Runs a read, and repeats it if the holder of the lock may have shrunk the file in place meanwhile. Shrinking moves
   * lines into the part that the reader has already passed, so the reader would miss them.
   */
  async undisturbed(read: () => Promise<void>): Promise<void> {
    for (let tries = 0; tries < MAX_READS; tries += 1) {
      const before = await this.#stat();
      await read();
      this.#lastState = null;
      const after = await this.#stat();
      if (before === null || after === null) return;
      if (after.changedAt === before.changedAt || after.bytes > before.bytes) return;
    }
  }

  /**
   * Checks whether a file that we have just created is private to our user. If even a new file is not, no file on its
   * volume is. Appending then exposes nothing more than a rewrite does, so this allows appends and reads from now on.
   *
   * @returns why the file is not private. Null if it is private, or if that was already accepted
   */
  async acceptExposure(): Promise<Exposure | null> {
    if (this.#mayBeExposed) return null;
    const exposure = (await this.#streams.volume?.exposure(this.path).catch(() => null)) ?? null;
    this.#mayBeExposed = exposure !== null;
    return exposure;
  }

  async #append(piece: TextPiece): Promise<void> {
    const byName = (): Promise<void> => this.#streams.append(this.path, piece, this.#mayBeExposed);
    if (this.#streams.open === undefined) return byName();
    const open = await this.#opened();
    let isSaved = false;
    try {
      isSaved = (await open?.append(piece)) === true;
    } finally {
      if (!isSaved) await this.#close();
    }
    // If the open file has been removed or replaced, the piece belongs in the one that has its name.
    if (!isSaved) await byName();
  }

  async #opened(): Promise<OpenLog | null> {
    return (this.#open ??= (await this.#streams.open?.(this.path, this.#mayBeExposed)) ?? null);
  }

  /** Never rejects, because all appends have been synced. */
  async #close(): Promise<void> {
    const open = this.#open;
    this.#open = null;
    if (open !== null) await this.#silence.of(open.close()).catch(() => null);
  }

  #watched(file: EditedFile): EditedFile {
    return {
      size: file.size,
      read: (at, buffer) => this.#silence.of(file.read(at, buffer)),
      write: (at, bytes) => this.#silence.of(file.write(at, bytes)),
      truncate: (size) => file.truncate(size),
      sync: () => file.sync(),
    };
  }

  #call<T>(begin: (done: (result: T) => void) => void): Promise<T> {
    return this.#silence.of(new Promise<T>(begin));
  }

  async #stat(): Promise<FileState | null> {
    return this.#call<FileState | null>((done) => {
      if (this.#files.stat === undefined) done(null);
      else this.#files.stat(this.path, done);
    }).catch(() => null);
  }

  /** @param bytes - the size that our write should have left, if known */
  async #noteState(bytes: number | undefined): Promise<void> {
    const found = await this.#stat();
    this.#lastState = found && { bytes: bytes ?? found.bytes, changedAt: found.changedAt };
    this.bytes = this.#lastState?.bytes ?? this.bytes;
  }
}

const MAX_READS = 10;

async function* measured<Piece extends TextPiece>(
  pieces: AsyncIterable<Piece> | Iterable<Piece>,
  size: { bytes: number },
): AsyncGenerator<Piece, void> {
  for await (const piece of pieces) {
    size.bytes += sizeOf(piece);
    yield piece;
  }
}

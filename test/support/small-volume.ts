import { settled, textOf, wholeTexts } from '../../src/networkdb/tables/file/whole-texts.ts';
import type {
  Clock,
  EditedFile,
  Exposure,
  FileStore,
  FileStreams,
  Volume,
} from '../../src/runtime/index.ts';
import { FILE_STREAMS, TransportError } from '../../src/runtime/index.ts';
import { MemoryFiles } from '../../src/simulator/index.ts';

/** A simulated volume of a fixed size, for files of ASCII text. */
export class SmallVolume extends MemoryFiles {
  capacity: number;
  /** Why no file on it is private. */
  exposure: Exposure | null = null;
  canAppend = true;
  /** How often a file has been replaced. */
  replacements = 0;
  /** Hears what a power cut could leave of a file that is being changed in place. */
  onCut: ((text: string) => void) | null = null;
  readonly #paths = new Set<string>();

  constructor(capacity = Infinity) {
    super();
    this.capacity = capacity;
  }

  get free(): number {
    return [...this.#paths].reduce((left, path) => left - this.sizeOf(path), this.capacity);
  }

  sizeOf(path: string): number {
    return this.get(path)?.length ?? 0;
  }

  override set(path: string, text: string): void {
    this.#paths.add(path);
    super.set(path, text);
  }

  override store(clock: Clock): FileStore {
    const later = (
      done: (error: TransportError | null) => void,
      work: () => string | null,
    ): void => {
      clock.schedule(0, () => {
        const code = work();
        done(code === null ? null : new TransportError('ERR_FILE', code, { cause: { code } }));
      });
    };
    const store: FileStore = {
      ...super.store(clock),
      stat: (path, done) => done({ bytes: this.sizeOf(path), changedAt: 0 }),
      append: (path, text, done) =>
        later(done, () => (this.exposure ? 'EXPOSED' : this.#append(path, text))),
      write: (path, text, done) => later(done, () => this.#replace(path, text)),
    };
    const volume: Volume = {
      isPipe: async () => false,
      isPoolBusy: async () => false,
      nameOnItsMount: async (path) => path,
      exposure: async () => this.exposure,
      edit: (path, work) => work(this.#open(path)),
      remove: async (path) => {
        const wasThere = this.sizeOf(path) > 0;
        this.set(path, '');
        return wasThere;
      },
    };
    const streams = wholeTexts(store);
    const append: FileStreams['append'] = (path, piece, mayBeExposed) =>
      mayBeExposed
        ? settled((done) => later(done, () => this.#append(path, textOf(piece))))
        : streams.append(path, piece, false);
    return { ...store, [FILE_STREAMS]: { ...streams, append, volume } };
  }

  #append(path: string, text: string): string | null {
    if (!this.canAppend) return 'ENOTSUP';
    const part = text.slice(0, Math.max(0, this.free));
    this.set(path, (this.get(path) ?? '') + part);
    return part === text ? null : 'ENOSPC';
  }

  #replace(path: string, text: string): string | null {
    if (text.length > Math.max(0, this.free)) return 'ENOSPC';
    this.replacements += 1;
    this.set(path, text);
    return null;
  }

  /** Until a sync, the disk may have the start or the end of a write, and a cut without the writes before it. */
  #open(path: string): EditedFile {
    const now = (): string => this.get(path) ?? '';
    let synced = now();
    const over = (text: string, at: number, part: string): string =>
      text.slice(0, at) + part + text.slice(at + part.length);
    return {
      size: synced.length,
      read: async (at, buffer) => new TextEncoder().encodeInto(now().slice(at), buffer).written,
      write: async (at, bytes) => {
        const part = new TextDecoder().decode(bytes);
        const half = part.length >> 1;
        this.onCut?.(over(synced, at, part.slice(0, half)));
        this.onCut?.(over(synced, at + half, part.slice(half)));
        this.set(path, over(now(), at, part));
        this.onCut?.(now());
      },
      truncate: async (size) => {
        this.onCut?.(synced.slice(0, size));
        this.set(path, now().slice(0, size));
      },
      sync: async () => {
        synced = now();
      },
    };
  }
}

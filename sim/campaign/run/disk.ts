import type { Clock, FileStore } from '../../../src/runtime/index.ts';
import { GossipError } from '../../../src/runtime/index.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';

export const KEY_FILE = '/keys';
export const TABLES_FILE = '/tables';

/** A key's line in a key file. */
export function textOf(key: Uint8Array): string {
  return `hex:${Buffer.from(key).toString('hex')}\n`;
}

/** The disk of a machine in a campaign. */
export class Disk extends MemoryFiles {
  readonly id: string;
  /** Fingerprints of the keys that operators have given to processes with this disk. */
  readonly keys = new Set<string>();
  /** Whether the key file is a mounted secret, which only the operator can change. */
  hasReadOnlyKeys = false;

  constructor(id: string) {
    super();
    this.id = id;
  }

  /** Only a typed key file counts, so the operator replaces one that has none of the keys with which a process starts. */
  renewTypedKeys(keys: readonly Uint8Array[]): void {
    const [text, lines] = [this.get(KEY_FILE), keys.map(textOf)];
    if (text === null || text.includes('networkdb-keys')) return;
    if (!lines.some((line) => text.includes(line))) this.set(KEY_FILE, lines.join(''));
  }

  override store(clock: Clock, ...rest: never[]): FileStore {
    const store = super.store(clock, ...(rest as []));
    const write: FileStore['write'] = (path, text, done) => {
      if (!path.startsWith(KEY_FILE) || !this.hasReadOnlyKeys) return store.write(path, text, done);
      clock.schedule(0, () => done(new GossipError('ERR_FILE', `${path} is read-only`)));
    };
    return Object.assign(Object.create(store) as FileStore, { write });
  }
}

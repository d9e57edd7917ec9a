import type { Table } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import { logHead, LogReader } from '../../../../src/networkdb/tables/file/tables-file-text.ts';
import { textOf } from '../../../../src/networkdb/tables/file/whole-texts.ts';
import type {
  Clock,
  FileLock,
  FileStore,
  FileStreams,
  Volume,
} from '../../../../src/runtime/index.ts';
import { FILE_STREAMS, TransportError } from '../../../../src/runtime/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { SmallVolume } from '../../../support/small-volume.ts';
import { entryOf } from './lines.ts';

export const PATH = '/data/tables';
const FAILURE = new TransportError('ERR_FILE', 'EIO', { cause: { code: 'EIO' } });

/** A volume that lists what is done to it, and whose faults a test switches on and off. */
export class Disk extends SmallVolume {
  readonly steps: string[] = [];
  /** All the text that the node has tried to append. */
  appended = '';
  appendMs = 0;
  canReplace = true;
  canEdit = true;
  canRead = true;
  /** Cleared, it stands for a lock that has lapsed and is free again. */
  hasLock = false;
  /** Runs when the file is opened to be changed in place. */
  onEdit: (() => unknown) | null = null;
  /** Runs when a new file is begun. */
  onReplace: (() => unknown) | null = null;
  /** Another process has the lock once this many steps have begun. */
  lockedFrom = Infinity;

  count(step: string): number {
    return this.steps.filter((it) => it === step).length;
  }

  override store(clock: Clock): FileStore {
    const store = super.store(clock);
    const streams = store[FILE_STREAMS] as FileStreams;
    const volume = streams.volume as Volume;
    const listed =
      <Args extends unknown[], Result>(step: string, call: (...args: Args) => Result) =>
      (...args: Args): Result => {
        this.steps.push(step);
        return call(...args);
      };
    const replace: FileStreams['replace'] = async (path, pieces) => {
      const all: string[] = [];
      this.steps.push('open');
      await this.onReplace?.();
      for await (const piece of pieces) all.push(textOf(piece));
      this.steps.push('replace');
      if (!this.canReplace) throw FAILURE;
      await streams.replace(
        path,
        (async function* () {
          yield* all;
        })(),
      );
    };
    const read: FileStreams['read'] = (...call) => {
      if (!this.canRead) throw FAILURE;
      return streams.read(...call);
    };
    const edit: Volume['edit'] = async (path, work) => {
      this.onEdit?.();
      if (!this.canEdit) throw FAILURE;
      return volume.edit(path, (file) =>
        work({
          size: file.size,
          read: listed('read', file.read.bind(file)),
          write: listed('write', file.write.bind(file)),
          truncate: listed('truncate', file.truncate.bind(file)),
          sync: listed('sync', file.sync.bind(file)),
        }),
      );
    };
    this.hasLock = false;
    const lock: FileLock = {
      acquire: (done) => {
        const wasOurs = this.hasLock;
        this.hasLock = this.steps.length < this.lockedFrom;
        if (!this.hasLock) done('busy');
        else done(wasOurs ? 'kept' : 'taken');
      },
      release: (done) => done(),
    };
    const append: FileStreams['append'] = async (path, piece, mayBeExposed) => {
      this.appended += textOf(piece);
      await new Promise<void>((done) => clock.schedule(this.appendMs, done));
      await streams.append(path, piece, mayBeExposed);
    };
    return {
      ...store,
      lock: () => lock,
      [FILE_STREAMS]: {
        ...streams,
        read,
        append: listed('append', append),
        replace,
        volume: { ...volume, edit: listed('edit', edit) },
      },
    };
  }
}

interface Limits {
  readonly maxEntries?: number;
  readonly maxTombstones?: number;
}

export async function start(world: World, disk: Disk, limits: Limits = {}) {
  const node = await world.spawn({ files: disk, config: { tables: { file: PATH }, limits } });
  const warnings: string[] = [];
  node.db.on('warning', ({ message }) => warnings.push(message));
  const network = await node.db.joinNetwork('n');
  const table = network.table('t', utf8(), { lifetime: 'network' });
  await world.sleep(1_000);
  const save = async (key: string, value = 'v'): Promise<void> => {
    table.set(key, value);
    await world.sleep(1_000);
  };
  const error = (): string | null => node.db.stats().files[0]?.error ?? null;
  return { world, disk, node, db: node.db, network, table, warnings, save, error };
}

export async function withNode(
  use: (started: Awaited<ReturnType<typeof start>>) => Promise<void>,
  disk = new Disk(),
  limits: Limits = {},
): Promise<void> {
  await simulate({ seed: 1, nodes: 0 }, async (world) => use(await start(world, disk, limits)));
}

/** The keys that have a line in the file, and the number of writes that its version vectors cover. */
export function saved(disk: Disk): { keys: string[]; seenCount: number } {
  const reader = new LogReader('');
  const entries = (disk.get(PATH) ?? '').split('\n').flatMap((line) => reader.read(line) ?? []);
  const ranges = reader.vectors(0).flatMap(({ seen }) => seen);
  return {
    keys: [...new Set(entries.map(({ address }) => address.key))].sort(),
    seenCount: ranges.reduce((sum, [first, last]) => sum + last - first + 1, 0),
  };
}

/** A disk without room for a copy of its file, half of whose lines are outdated. */
export function crowdedDisk(freeBytes: number): Disk {
  const lines = [1, 2].flatMap((time) =>
    ['a', 'b', 'c'].map((key) => entryOf(key, 'x'.repeat(600 - 100 * time), time)),
  );
  return diskWith(lines.join(''), freeBytes);
}

/** A disk that holds these lines, and has so many bytes left. */
export function diskWith(lines: string, freeBytes = Infinity): Disk {
  const text = logHead('') + lines;
  const disk = new Disk(text.length + freeBytes);
  disk.set(PATH, text);
  return disk;
}

/** Writes and deletes so many keys at once. */
export function churn(table: Table<string>, count: number): void {
  for (let at = 0; at < count; at += 1) {
    table.set(`job-${at}`, 'v');
    table.delete(`job-${at}`);
  }
}

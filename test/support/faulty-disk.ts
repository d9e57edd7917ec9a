import type { Network, Table } from '../../src/index.ts';
import { utf8 } from '../../src/index.ts';
import { FileFullError } from '../../src/networkdb/tables/file/whole-texts.ts';
import type { Clock, FileStore } from '../../src/runtime/index.ts';
import { TransportError } from '../../src/runtime/index.ts';
import type { SimNode, SpawnOptions, World } from '../../src/simulator/index.ts';
import { MemoryFiles } from '../../src/simulator/index.ts';

export const TABLES = '/data/tables';

/** A disk whose writes a test makes fail or hang. */
export class FaultyDisk extends MemoryFiles {
  fault: 'full' | 'hangs' | null = null;

  override store(clock: Clock): FileStore {
    const store = super.store(clock);
    const faulty =
      (method: 'append' | 'write'): FileStore['write'] =>
      (path, text, done) => {
        if (this.fault === null) store[method](path, text, done);
        else if (this.fault === 'full')
          done(new TransportError('ERR_FILE', 'ENOSPC', { cause: { code: 'ENOSPC' } }));
      };
    return { ...store, append: faulty('append'), write: faulty('write') };
  }
}

/** Refuses 20,000 bytes in the way that a store of whole texts is refused 480 MiB. */
export class SmallStore extends MemoryFiles {
  override store(clock: Clock): FileStore {
    const store = super.store(clock);
    const limited =
      (method: 'append' | 'write'): FileStore['write'] =>
      (path, text, done) => {
        const kept = method === 'append' ? (this.get(path) ?? '') : '';
        if (kept.length + text.length > 20_000) done(new FileFullError(path));
        else store[method](path, text, done);
      };
    return {
      read: (path, done) => store.read(path, done),
      append: limited('append'),
      write: limited('write'),
    };
  }
}

export interface Saver {
  readonly node: SimNode;
  readonly network: Network;
  readonly settings: Table<string>;
  readonly warnings: string[];
}

/** Starts a member of the network `name`, with a tables file on a disk or without one. */
export async function startOn(
  world: World,
  files: MemoryFiles | null,
  { name = 'shop', config = {}, ...options }: SpawnOptions = {},
): Promise<Saver> {
  const node = await world.spawn({
    ...options,
    ...(files !== null && {
      files,
      config: { ...config, tables: { ...config.tables, file: TABLES } },
    }),
  });
  const warnings: string[] = [];
  node.db.on('warning', ({ code, message }) => warnings.push(`${code}: ${message}`));
  const network = await node.db.joinNetwork(name);
  const settings = network.table('settings', utf8(), { lifetime: 'network' });
  return { node, network, settings, warnings };
}

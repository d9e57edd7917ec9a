import type { Clock, FileStore } from '../../runtime/index.ts';
import type { NetworkDBConfig } from '../config/config.ts';
import type { TableEngine } from '../engine/engine.ts';
import { TablesFile } from './tables-file.ts';

/**
 * Opens `tables.file`, restores its entries and subscribes it to later changes.
 *
 * @returns null if no file is configured
 * @throws GossipError with `ERR_FILE`, after stopping the engine
 */
export async function openTablesFile(o: {
  readonly config: NetworkDBConfig;
  readonly ports: { readonly clock: Clock; readonly files: FileStore };
  readonly engine: TableEngine;
}): Promise<TablesFile | null> {
  const { config, ports, engine } = o;
  const { file: path } = config.tables;
  if (path === null) return null;
  const file = new TablesFile({
    clock: ports.clock,
    files: ports.files,
    path,
    label: new TextDecoder().decode(config.memberlist.label),
    entries: () => engine.lastingEntries(),
    forgotten: engine.forgottenDeletes,
    restore: (saved) => {
      engine.restore(saved);
    },
    warn: engine.state.warn,
  });
  try {
    await file.open();
  } catch (error) {
    engine.stop();
    throw error;
  }
  // `watchStore` first replays the existing entries, which are already in the file.
  let isKnown = true;
  engine.watchStore({
    stored: (entry) => {
      if (!isKnown) file.note(entry);
    },
    removed: () => undefined,
    groupChanged: () => undefined,
  });
  isKnown = false;
  return file;
}

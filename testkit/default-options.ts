import type { TablesOptions } from '../src/networkdb/index.ts';
import { resolveNetworkDBConfig } from '../src/networkdb/index.ts';

/** The table engine's options when none is given. */
export const DEFAULT_TABLES_OPTIONS: TablesOptions = resolveNetworkDBConfig({}).tables;

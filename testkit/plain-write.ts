import { NO_HISTORY } from '../src/codec/index.ts';
import type { EntryVersion } from '../src/networkdb/store/entry.ts';

/** The extra fields of a write that has neither a history nor a serial number. */
export const PLAIN: Pick<EntryVersion, 'history' | 'serial'> = { history: NO_HISTORY, serial: 0 };

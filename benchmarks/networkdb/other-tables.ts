import type { Network, TableOptions } from '../../src/networkdb/index.ts';
import { json } from '../../src/networkdb/index.ts';

const KINDS: readonly TableOptions[] = [
  {},
  { ttlMs: 3_600_000 },
  { lifetime: 'network' },
  { lifetime: 'network', ttlMs: 3_600_000 },
];

/**
 * Writes, reads, deletes and expires entries in every kind of table, as a service does. V8 runs code faster that has
 * seen only one kind of entry, so a benchmark of reads would flatter us without this.
 *
 * @param wait - lets that many milliseconds pass
 */
export async function useOtherTables(
  network: Network,
  wait: (ms: number) => unknown,
): Promise<void> {
  const keys = Array.from({ length: 300 }, (_, at) => `key-${at}`);
  for (const [kind, options] of KINDS.entries()) {
    const table = network.table(`other-${kind}`, json<number>(), options);
    for (const [at, key] of keys.entries()) {
      table.set(key, at, options.ttlMs !== undefined && at % 3 === 0 ? { ttlMs: 1 } : undefined);
      if (at % 3 === 1) table.delete(key);
    }
    await wait(5);
    for (const key of keys) if (table.has(key)) table.get(key);
    for (const { key, value } of table.entries()) table.set(key, value + 1);
  }
}

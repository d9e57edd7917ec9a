import type { Table } from '../../src/networkdb/index.ts';
import type { AnyBench } from '../framework/bench.ts';
import { benchOf, checkSame } from '../framework/bench.ts';
import { nanosPer } from '../framework/timing.ts';
import { keyOf, valueOf } from '../framework/workload.ts';
import type { Version } from './engine.ts';
import { openTable, scattered, TODAY } from './engine.ts';
import { useOtherTables } from './other-tables.ts';

/** Looks up one key among `size` entries. */
export const get = (version: Version): AnyBench =>
  benchOf({
    name: 'get',
    subject: {
      get: (table: Table<Uint8Array>, key: string) => table.get(key),
    },
    async play({ get: read }, { size, budgetMs }) {
      // Release 0.1 has only one kind of table.
      if (version === TODAY) {
        const { cluster, node } = version.pairOnNetwork();
        const network = new version.Network(node.engine, 'others');
        await useOtherTables(network, (ms) => cluster.clock.runFor(ms));
      }
      const table = openTable(version);
      for (let at = 0; at < size; at += 1) table.create(keyOf(at), valueOf(at));
      checkSame(read(table, keyOf(size - 1)), valueOf(size - 1), 'value');
      const keys = Array.from({ length: size }, (_, at) => keyOf(scattered(at, size)));
      let at = 0;
      const next = (): unknown => {
        at = at + 1 < size ? at + 1 : 0;
        return read(table, keys[at] ?? '');
      };
      return { get: nanosPer(budgetMs, next) };
    },
  });

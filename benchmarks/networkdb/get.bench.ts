import type { Table } from '../../src/networkdb/index.ts';
import { Network } from '../../src/networkdb/index.ts';
import type { AnyBench } from '../framework/bench.ts';
import { benchOf, checkSame } from '../framework/bench.ts';
import { nanosPer } from '../framework/timing.ts';
import { keyOf, valueOf } from '../framework/workload.ts';
import { openTable, pairOnNetwork, scattered } from './engine.ts';
import { useOtherTables } from './other-tables.ts';

/** Looks up one key among `size` entries. */
export const get: AnyBench = benchOf({
  name: 'get',
  subject: {
    get: (table: Table<Uint8Array>, key: string) => table.get(key),
  },
  async play({ get: read }, { size, budgetMs }) {
    const { cluster, node } = pairOnNetwork();
    const network = new Network(node.engine, 'others');
    await useOtherTables(network, (ms) => cluster.clock.runFor(ms));
    const table = openTable();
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

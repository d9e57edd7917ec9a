import type { Table } from '../../src/networkdb/index.ts';
import type { AnyBench } from '../framework/bench.ts';
import { benchOf, check, checkSame } from '../framework/bench.ts';
import { closeAll, startCluster } from '../clusters/cluster.ts';
import { cpuMs } from '../framework/timing.ts';
import { keyOf, valueOf } from '../framework/workload.ts';

/** Entries written to another network first, to warm up the JIT. */
const WARM_UP = 5_000;

/** CPU time of `size` consecutive creates on a network with one other member. */
export const creates: AnyBench = benchOf({
  name: 'creates',
  subject: {
    create: (table: Table<Uint8Array>, key: string, value: Uint8Array) => {
      table.create(key, value);
    },
  },
  async play({ create }, { size }) {
    const members = await startCluster(2);
    const table = members[0]?.table;
    if (!table) throw new Error('the first member has no table');
    const keys = Array.from({ length: size }, (_, at) => keyOf(at));
    const values = Array.from({ length: size }, (_, at) => valueOf(at));
    const other = await members[0]?.db.joinNetwork('another');
    const aside = other?.table('t') ?? table;
    for (let at = 0; at < Math.min(size, WARM_UP); at += 1) {
      create(aside, keys[at] as string, values[at] as Uint8Array);
    }
    const before = cpuMs();
    for (let at = 0; at < size; at += 1)
      create(table, keys[at] as string, values[at] as Uint8Array);
    const ms = cpuMs() - before;
    const found = { size: table.size, last: table.get(keyOf(size - 1)) };
    await closeAll(members);
    check(found.size === size, 'number of entries');
    checkSame(found.last, valueOf(size - 1), 'last value');
    return { ms };
  },
});

import type { MemberQueries } from '../../cluster/index.ts';
import type { TableLine } from '../../networkdb/index.ts';
import { collect, mapSome } from './asking.ts';
import type { Read } from './fields.ts';
import { flag, number, optional, shape, text } from './fields.ts';
import type { Surveyed } from './surveyed.ts';
import { isOfRecords } from './v3/batch-records.ts';

/** A table and how complete its copies are. */
export interface TableCount {
  readonly network: string;
  /** Null for a network without entries. */
  readonly table: string | null;
  readonly entries: number;
  /** Its keys and values, in the largest copy; null for a network without tables. */
  readonly bytes: number | null;
  /** Members that are on the network and answered. */
  readonly members: number;
  /** How many entries the member furthest behind lacks, and its name. */
  readonly missing: number;
  readonly missingAt: string | null;
  /** Whether its entries outlive their writers; null for a network without tables. */
  readonly isLasting: boolean | null;
}

type Line = Read<
  TableLine,
  'network' | 'entries',
  'table' | 'bytes' | 'isLasting' | 'holder' | 'members'
>;

interface Counts {
  /** In the order of networks and tables. */
  readonly rows: readonly TableCount[];
  /** By network: the members that have listed it, and those of them that only keep it. */
  readonly networks: ReadonlyMap<string, Record<'names' | 'keepers', ReadonlySet<string>>>;
  /** With `withKept`, by network without a live holder: the failed members that held its lasting entries. */
  readonly failedHolders: ReadonlyMap<string, ReadonlySet<string>>;
  readonly failures: readonly string[];
}

/** Asks members for the sizes of their tables. @param withKept - whether to list kept tables too, without their bytes */
export async function countTables(
  client: MemberQueries,
  members: readonly Surveyed[],
  withKept = false,
): Promise<Counts> {
  const networks = new Map<
    string,
    { names: Set<string>; keepers: Set<string>; tables: Map<string, Map<string, Line>> }
  >();
  const failedHolders = new Map<string, Set<string>>();
  const failures: string[] = [];
  await mapSome(members, WIDTH, async ({ name, via }) => {
    try {
      for (const line of (await collect(client.ask(via, { ask: 'tables', withKept }))).map(
        readLine,
      )) {
        if (line.holder !== null) {
          failedHolders.getOrInsert(line.network, new Set()).add(line.holder);
          continue;
        }
        const { names, keepers, tables } = networks.getOrInsertComputed(line.network, () => {
          return { names: new Set(), keepers: new Set(), tables: new Map() };
        });
        names.add(name);
        if (line.members === 0) keepers.add(name);
        if (line.table === null || isOfRecords(line)) continue;
        const copies = tables.getOrInsertComputed(line.table, () => new Map());
        // A kept table has a line for each of its writers.
        const entries = line.entries + (copies.get(name)?.entries ?? 0);
        copies.set(name, { ...line, entries });
      }
    } catch (error) {
      failures.push(`${name}: ${(error as Error).message}`);
    }
  });
  const rows = inOrder(networks).flatMap(([network, { names, tables }]): TableCount[] => {
    const copies = tables.size === 0 ? [[null, new Map<string, Line>()] as const] : inOrder(tables);
    return copies.map(([table, held]) => {
      const lines = [...held.values()];
      const entries = lines.reduce((most, line) => Math.max(most, line.entries), 0);
      const worst = [...names]
        .sort()
        .map((name) => ({ name, missing: entries - (held.get(name)?.entries ?? 0) }))
        .reduce((a, b) => (b.missing > a.missing ? b : a));
      const { missing } = worst;
      const missingAt = missing === 0 ? null : worst.name;
      const isLasting = lines.find((line) => line.isLasting !== null)?.isLasting ?? null;
      const sizes = lines.flatMap((line) => line.bytes ?? []);
      const bytes = sizes.length === 0 ? null : Math.max(...sizes);
      return { network, table, entries, bytes, members: names.size, missing, missingAt, isLasting };
    });
  });
  return { rows, networks, failedHolders, failures };
}

function inOrder<T>(map: ReadonlyMap<string, T>): (readonly [string, T])[] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1));
}

const readLine = shape<Line>({
  network: text,
  table: optional(text),
  entries: number,
  bytes: optional(number),
  isLasting: optional(flag),
  holder: optional(text),
  members: optional(number),
});
const WIDTH = 64;

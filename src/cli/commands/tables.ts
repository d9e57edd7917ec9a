import { printable } from '../../runtime/index.ts';
import type { AnswerLine } from '../../memberlist/index.ts';
import type { Command } from '../command.ts';
import type { Session } from '../connect.ts';
import { EXIT } from '../failure.ts';
import { holdersOf } from '../holders.ts';
import type { Column } from '../columns.ts';
import { tableText } from '../columns.ts';

/** `networkdb tables`: lists the tables and whether every member has all entries. */
export const tables: Command = {
  summary: 'lists tables, and whether every member has every entry',
  run: async ({ session, options, terminal }) => {
    const { networks, failures } = await askAll(await session());
    const rows = networks.flatMap(describe);
    if (options.isJson) await terminal.write(`${JSON.stringify({ tables: rows }, null, 2)}\n`);
    else if (rows.length > 0) await terminal.write(tableText(COLUMNS, rows, terminal));
    else if (failures.length === 0) await terminal.write('no member is on a network\n');
    const [first, ...others] = failures;
    if (first !== undefined) {
      terminal.tell(
        `note: ${printable(first)}${others.length === 0 ? '' : `, and ${others.length} more`}`,
      );
    }
    if (rows.length === 0 && first !== undefined) return EXIT.noAnswer;
    return rows.every(({ missing }) => missing === 0) ? EXIT.fine : EXIT.problem;
  },
};

interface Network {
  readonly name: string;
  readonly members: Set<string>;
  /** Entry counts by table and member. Members with no entries are omitted. */
  readonly tables: Map<string, Map<string, number>>;
}

interface Row {
  readonly network: string;
  /** Null for a network without entries. */
  readonly table: string | null;
  readonly entries: number;
  /** Members that are on the network and answered. */
  readonly members: number;
  /** How many entries the member furthest behind lacks, and its name. */
  readonly missing: number;
  readonly missingAt: string | null;
}

async function askAll(session: Session): Promise<{
  readonly networks: readonly Network[];
  readonly failures: readonly string[];
}> {
  const networks = new Map<string, Network>();
  const failures: string[] = [];
  const waiting = holdersOf(session).values();
  const work = async (): Promise<void> => {
    for (const { name, address } of waiting) {
      try {
        const lines = session.client.ask(address, { ask: 'tables' });
        for await (const line of lines) note(networks, name, line);
      } catch (error) {
        failures.push(`${name}: ${(error as Error).message}`);
      }
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
  const sorted = [...networks.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  return { networks: sorted, failures };
}

function note(networks: Map<string, Network>, member: string, line: AnswerLine): void {
  const { network: name, table, entries } = line;
  if (typeof name !== 'string') return;
  const network: Network = networks.get(name) ?? { name, members: new Set(), tables: new Map() };
  networks.set(name, network);
  network.members.add(member);
  if (typeof table !== 'string') return;
  const counts = network.tables.get(table) ?? new Map<string, number>();
  network.tables.set(table, counts.set(member, Number(entries)));
}

function describe({ name: network, members, tables: held }: Network): readonly Row[] {
  const common = { network, members: members.size };
  if (held.size === 0) return [{ ...common, table: null, entries: 0, missing: 0, missingAt: null }];
  const sorted = [...held].sort(([a], [b]) => (a < b ? -1 : 1));
  return sorted.map(([table, counts]) => {
    const entries = Math.max(...counts.values());
    const lacks = [...members].map((name) => ({
      name,
      missing: entries - (counts.get(name) ?? 0),
    }));
    const worst = lacks.reduce((a, b) => (b.missing > a.missing ? b : a));
    const missingAt = worst.missing === 0 ? null : worst.name;
    return { ...common, table, entries, missing: worst.missing, missingAt };
  });
}

const COLUMNS: readonly Column<Row>[] = [
  { title: 'NETWORK', cell: ({ network }) => network },
  { title: 'TABLE', cell: ({ table }) => table },
  { title: 'ENTRIES', cell: ({ entries }) => entries, isNumber: true },
  { title: 'MEMBERS', cell: ({ members }) => members, isNumber: true },
  {
    title: 'MISSING',
    cell: ({ missing }) => missing,
    isNumber: true,
    isBad: ({ missing }) => missing > 0,
  },
  { title: 'AT', cell: ({ missingAt }) => missingAt },
];
const CONCURRENCY = 64;

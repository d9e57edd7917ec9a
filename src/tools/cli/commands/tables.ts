import { printable } from '../../../runtime/index.ts';
import type { Copy, ListedTable, Survey } from '../../survey/index.ts';
import { answeredOf, findDifferences, findNetworks, listTables } from '../../survey/index.ts';
import { mayNameKeys, named, queryNotes } from '../../survey/index.ts';
import type { Column } from '../columns.ts';
import { fitsScreen } from '../columns.ts';
import type { Command } from '../command.ts';
import { EXIT } from '../failure.ts';
import { holdersOf } from '../holders.ts';
import { printRows, tellNotes, writeAll } from '../output.ts';

/** `networkdb tables`: lists the tables, who has their copies, and whether those have the same entries. */
export const tables: Command = {
  summary: 'lists tables, who has their copies, and whether those have the same entries',
  run: async (context) => {
    const { clusterView, options, terminal } = context;
    const session = await context.session();
    holdersOf(session);
    const survey = await clusterView.survey();
    const networks = await findNetworks(session.client, survey);
    const [listed, differences] = await Promise.all([
      listTables(session.client, networks, answeredOf(survey)),
      findDifferences(session.client, survey),
    ]);
    const copies = new Map(networks.map((one) => [one.network, one.copies]));
    const rows = listed.tables
      .filter(({ standing, table }) => standing !== 'kept' || table !== null)
      .sort((a, b) => Number(a.standing === 'kept') - Number(b.standing === 'kept'))
      .map((row): Row => {
        const found = differences.find(
          (one) => one.network === row.network && one.table === row.table,
        );
        return { ...row, differingKeys: found?.keys ?? [], copies: copies.get(row.network) ?? [] };
      });
    const failures = [...queryNotes(survey.members), ...listed.failures.slice(0, 1)];
    const isUnanswered = rows.length === 0 && failures.length > 0;
    const differs = rows.some(({ differingKeys }) => differingKeys.length > 0);
    const columns = differs ? [...COLUMNS, differingColumn(survey)] : [...COLUMNS];
    const hasRoom = options.isJson || fitsScreen([...columns, COPIES], rows, terminal);
    if (hasRoom) columns.push(COPIES);
    const ifNone = 'no member that answers is on a network';
    if (!isUnanswered || options.isJson)
      await printRows(context, { name: 'tables', columns, ifNone }, rows);
    // A terminal wraps these lines, whereas a column would be cut off.
    const lines = rows.map((row) => `${printable(`${row.network}: ${copiesText(row)}`)}\n`);
    if (!hasRoom) await writeAll(terminal, ['\n', ...new Set(lines)]);
    tellNotes(terminal, failures);
    clusterView.checkReady(survey, copies.keys());
    if (isUnanswered) return EXIT.noAnswer;
    return clusterView.exitCode(!differs && rows.every(({ missing }) => missing === 0));
  },
};

interface Row extends ListedTable {
  readonly differingKeys: readonly string[];
  readonly copies: readonly Copy[];
}

const COLUMNS: readonly Column<Row>[] = [
  { title: 'NETWORK', cell: ({ network }) => network },
  { title: 'TABLE', cell: ({ table }) => table },
  {
    title: 'ENTRIES',
    cell: ({ entries }) => entries ?? 'unknown',
    isNumber: true,
    isBad: ({ entries }) => entries === null,
  },
  { title: 'MEMBERS', cell: ({ members }) => members, isNumber: true },
  {
    title: 'MISSING',
    cell: ({ missing }) => missing,
    isNumber: true,
    isBad: ({ missing }) => missing !== null && missing > 0,
  },
  { title: 'AT', cell: ({ missingAt }) => missingAt },
];

const COPIES: Column<Row> = { title: 'COPIES', cell: copiesText };

/** Such as `web-2 (keeper) on 3f09a1, web-1 on 10.0.0.7`. */
function copiesText({ copies }: Row): string {
  const textOf = ({ member, machine, role }: Copy): string =>
    `${member}${role === 'member' ? '' : ` (${role})`}${machine && ` on ${machine}`}`;
  return named(copies.map(textOf));
}

function differingColumn(survey: Survey): Column<Row> {
  return {
    title: 'KEYS THAT DIFFER',
    cell: ({ network, table, differingKeys: keys }) => {
      if (table === null || keys.length === 0) return null;
      return mayNameKeys(survey, { network, table })
        ? named(keys, ' ')
        : `(${keys.length} hidden, see --json)`;
    },
    isBad: ({ differingKeys }) => differingKeys.length > 0,
  };
}

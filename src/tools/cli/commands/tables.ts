import type { Survey, TableCount } from '../../survey/index.ts';
import {
  answeredOf,
  countTables,
  findDifferences,
  mayNameKeys,
  named,
} from '../../survey/index.ts';
import { queryNotes } from '../../survey/index.ts';
import type { Column } from '../columns.ts';
import type { Command } from '../command.ts';
import { EXIT } from '../failure.ts';
import { holdersOf } from '../holders.ts';
import { printRows, tellNotes } from '../output.ts';

/** `networkdb tables`: lists the tables and whether every member has the same entries. */
export const tables: Command = {
  summary: 'lists tables, and whether every member has the same entries',
  run: async (context) => {
    const session = await context.session();
    holdersOf(session);
    const survey = await context.clusterView.survey();
    const keepers = answeredOf(survey).filter(({ status }) => status.kept !== null);
    const [counts, kept, differences] = await Promise.all([
      countTables(session.client, answeredOf(survey)),
      countTables(session.client, keepers, true),
      findDifferences(session.client, survey),
    ]);
    const idle = kept.rows
      .filter(({ network, table }) => table !== null && !counts.networks.has(network))
      .map((row) => ({ ...row, bytes: null, members: 0, missing: 0, missingAt: null }));
    const rows = [...counts.rows, ...idle].map((row) => {
      const found = differences.find(
        (one) => one.network === row.network && one.table === row.table,
      );
      return { ...row, differingKeys: found?.keys ?? [] };
    });
    const failures = [...queryNotes(survey.members), ...counts.failures.slice(0, 1)];
    const isUnanswered = rows.length === 0 && failures.length > 0;
    const differs = rows.some(({ differingKeys }) => differingKeys.length > 0);
    const columns = differs ? [...COLUMNS, differingColumn(survey)] : COLUMNS;
    if (!isUnanswered || context.options.isJson) {
      await printRows(
        context,
        { name: 'tables', columns, ifNone: 'no member is on a network' },
        rows,
      );
    }
    tellNotes(context.terminal, failures);
    context.clusterView.checkReady(
      survey,
      rows.map(({ network }) => network),
    );
    if (isUnanswered) return EXIT.noAnswer;
    return context.clusterView.exitCode(!differs && rows.every(({ missing }) => missing === 0));
  },
};

interface Row extends TableCount {
  readonly differingKeys: readonly string[];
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

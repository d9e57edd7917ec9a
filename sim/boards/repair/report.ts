import type { Aim, Report } from '../../../testkit/report/report.ts';
import { entryBytes } from '../../tables/entries.ts';
import type { RepairInput, RepairOutcome } from './play.ts';

type Run = RepairInput & RepairOutcome;

/** Go exchanges whole tables, in both directions, at this interval. */
const GO_INTERVAL_S = 30;

/** Builds the tables and aims of the board. */
export function repairReport(runs: readonly Run[]): Report {
  const loads = runs.filter(({ scenario }) => scenario === 'load');
  const joins = runs.filter(({ scenario }) => scenario === 'join');
  const repairs = runs.filter((run) => !loads.includes(run) && !joins.includes(run));
  const tables = [
    {
      title: 'One member has missed writes',
      columns: [
        'entries',
        'missed',
        'pattern',
        'fetched',
        'seconds',
        'comparison bytes',
        'entry bytes',
        'table copies sent',
        'whole-table requests',
      ],
      rows: repairs.map((run) => [
        run.entries,
        run.writes,
        run.scenario,
        run.fetched,
        run.ms / 1000,
        run.comparisonBytes,
        run.entryBytes,
        tablesSent(run),
        run.wholeTables,
      ]),
      notes: [
        'Bytes are those of all members, before compression, from the end of gossip to the repair.',
      ],
    },
    {
      title: 'Constant writes',
      columns: [
        'entries',
        'writes per second',
        'comparisons per minute and member',
        'bytes per second and member',
        '% of Go',
      ],
      rows: loads.map((run) => [
        run.entries,
        run.writes,
        60 * rate(run, run.comparisons),
        Math.round(rate(run, bytesOf(run))),
        percentOfGo(run),
      ]),
    },
    {
      title: 'One member joins',
      columns: ['entries', 'members', 'seconds', 'bytes', 'table copies sent'],
      rows: joins.map((run) => [
        run.entries,
        run.nodes,
        run.ms / 1000,
        bytesOf(run),
        tablesSent(run),
      ]),
    },
  ];
  const aims = [
    atMost(
      'slowest repair, seconds',
      repairs.map(({ ms }) => ms / 1000),
      10,
      GO_INTERVAL_S,
    ),
    atMost('traffic during writes, % of Go', loads.map(percentOfGo), 10, 100),
    atMost(
      'table copies sent for one joiner',
      joins.map(tablesSent),
      1.05,
      joins[0]?.nodes ?? null,
    ),
  ];
  return { tables, aims, plots: [] };
}

function atMost(what: string, figures: readonly number[], limit: number, peer: number | null): Aim {
  const ours = figures.length === 0 ? null : Math.max(...figures);
  return { what, ours, peer, aim: `at most ${limit}`, isMet: ours === null ? null : ours <= limit };
}

function bytesOf(run: Run): number {
  return run.comparisonBytes + run.entryBytes;
}

function tablesSent(run: Run): number {
  return bytesOf(run) / (run.entries * entryBytes('node0'));
}

/** Converts a total to a rate per second and member. */
function rate({ ms, nodes }: Run, total: number): number {
  return total / (ms / 1000) / nodes;
}

function percentOfGo(run: Run): number {
  return (100 * rate(run, tablesSent(run))) / (2 / GO_INTERVAL_S);
}

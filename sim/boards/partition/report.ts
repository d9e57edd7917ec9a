import type { Plain, Task } from '../../framework/board.ts';
import type { Aim, Cell, Plot, Report } from '../../../testkit/report/report.ts';
import { verdict } from '../../../testkit/report/report.ts';
import { median } from '../../../testkit/report/statistics.ts';
import type { PartitionInput, PartitionOutcome } from './play.ts';

interface Row {
  readonly input: PartitionInput;
  /** One per seed. */
  readonly outcomes: readonly PartitionOutcome[];
}

/** Builds the report. */
export function reportPartition(tasks: readonly Task[], outcomes: readonly Plain[]): Report {
  const byTitle = new Map<string, { input: PartitionInput; outcomes: PartitionOutcome[] }>();
  for (const [at, { input }] of tasks.entries()) {
    const typed = input as PartitionInput;
    const title = titleOf(typed);
    const row = byTitle.get(title) ?? { input: typed, outcomes: [] };
    row.outcomes.push(outcomes[at] as PartitionOutcome);
    byTitle.set(title, row);
  }
  const rows = [...byTitle.values()];
  const nodes = rows[0]?.input.nodes ?? 0;
  return {
    tables: [
      {
        title: `Recovery time, ${nodes} members, default configuration, s`,
        columns: ['trouble', 'wire', 'members p50', 'worst', 'tables p50', 'worst ', 'Go', 'aim'],
        rows: rows.map(({ input, outcomes: of }): Cell[] => [
          troubleOf(input),
          wireOf(input),
          ...secondsOf(of.map(({ membersMs }) => membersMs)),
          ...secondsOf(of.map(({ tablesMs }) => tablesMs)),
          input.trouble === 'split' && input.apartMs > 60_000 ? 'never' : null,
          input.isHealing ? limitOf(input) : null,
        ]),
        notes: [
          'Members: every node lists every other at its current address. Tables: every node has the latest ' +
            'writes and deletes.',
          'Go: memberlist with no outside help, after a split longer than the suspicion timeout plus 30 s. With ' +
            'rejoining off, ours',
          'should stay split too. A dash means no recovery within the time limit (10 min, or 5 min with ' +
            'rejoining off).',
        ],
      },
    ],
    aims: aimsOf(rows),
    plots: [plotOf(rows)],
  };
}

function aimsOf(rows: readonly Row[]): Aim[] {
  return (['protobuf', 'memberlist'] as const).map((wire) => {
    const of = rows.filter(({ input }) => input.wire === wire && input.isHealing);
    const all = of.flatMap(({ outcomes }) => outcomes.flatMap((o) => [o.membersMs, o.tablesMs]));
    const worst = Math.max(...all.map((ms) => ms ?? Infinity)) / 1000;
    const limit = LIMITS_S[wire];
    const isEnough =
      of.some(({ input }) => input.apartMs >= LONGEST_APART_MS) &&
      of.every(({ input }) => input.nodes >= LEAST_NODES);
    return {
      what: `slowest recovery, ${wire === 'protobuf' ? 'default wire' : 'memberlist wire'}, s`,
      ours: worst,
      peer: 'never',
      aim: `<= ${limit} s`,
      isMet: of.length === 0 ? null : verdict(worst <= limit, isEnough),
    };
  });
}

function plotOf(rows: readonly Row[]): Plot {
  return {
    name: 'views',
    title: 'Membership recovery after the disruption',
    x: { label: 'seconds' },
    y: { label: '% of pairs that see each other' },
    curves: rows.map(({ input, outcomes }) => ({
      label: titleOf(input),
      isDashed: input.wire === 'memberlist',
      points: (outcomes[0]?.curve ?? []).map(([ms, share]): readonly [number, number] => {
        return [ms / 1000, 100 * share];
      }),
    })),
  };
}

function titleOf(input: PartitionInput): string {
  return `${troubleOf(input)}, ${wireOf(input)}`;
}

function troubleOf({ trouble, apartMs, isHealing }: PartitionInput): string {
  switch (trouble) {
    case 'split':
      return `split of ${apartMs / 1000} s${isHealing ? '' : ', rejoining off'}`;
    case 'restart':
      return 'full restart';
    case 'move':
      return 'moved';
  }
}

function wireOf({ wire }: PartitionInput): string {
  return wire === 'protobuf' ? 'default' : 'memberlist';
}

function limitOf({ wire }: PartitionInput): string {
  return `<= ${LIMITS_S[wire]}`;
}

function secondsOf(all: readonly (number | null)[]): Cell[] {
  const values = all.map((ms) => (ms ?? Infinity) / 1000);
  return [median(values), Math.max(...values)];
}

/** The aims apply to 100 members, partitioned for up to an hour. */
const LEAST_NODES = 100;
const LONGEST_APART_MS = 3_600_000;
const LIMITS_S = { protobuf: 30, memberlist: 150 } as const;

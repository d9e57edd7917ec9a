import type { Board, Task } from '../../framework/board.ts';
import { numberOf, numbersOf } from '../../../testkit/report/command.ts';
import type { RepairInput, RepairOutcome } from './play.ts';
import { PATTERNS, playRepair } from './play.ts';
import { repairReport } from './report.ts';

/** The cost of comparing and repairing tables. */
export const repair: Board = {
  name: 'repair',
  summary: 'time and bytes to repair missed writes, and comparison traffic during constant writes',
  help: `  --nodes N           cluster size (default 5)
  --entries LIST      entries in the table (default 1000,10000)
  --differences LIST  missed writes; skipped above half the entries (default 1,100,1000,5000)
  --rates LIST        writes per second, to the largest table (default 10,100,1000)
`,
  options: {
    nodes: { type: 'string' },
    entries: { type: 'string' },
    differences: { type: 'string' },
    rates: { type: 'string' },
  },
  plan(values, seed) {
    const nodes = numberOf(values, 'nodes', 5, { min: 2, max: 200 });
    const sizes = numbersOf(values, 'entries', [1000, 10_000], { min: 2, max: 500_000 });
    const differences = numbersOf(values, 'differences', [1, 100, 1000, 5000], {
      min: 1,
      max: 250_000,
    });
    const rates = numbersOf(values, 'rates', [10, 100, 1000], { min: 1, max: 10_000 });
    const task = (scenario: RepairInput['scenario'], entries: number, writes: number): Task => ({
      title: `${scenario}: ${entries} entries, ${writes} writes`,
      cost: entries + (scenario === 'load' ? 60 : 1) * writes,
      input: { scenario, nodes, entries, writes, seed },
    });
    return [
      ...sizes.flatMap((entries) =>
        differences
          .filter((writes) => writes <= entries / 2)
          .flatMap((writes) => PATTERNS.map((pattern) => task(pattern, entries, writes))),
      ),
      ...rates.map((rate) => task('load', Math.max(...sizes), rate)),
      ...sizes.map((entries) => task('join', entries, 0)),
    ];
  },
  async play(input) {
    return playRepair(input as unknown as RepairInput);
  },
  report(tasks, outcomes) {
    return repairReport(
      tasks.map(({ input }, at) => ({
        ...(input as unknown as RepairInput),
        ...(outcomes[at] as RepairOutcome),
      })),
    );
  },
};

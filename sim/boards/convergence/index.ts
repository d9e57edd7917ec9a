import type { Board, Plain, Task } from '../../framework/board.ts';
import type { CommandValues } from '../../../testkit/report/command.ts';
import { numberOf, numbersOf, UsageError } from '../../../testkit/report/command.ts';
import { CHANGES } from './changes.ts';
import type { ConvergenceInput, ConvergenceOutcome } from './play.ts';
import { CHURN_CHANGES, playConvergence } from './play.ts';
import { convergenceReport } from './report.ts';

/* How long one change takes to reach every node: upstream NetworkDB's own convergence test. */

const NAMES: readonly string[] = [...CHANGES.map(({ name }) => name), ...CHURN_CHANGES];

/** Times how long a change takes to reach all members. */
export const convergence: Board = {
  name: 'convergence',
  summary: 'time for one table or network change to reach every node',
  help: `  --nodes LIST    cluster sizes (default 2,3,5,10,25,100)
  --changes LIST  changes to measure (default all: ${NAMES.join(', ')})
  --seeds N       runs per change and size (default 10, or 2 above 25 nodes; checking the aims needs 5)
`,
  options: {
    nodes: { type: 'string' },
    changes: { type: 'string' },
    seeds: { type: 'string' },
  },
  plan(values: CommandValues, seed: number): readonly Task[] {
    const sizes = numbersOf(values, 'nodes', [2, 3, 5, 10, 25, 100], { min: 2, max: 2000 });
    return chosen(values).flatMap((change) =>
      sizes
        .filter((nodes) => nodes >= minNodes(change))
        .flatMap((nodes) => {
          const range = { min: 1, max: 100_000 };
          const runs = numberOf(values, 'seeds', nodes > 25 ? 2 : 10, range);
          return Array.from({ length: runs }, (_, at) => {
            const input: Plain = { change, nodes, seed: seed + at };
            return { title: `${change}, ${nodes} nodes`, cost: nodes * (10 + nodes), input };
          });
        }),
    );
  },
  async play(input: Plain): Promise<Plain> {
    return (await playConvergence(input as unknown as ConvergenceInput)) as unknown as Plain;
  },
  report(tasks, outcomes) {
    return convergenceReport(
      tasks.map((task, at) => ({
        input: task.input as unknown as ConvergenceInput,
        outcome: outcomes[at] as unknown as ConvergenceOutcome,
      })),
    );
  },
};

function chosen({ changes }: CommandValues): readonly string[] {
  if (typeof changes !== 'string') return NAMES;
  const names = changes.split(',').map((name) => name.trim());
  const unknown = names.find((name) => !NAMES.includes(name));
  if (unknown !== undefined)
    throw new UsageError(
      `unknown change '${unknown}': --changes takes one or more of ${NAMES.join(', ')}`,
    );
  return names;
}

/** Churn needs a measured writer, background writers, and a node that leaves and rejoins. */
function minNodes(change: string): number {
  return CHANGES.find(({ name }) => name === change)?.minNodes ?? 5;
}

import { pushPullScaleMs } from '../../../src/memberlist/index.ts';
import type { Board, Plain, Task } from '../../framework/experiment.ts';
import type { CommandValues } from '../../../testkit/report/command.ts';
import { numberOf, numbersOf } from '../../../testkit/report/command.ts';
import type { Tell } from '../../framework/progress.ts';
import type { QuietInput, QuietOutcome } from './play.ts';
import { playQuiet } from './play.ts';
import { quietReport } from './report.ts';

/* What a cluster sends while nothing changes. */

/** Limit on nodes x entries in the default plan, so that it finishes in minutes. */
const USUAL_ENTRIES = 120_000;

/** Counts the traffic of an idle cluster. */
export const quiet: Board = {
  name: 'quiet',
  summary: 'idle traffic per node, in bytes and packets, by purpose',
  help: `  --nodes LIST    cluster sizes (default 5,25,100)
  --entries LIST  entries in the table (default 0,1000,10000, the last only up to 12 nodes)
  --seeds N       clusters per combination (default 1)
`,
  options: {
    nodes: { type: 'string' },
    entries: { type: 'string' },
    seeds: { type: 'string' },
  },
  plan(values: CommandValues, seed: number): readonly Task[] {
    const sizes = numbersOf(values, 'nodes', [5, 25, 100], { min: 2, max: 2000 });
    const counts = numbersOf(values, 'entries', [0, 1000, 10_000], { min: 0, max: 1_000_000 });
    const runs = numberOf(values, 'seeds', 1, { min: 1, max: 1000 });
    const isUsual = values['entries'] === undefined;
    return (['memberlist', 'protobuf'] as const).flatMap((wire) =>
      sizes.flatMap((nodes) =>
        counts
          .filter((entries) => !isUsual || nodes * entries <= USUAL_ENTRIES)
          .flatMap((entries) =>
            Array.from({ length: runs }, (_, at): Task => {
              const seconds = (entries > 1000 ? 1 : 2) * roundSeconds(nodes);
              const input: Plain = { wire, nodes, entries, seed: seed + at, seconds };
              const cost = nodes * (300 + entries);
              return { title: `${nodes} nodes, ${entries} entries, ${wire} wire`, cost, input };
            }),
          ),
      ),
    );
  },
  async play(input: Plain, tell?: Tell): Promise<Plain> {
    return (await playQuiet(input as unknown as QuietInput, tell)) as unknown as Plain;
  },
  report(tasks, outcomes) {
    return quietReport(
      tasks.map((task, at) => ({
        input: task.input as unknown as QuietInput,
        outcome: outcomes[at] as unknown as QuietOutcome,
      })),
    );
  },
};

/** The push/pull interval: 30 s, or longer above 32 nodes. A node also starts a bulk sync every 30 s. */
function roundSeconds(nodes: number): number {
  return pushPullScaleMs(30_000, nodes) / 1000;
}

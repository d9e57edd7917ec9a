import type { Experiment, Plain, Task } from '../../framework/experiment.ts';
import type { CommandValues } from '../../../testkit/report/command.ts';
import { numberOf, numbersOf, UsageError } from '../../../testkit/report/command.ts';
import type { OnProgress } from '../../framework/progress.ts';
import type { DeliveryInput, DeliveryOutcome } from './play.ts';
import { playDelivery } from './play.ts';
import { deliveryReport } from './report.ts';

/** Miss rate, send count and latency of one event, under Go's gossip rules and as a table write. */

const CARRIERS = {
  go: { way: 'go', wire: 'memberlist' },
  default: { way: 'tables', wire: 'protobuf' },
  memberlist: { way: 'tables', wire: 'memberlist' },
} as const;

/** Follows single events to all members. */
export const delivery: Experiment = {
  name: 'delivery',
  summary: 'miss rate, send count and latency of a single event',
  help: `  --nodes LIST    cluster sizes (default 5,9,25,99,128)
  --loss LIST     packet loss in percent, 0 to 90 (default 0,10,25)
  --events N      events for each size and loss (default 1000; fewer above 25 nodes; a quarter for the memberlist row)
  --seeds N       clusters to divide the events among (default 4)
  --rows A,B      any of go (Go's rules), default and memberlist (tables on that wire); the time and memory
                  to form a cluster grow with the square of its size, to about 3 GB for 1000
`,
  options: {
    nodes: { type: 'string' },
    loss: { type: 'string' },
    events: { type: 'string' },
    seeds: { type: 'string' },
    rows: { type: 'string' },
  },
  plan(values: CommandValues, seed: number): readonly Task[] {
    const sizes = numbersOf(values, 'nodes', [5, 9, 25, 99, 128], { min: 2, max: 2000 });
    const losses = numbersOf(values, 'loss', [0, 10, 25], { min: 0, max: 90, isWhole: false });
    const clusters = numberOf(values, 'seeds', 4, { min: 1, max: 1000 });
    return sizes.flatMap((nodes) =>
      carriersOf(values).flatMap(({ way, wire }) =>
        losses.flatMap((lossPercent) => {
          const fallback = usualEvents(nodes) / (way === 'tables' && wire === 'memberlist' ? 4 : 1);
          const range = { min: 1, max: 1_000_000 };
          const events = numberOf(values, 'events', Math.ceil(fallback), range);
          return Array.from({ length: Math.min(clusters, events) }, (_, at): Task => {
            const share = Math.floor(events / clusters) + (at < events % clusters ? 1 : 0);
            const input = { way, wire, nodes, lossPercent, events: share, seed: seed + at };
            const title = `${way} on ${wire}, ${nodes} nodes, ${lossPercent} % lost`;
            return { title, cost: nodes * (share * (way === 'go' ? 1 : 3) + 100), input };
          });
        }),
      ),
    );
  },
  async play(input: Plain, onProgress?: OnProgress): Promise<Plain> {
    return (await playDelivery(input as unknown as DeliveryInput, onProgress)) as unknown as Plain;
  },
  report(tasks, outcomes) {
    return deliveryReport(
      tasks.map((task, at) => ({
        input: task.input as unknown as DeliveryInput,
        outcome: outcomes[at] as unknown as DeliveryOutcome,
      })),
    );
  },
};

/** Default event count, scaled so that the run takes minutes. */
function usualEvents(nodes: number): number {
  return nodes <= 25 ? 1000 : Math.max(20, 8000 / nodes);
}

type Carrier = (typeof CARRIERS)[keyof typeof CARRIERS];

function carriersOf(values: CommandValues): readonly Carrier[] {
  const asked = values['rows'];
  if (typeof asked !== 'string') return Object.values(CARRIERS);
  return asked.split(',').map((word) => {
    const carrier = Object.entries(CARRIERS).find(([name]) => name === word.trim())?.[1];
    if (carrier !== undefined) return carrier;
    throw new UsageError(
      `--rows takes one or more of ${Object.keys(CARRIERS).join(', ')}, not ${word}`,
    );
  });
}

import { setTimeout as pause } from 'node:timers/promises';

import type { ReportTable } from '../../testkit/report/report.ts';
import { median } from '../../testkit/report/statistics.ts';
import { Processes } from '../brokers/processes.ts';

/* How the cost of a session grows with the number of replicas. All replicas take turns to save, as behind a load balancer. */

/** Low enough for 30 replicas on two cores. */
const SAVES_PER_SECOND = 30;
const SAVES = 240;
const WARM_UP_SAVES = 1_500;

/** Measures our session store and connect-redis, in turns. */
export async function replicasTable(
  sizes: readonly number[],
  { bytes, runs, packages }: { bytes: number; runs: number; packages: string },
): Promise<ReportTable> {
  const rows: number[][] = [];
  for (const size of sizes) {
    const setups = (['ours', 'redis'] as const).map((system) => ({
      system,
      size,
      replicas: 0,
      packages,
    }));
    await Processes.useAll(setups, async (sides) => {
      const costs = sides.map(() => ({ save: [] as number[], read: [] as number[] }));
      for (const side of sides) await warmUp(side, bytes);
      for (let run = 1; run <= runs; run += 1) {
        for (const [at, side] of sides.entries()) {
          for (const kind of ['save', 'read'] as const)
            costs[at]![kind].push(await pass(side, kind, run, bytes));
        }
      }
      const [saves, reads] = [
        costs.map(({ save }) => median(save)),
        costs.map(({ read }) => median(read)),
      ];
      rows.push([size, ...saves, saves[0]! / saves[1]!, ...reads]);
    });
  }
  return {
    title: `CPU time of all replicas and Redis for one request, at ${SAVES_PER_SECOND} a second`,
    columns: ['replicas', 'a save, ms', 'on Redis', 'ratio', 'a read, ms', 'on Redis'],
    rows,
  };
}

async function warmUp({ workers }: Processes, bytes: number): Promise<void> {
  const count = Math.ceil(WARM_UP_SAVES / workers.length);
  await Promise.all(workers.map((worker) => worker.call('openSessions')));
  // One at a time, because batches would leave the code for single saves cold.
  for (let first = 0; first < count * workers.length; first += 1) {
    for (const kind of ['save', 'read'] as const)
      await workers[first % workers.length]!.call('useSessions', kind, { first, count: 1, bytes });
  }
}

/** Each replica reads what the next one has saved. @returns milliseconds of processor time for each request */
async function pass(
  side: Processes,
  kind: 'save' | 'read',
  run: number,
  bytes: number,
): Promise<number> {
  const size = side.workers.length;
  const load = { count: Math.ceil(SAVES / size), perSecond: SAVES_PER_SECOND / size, bytes };
  const micros = await side.cpuMicrosOf(() =>
    Promise.all(
      side.workers.map(async (worker, at) => {
        const first = run * 1e6 + load.count * (kind === 'save' ? at : (at + 1) % size);
        await pause((1_000 * at) / SAVES_PER_SECOND);
        await worker.call('useSessions', kind, { ...load, first });
      }),
    ),
  );
  return micros / (1_000 * load.count * size);
}

import type { ReportTable } from '../../testkit/report/report.ts';
import { median } from '../../testkit/report/statistics.ts';
import { Processes } from '../brokers/processes.ts';

/*
 * How the cost of a session grows with the number of replicas. The replicas take turns, and each request waits for the
 * one before it. So no saves share a message, and 30 replicas do not overload a small machine.
 */

const WARM_UP_PASSES = 2;

interface Settings {
  readonly bytes: number;
  /** Requests in one pass. */
  readonly saves: number;
  readonly runs: number;
  readonly packages: string;
}

/** Measures our session store and connect-redis, in turns. */
export async function replicasTable(
  sizes: readonly number[],
  settings: Settings,
): Promise<ReportTable> {
  const { packages, runs } = settings;
  const rows: number[][] = [];
  for (const size of sizes) {
    console.error(`measuring ${size} replicas`);
    const setups = (['ours', 'redis'] as const).map((system) => ({
      system,
      size,
      replicas: 0,
      packages,
    }));
    await Processes.useAll(setups, async (sides) => {
      const costs = sides.map(() => ({ save: [] as number[], read: [] as number[] }));
      await Promise.all(sides.map((side) => warmUp(side, settings)));
      for (let run = WARM_UP_PASSES; run < WARM_UP_PASSES + runs; run += 1) {
        for (const [at, side] of sides.entries()) {
          for (const kind of ['save', 'read'] as const)
            costs[at]![kind].push(await pass(side, kind, run, settings));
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
    title: 'CPU time of all replicas and Redis for one request',
    columns: ['replicas', 'a save, ms', 'on Redis', 'ratio', 'a read, ms', 'on Redis'],
    rows,
  };
}

async function warmUp(side: Processes, settings: Settings): Promise<void> {
  await Promise.all(side.workers.map((worker) => worker.call('openSessions')));
  for (let run = 0; run < WARM_UP_PASSES; run += 1) await pass(side, 'save', run, settings);
  await pass(side, 'read', 0, settings);
}

/** Each replica reads what the next one has saved. @returns milliseconds of processor time for each request */
async function pass(
  side: Processes,
  kind: 'save' | 'read',
  run: number,
  { bytes, saves }: Settings,
): Promise<number> {
  const size = side.workers.length;
  const count = Math.ceil(saves / size);
  const micros = await side.cpuMicrosOf(async () => {
    for (const [at, worker] of side.workers.entries()) {
      const first = run * 1e6 + count * (kind === 'save' ? at : (at + 1) % size);
      await worker.call('useSessions', kind, { first, count, bytes });
    }
  });
  return micros / (1_000 * count * size);
}

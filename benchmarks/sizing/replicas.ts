import type { ReportTable } from '../../testkit/report/report.ts';
import { Processes } from '../brokers/processes.ts';
import { takeTurns } from '../framework/runs.ts';
import type { Comparison } from '../framework/summary.ts';
import { comparisonTable } from '../framework/summary.ts';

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
  const rows: Comparison[] = [];
  for (const size of sizes) {
    console.error(`measuring ${size} replicas`);
    const costs = await takeTurns(['ours', 'redis'] as const, runs, (system) =>
      Processes.use({ system, size, replicas: 0, packages }, (side) => measure(side, settings)),
    );
    for (const kind of ['save', 'read'] as const) {
      const samples = costs.map((ofSide) => ofSide.map((cost) => cost[kind]));
      rows.push({ name: `a ${kind}, with ${size} replicas`, unit: 'ms', samples });
    }
  }
  const title = 'CPU time of all replicas and Redis for one request';
  return comparisonTable(title, ['networkdb', 'Redis'], rows);
}

async function measure(
  side: Processes,
  settings: Settings,
): Promise<{ save: number; read: number }> {
  await Promise.all(side.workers.map((worker) => worker.call('openSessions')));
  for (let round = 0; round < WARM_UP_PASSES; round += 1) await pass(side, 'save', round, settings);
  await pass(side, 'read', 0, settings);
  return {
    save: await pass(side, 'save', WARM_UP_PASSES, settings),
    read: await pass(side, 'read', WARM_UP_PASSES, settings),
  };
}

/** Each replica reads what the next one has saved. @returns milliseconds of processor time for each request */
async function pass(
  side: Processes,
  kind: 'save' | 'read',
  round: number,
  { bytes, saves }: Settings,
): Promise<number> {
  const size = side.workers.length;
  const count = Math.ceil(saves / size);
  const micros = await side.cpuMicrosOf(async () => {
    for (const [at, worker] of side.workers.entries()) {
      const first = round * 1e6 + count * (kind === 'save' ? at : (at + 1) % size);
      await worker.call('useSessions', kind, { first, count, bytes });
    }
  });
  return micros / (1_000 * count * size);
}

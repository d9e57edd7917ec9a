import { median, quantile } from '../../testkit/report/statistics.ts';
import type { Part, Workload } from './parts.ts';
import { followedTable } from './parts.ts';
import type { Processes } from './processes.ts';
import type { Traffic } from './visitors.ts';
import { VISITORS, Visitors } from './visitors.ts';

/*
 * An HTTP service whose visitors ask four times a minute. Our store extends a session a minute after its last write, so
 * that rate decides what a request costs.
 *
 * A pass is far shorter than a minute, and each visitor asks once in it. Before it, all sessions are saved anew, and as
 * many of them as would be due for an extension get the deadline of a session that was written a minute ago.
 */

const REQUESTS_PER_MINUTE = 4;
const DUE_AGE_MS = 61_000;

/** Covers the extensions that our store collects, and the late acknowledgements of links. */
const TAIL_MS = 1_000;

/** V8 has compiled our write path only after some 10,000 saves on each replica. */
const WARM_UP_ROUNDS = 10;

interface Service {
  readonly visitors: Visitors;
  readonly ports: readonly number[];
}

const services = new WeakMap<Processes, Service>();

/** A request extends its session if neither it nor the others of its minute have saved it. */
function extendingShare({ writeEvery }: Traffic): number {
  const unsaved = (1 - 1 / writeEvery) ** REQUESTS_PER_MINUTE;
  return unsaved / (1 - unsaved) / writeEvery;
}

/** Only visitors with even numbers save, so the sessions that are due are spread over the odd ones. */
async function ageSessions(
  { workers }: Processes,
  visitors: Visitors,
  traffic: Traffic,
): Promise<void> {
  const dueBefore = (n: number): number => Math.floor(n * extendingShare(traffic));
  const isDue = (n: number): boolean => n % 2 === 1 && dueBefore(n + 1) > dueBefore(n - 1);
  const ages = visitors.sessionIds().map((id, n) => ({ id, ageMs: isDue(n) ? DUE_AGE_MS : 0 }));
  const shareOf = (at: number): typeof ages => ages.filter((_, n) => n % workers.length === at);
  await Promise.all(workers.map((worker, at) => worker.call('ageSessions', shareOf(at))));
}

const warmUp: Part = async (processes) => {
  const { first, others, workers } = processes;
  const [settings, load] = [await followedTable(processes), { bytes: 100, count: 50 }];
  await processes.round(others, load.count, () => first.call('write', settings, load));
  const ports = await Promise.all(workers.map((worker) => worker.call('startShop', settings)));
  const visitors = new Visitors();
  services.set(processes, { visitors, ports });
  for (let round = 0; round < WARM_UP_ROUNDS; round += 1) {
    const reading = { count: VISITORS, writeEvery: 100 };
    await visitors.send(ports, { count: VISITORS, writeEvery: 1 });
    await ageSessions(processes, visitors, reading);
    await visitors.send(ports, reading);
  }
  // At a steady rate, fewer saves share a message than at full speed, so other code runs.
  return visits({ perSecond: 1_000, writeEvery: 2 })(processes, 1);
};

function visits(kind: Omit<Traffic, 'count'>): Part {
  const traffic = { ...kind, count: VISITORS };
  return async (processes) => {
    const { visitors, ports } = services.get(processes) as Service;
    await ageSessions(processes, visitors, traffic);
    let durations: number[] = [];
    const cpuMicros = await processes.cpuMicrosOf(async () => {
      durations = await visitors.send(ports, traffic);
    }, TAIL_MS);
    const cpu = cpuMicros / durations.length;
    return { cpu, p50: median(durations), p99: quantile(durations, 0.99) };
  };
}

/** The workload `load-service`. */
export const HTTP_SERVICE: Workload = {
  warmUp,
  isSteady: true,
  // The sides are closest here, and one garbage collection can decide a single pass.
  passes: { 'writes-1': 3 },
  parts: {
    'writes-1': visits({ perSecond: 1_000, writeEvery: 100 }),
    'writes-10': visits({ perSecond: 1_000, writeEvery: 10 }),
    'writes-50': visits({ perSecond: 1_000, writeEvery: 2 }),
    flood: visits({ writeEvery: 100 }),
    'flood-50': visits({ writeEvery: 2 }),
  },
};

import { median } from '../../testkit/report/statistics.ts';

const BATCH_MS = 5;
const MAX_BATCH = 2 ** 24;

/** Keeps the last result, so that no call is optimised away. */
let kept: unknown;

/**
 * Calls are measured in process CPU time, including garbage collection. Wall time would also measure other load on the
 * machine. `go/timing.go` does the same.
 */

/** Processor time of this process so far, in milliseconds. */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/**
 * Nanoseconds per call: the median over batches of a few milliseconds, after a JIT warm-up as long as the measurement.
 */
export function nanosPer(budgetMs: number, call: () => unknown): number {
  let perBatch = 1;
  while (perBatch < MAX_BATCH && batchMs(perBatch, call) < BATCH_MS) perBatch *= 2;
  repeat(budgetMs, perBatch, call);
  const took = repeat(budgetMs, perBatch, call);
  return (median(took) / perBatch) * 1e6;
}

/** The last result. */
export function lastMade(): unknown {
  return kept;
}

function repeat(budgetMs: number, perBatch: number, call: () => unknown): number[] {
  const took: number[] = [];
  const end = cpuMs() + budgetMs;
  do took.push(batchMs(perBatch, call));
  while (cpuMs() < end);
  return took;
}

function batchMs(count: number, call: () => unknown): number {
  const before = cpuMs();
  for (let i = 0; i < count; i += 1) kept = call();
  return cpuMs() - before;
}

import { Session } from 'node:inspector';

/*
 * Counts the work of the library: each call of a function in `src/`, and each turn of a loop there. Unlike a time, the
 * count is the same on any machine. It misses what a built-in does, such as copying an array.
 *
 * V8 counts the loops only of functions that it compiles from now on, and runs them more slowly. So a test file that
 * imports this one gets a process of its own.
 */

const SOURCES = new URL('../../src/', import.meta.url).href;

const session = new Session();
session.connect();
session.post('Profiler.enable');
session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });

function takeCount(): number {
  let total = 0;
  // A session in the same thread answers before `post` returns.
  session.post('Profiler.takePreciseCoverage', (error, coverage) => {
    if (error !== null) throw error;
    for (const { functions } of coverage.result.filter(({ url }) => url.startsWith(SOURCES)))
      for (const { ranges } of functions) for (const { count } of ranges) total += count;
  });
  return total;
}

/** Returns the work that is done while a job runs. */
export async function workOf(job: () => unknown): Promise<number> {
  takeCount();
  await job();
  return takeCount();
}

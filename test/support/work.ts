import { Session } from 'node:inspector';

/**
 * Counts the work of the library while a job runs: each call of a function in `src/`, and each turn of a loop there.
 * Unlike a time, the count is the same on any machine. It misses what a built-in does, such as copying an array, and the
 * loops of functions that V8 has compiled before the count began, but not the calls that those make.
 *
 * @param job - gets the function that returns the work since its previous call
 */
export async function countingWork<T>(job: (work: () => number) => T | Promise<T>): Promise<T> {
  const session = new Session();
  session.connect();
  session.post('Profiler.enable');
  session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
  try {
    return await job(() => {
      let total = 0;
      // A session in the same thread answers before `post` returns.
      session.post('Profiler.takePreciseCoverage', (error, coverage) => {
        if (error !== null) throw error;
        for (const { url, functions } of coverage.result) {
          if (!url.startsWith(SOURCES)) continue;
          for (const { ranges } of functions) for (const { count } of ranges) total += count;
        }
      });
      return total;
    });
  } finally {
    session.post('Profiler.stopPreciseCoverage');
    session.disconnect();
  }
}

const SOURCES = new URL('../../src/', import.meta.url).href;

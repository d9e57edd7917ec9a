import { join, resolve } from 'node:path';

import { Child } from '../../testkit/child.ts';
import { LAST_RELEASE, releaseFolder } from '../../testkit/released.ts';
import type { CommandValues } from '../../testkit/report/command.ts';
import { tableText } from '../../testkit/report/report.ts';
import { chosen, main } from '../framework/command.ts';
import { RUNS, runsOf, takeTurns } from '../framework/runs.ts';
import { comparisonTable, medianOrNull } from '../framework/summary.ts';

/*
 * The time of the two jobs that open the most streams, each of which begins with a handshake. All members share one
 * process, so a figure adds up the work of both ends.
 */

const WORKER = new URL('worker.ts', import.meta.url);
const LIMIT_MS = 120_000;
const JOBS = [
  { job: 'start', name: 'a start beside 3 members', members: 3, repeats: 5 },
  { job: 'rotation', name: 'a rotation among 100', members: 100, repeats: 3 },
] as const;

/** @returns the median of the job's repeats in a new process */
async function measure(
  build: string,
  { job, members, repeats }: (typeof JOBS)[number],
): Promise<number> {
  const worker = Child.node<never, number[]>(WORKER, [build, job, `${members}`, `${repeats}`]);
  try {
    return medianOrNull(await worker.next(undefined, LIMIT_MS)) ?? NaN;
  } finally {
    await worker.stop('SIGKILL');
  }
}

async function run(values: CommandValues): Promise<number> {
  const jobs = chosen(values, 'jobs', JOBS, ({ job }) => job) ?? JOBS;
  const builds = [resolve('.'), releaseFolder(LAST_RELEASE)].map((it) => join(it, 'dist/index.js'));
  const rows = [];
  for (const job of jobs) {
    const samples = await takeTurns(builds, runsOf(values), (build) => measure(build, job));
    rows.push({ name: job.name, unit: 'ms', samples });
  }
  const title = 'Time of a job, with all members in one process';
  console.log(tableText(comparisonTable(title, ['networkdb', LAST_RELEASE], rows)));
  return 0;
}

await main({
  name: 'npm run bench -- handshakes',
  summary: `The time of a member's start and of a key rotation, beside release ${LAST_RELEASE}.`,
  help: `  --jobs A,B  ${JOBS.map(({ job }) => job).join(', ')} (default: both)
  --runs N    runs of each side, each in a new process (default: ${RUNS})`,
  options: { jobs: { type: 'string' }, runs: { type: 'string' } },
  run,
});

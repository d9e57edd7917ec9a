import { groupBy } from './asking.ts';
import type { Backlog } from './status.ts';
import type { Survey } from './surveyed.ts';
import { answeredOf } from './surveyed.ts';

/** A task, from the reports of all members that schedule it. */
export interface Task {
  readonly network: string;
  readonly task: string;
  /** The member that took the latest run. */
  readonly runner: string | null;
  /** When that run was due, in milliseconds since 1970. */
  readonly lastRunAt: number | null;
  /** `running`, `ok`, `failed` or `missed`; null if the runner is gone or does not report it. */
  readonly outcome: string | null;
  readonly tookMs: number | null;
  readonly error: string | null;
  /** How many members schedule it; null if unknown. */
  readonly schedulers: number | null;
}

/** The tasks that members schedule, by network and name. */
export function tasksOf(survey: Survey): readonly Task[] {
  const reports = answeredOf(survey).flatMap(({ status }) => status.tasks);
  return [...groupBy(reports, ({ network, task }) => JSON.stringify([network, task]))]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, told]) => {
      const latest = told.reduce((a, b) => ((b.lastRunAt ?? 0) > (a.lastRunAt ?? 0) ? b : a));
      const { network, task, runner, lastRunAt } = latest;
      const own = told.find(({ ranAt }) => ranAt !== null && ranAt === lastRunAt);
      // The smaller side of a split misses runs that the larger side takes.
      const isMissed = told.every(({ isMissing }) => isMissing);
      return {
        network,
        task,
        runner,
        lastRunAt,
        outcome: isMissed ? 'missed' : (own?.outcome ?? null),
        tookMs: own?.tookMs ?? null,
        error: own?.error ?? null,
        schedulers: told.length,
      };
    });
}

/** A backlog and the member at which it waits. */
export interface SenderBacklog extends Backlog {
  readonly from: string;
}

/** The backlogs at all members, the oldest first. */
export function backlogsOf(survey: Survey): readonly SenderBacklog[] {
  return answeredOf(survey)
    .flatMap(({ name, status }) => status.backlogs.map((backlog) => ({ from: name, ...backlog })))
    .sort((a, b) => b.waitedMs - a.waitedMs);
}

/** Whether a backlog holds its sender back. Shorter waits are normal in a burst. */
export function isStuck({ waitedMs }: Backlog): boolean {
  return waitedMs >= 5_000;
}

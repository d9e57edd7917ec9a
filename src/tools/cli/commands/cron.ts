import { duration } from '../../../runtime/index.ts';
import type { Task } from '../../survey/index.ts';
import { answeredOf, queryNotes } from '../../survey/index.ts';
import { tasksOf } from '../../survey/index.ts';
import type { Column } from '../columns.ts';
import type { Command } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import { dateText, printRows, tellNotes } from '../output.ts';

/** `networkdb cron`: who runs each task, and how its latest run went. */
export const cron: Command = {
  summary: 'lists scheduled tasks with their runner, last run and outcome',
  details:
    'A task is listed from its first run. The exit code is 1 if the latest run of one failed or was missed.',
  run: async (context) => {
    const survey = await context.clusterView.survey(
      'a task may run in each, and its latest run is shown',
    );
    tellNotes(context.terminal, queryNotes(survey.members));
    if (answeredOf(survey).length === 0)
      throw new Failure(EXIT.noAnswer, 'no member answers queries');
    const rows = tasksOf(survey);
    await printRows(context, { name: 'tasks', columns: COLUMNS, ifNone: 'no task has run' }, rows);
    return rows.some(isBad) ? EXIT.problem : EXIT.fine;
  },
};

function isBad({ outcome }: Task): boolean {
  return outcome === 'failed' || outcome === 'missed';
}

const COLUMNS: readonly Column<Task>[] = [
  { title: 'NETWORK', cell: ({ network }) => network },
  { title: 'TASK', cell: ({ task }) => task },
  { title: 'RUNNER', cell: ({ runner }) => runner },
  { title: 'LAST RUN', cell: ({ lastRunAt }) => dateText(lastRunAt) },
  { title: 'OUTCOME', cell: ({ outcome }) => outcome, isBad },
  { title: 'TOOK', cell: ({ tookMs }) => (tookMs === null ? null : duration(tookMs)) },
  { title: 'ERROR', cell: ({ error }) => error },
];

import { availableParallelism } from 'node:os';

import type { Experiment, Plain, Task } from './experiment.ts';
import type { Command, CommandValues } from '../../testkit/report/command.ts';
import { numberOf, UsageError } from '../../testkit/report/command.ts';
import { playAll } from './players.ts';
import { Progress } from '../../testkit/report/progress.ts';
import { reportText } from '../../testkit/report/report.ts';
import { checkFolder, commitHere, saveReport } from '../../testkit/report/save.ts';

const COMMON_HELP = `  --seed S        first seed, 0 to 2147483648 (default 1); the same seeds give the same results
  --jobs N        worker processes, at most one per run (default: one per core)
  --json          print the report as JSON; \`npm run --silent sim\` prints nothing else
  --save FOLDER   also write name.json and name.md to FOLDER
`;

/** Creates the command that runs an experiment and prints its report. */
export function experimentCommand(experiment: Experiment): Command {
  return {
    name: experiment.name,
    summary: experiment.summary,
    help: experiment.help + COMMON_HELP,
    options: {
      ...experiment.options,
      seed: { type: 'string' },
      jobs: { type: 'string' },
      json: { type: 'boolean' },
      save: { type: 'string' },
    },
    async run(values) {
      const seed = numberOf(values, 'seed', 1, { min: 0, max: 2 ** 31 });
      const jobs = numberOf(values, 'jobs', availableParallelism(), { min: 1, max: 256 });
      const tasks = tasksOf(experiment, values, seed);
      // Read the commit first, because files may change during the runs.
      const commit = commitHere();
      const { save: folder } = values;
      if (typeof folder === 'string') checkFolder(folder, experiment.name);
      const outcomes = await playWithProgress(experiment, tasks, jobs);
      const report = experiment.report(tasks, outcomes);
      const command = commandLine(experiment.name, values);
      const origin = { command, seed, commit, node: process.versions.node };
      if (values['json'] === true)
        process.stdout.write(`${JSON.stringify({ ...origin, ...report })}\n`);
      else process.stdout.write(reportText(report));
      if (typeof folder === 'string') {
        for (const path of saveReport(folder, experiment.name, origin, report)) {
          process.stderr.write(`wrote ${path}\n`);
        }
      }
      return 0;
    },
  };
}

/**
 * The runs that the options select, without duplicates.
 *
 * @throws UsageError if there are none
 */
export function tasksOf(
  experiment: Experiment,
  values: CommandValues,
  seed: number,
): readonly Task[] {
  const tasks = new Map<string, Task>();
  for (const task of experiment.plan(values, seed)) {
    const input = JSON.stringify(task.input);
    if (!tasks.has(input)) tasks.set(input, task);
  }
  if (tasks.size > 0) return [...tasks.values()];
  throw new UsageError(`nothing to run: no ${experiment.name} run matches these options`);
}

/** Returns the outcomes in task order. */
async function playWithProgress(
  experiment: Experiment,
  tasks: readonly Task[],
  jobs: number,
): Promise<readonly Plain[]> {
  const total = tasks.reduce((sum, { cost = 1 }) => sum + cost, 0);
  const progress = new Progress(process.stderr, total);
  const outcomes = await playAll(experiment, tasks, jobs, {
    onBegin() {
      progress.tell(0, tasks.length === 1 ? '1 run' : `${tasks.length} runs`);
    },
    onDone(task) {
      progress.add(task.cost ?? 1, task.title, task);
    },
    onProgress(task, share, what) {
      progress.reach(task, share * (task.cost ?? 1), `${task.title}: ${what}`);
    },
    onBroken() {
      progress.clear();
    },
  });
  progress.clear();
  return outcomes;
}

/** The command that reproduces the report, without options that do not affect the results. */
function commandLine(name: string, values: Readonly<Record<string, unknown>>): string {
  const words = Object.entries(values)
    .filter(([option, value]) => !['save', 'json', 'jobs'].includes(option) && value !== undefined)
    .map(([option, value]) => (value === true ? `--${option}` : `--${option} ${String(value)}`));
  return ['npm run sim --', name, ...words].join(' ');
}

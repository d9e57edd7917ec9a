import { availableParallelism } from 'node:os';

import type { Experiment, Plain, Task } from './experiment.ts';
import type { Command, CommandValues } from '../../testkit/report/command.ts';
import { numberOf, UsageError } from '../../testkit/report/command.ts';
import { KeptOutcomes } from './kept-outcomes.ts';
import { playAll } from './players.ts';
import { Progress } from '../../testkit/report/progress.ts';
import { reportText } from '../../testkit/report/report.ts';
import { checkFolder, commitHere, saveReport } from '../../testkit/report/save.ts';

const COMMON_HELP = `  --seed S        first seed, 0 to 2147483648 (default 1); the same seeds give the same results
  --jobs N        worker processes, at most one per run (default: one per core)
  --json          print the report as JSON; \`npm run --silent sim\` prints nothing else
  --save FOLDER   also write name.json, name.md and the plots to FOLDER
  --keep FILE     save each outcome to FILE and reuse those in it, to resume after an interruption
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
      keep: { type: 'string' },
    },
    async run(values) {
      const seed = numberOf(values, 'seed', 1, { min: 0, max: 2 ** 31 });
      const jobs = numberOf(values, 'jobs', availableParallelism(), { min: 1, max: 256 });
      const tasks = tasksOf(experiment, values, seed);
      // Read the commit first, because files may change during the runs.
      const commit = commitHere();
      const { save: folder, keep } = values;
      if (typeof folder === 'string') checkFolder(folder, experiment.name);
      const kept = typeof keep === 'string' ? keptOutcomes(keep, experiment, commit) : null;
      const outcomes = await playRest(experiment, tasks, jobs, kept);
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

function keptOutcomes(path: string, experiment: Experiment, commit: string): KeptOutcomes {
  const keptInput = (input: Plain): Plain => experiment.keptInput?.(input) ?? input;
  const kept = new KeptOutcomes({ path, experiment: experiment.name, commit, keptInput });
  if (!kept.isWriting) {
    const why =
      commit === 'unknown' ? 'git cannot determine the commit' : 'there are uncommitted changes';
    process.stderr.write(
      `ignoring ${path} and running everything: ${why}, so outcomes cannot be tied to a code version\n`,
    );
  }
  return kept;
}

/** Says how many outcomes are saved and how to resume. */
function keptText(path: string, kept: KeptOutcomes, tasks: readonly Task[]): string {
  const count = tasks.filter((task) => kept.find(task) !== undefined).length;
  return `${count} of ${tasks.length} outcomes are in ${path}; the same command resumes from them\n`;
}

/** Runs the tasks that have no saved outcome. Returns all outcomes in task order. */
async function playRest(
  experiment: Experiment,
  tasks: readonly Task[],
  jobs: number,
  kept: KeptOutcomes | null,
): Promise<readonly Plain[]> {
  const rest = tasks.filter((task) => kept?.find(task) === undefined);
  const total = rest.reduce((sum, { cost = 1 }) => sum + cost, 0);
  const progress = new Progress(process.stderr, total);
  const tellKept = (): void => {
    if (kept?.isWriting === true) process.stderr.write(keptText(kept.path, kept, tasks));
  };
  tellKept();
  const played = await playAll(experiment, rest, jobs, {
    onBegin() {
      if (rest.length > 0) progress.tell(0, rest.length === 1 ? '1 run' : `${rest.length} runs`);
    },
    onDone(task, outcome) {
      kept?.add(task, outcome);
      progress.add(task.cost ?? 1, task.title, task);
    },
    onProgress(task, share, what) {
      progress.reach(task, share * (task.cost ?? 1), `${task.title}: ${what}`);
    },
    onBroken() {
      progress.clear();
      tellKept();
    },
  });
  progress.clear();
  const byTask = new Map(rest.map((task, at) => [task, played[at]]));
  return tasks.map((task) => (byTask.has(task) ? byTask.get(task) : kept?.find(task)) as Plain);
}

/** The command that reproduces the report, without options that do not affect the results. */
function commandLine(name: string, values: Readonly<Record<string, unknown>>): string {
  const words = Object.entries(values)
    .filter(
      ([option, value]) =>
        !['save', 'json', 'jobs', 'keep'].includes(option) && value !== undefined,
    )
    .map(([option, value]) => (value === true ? `--${option}` : `--${option} ${String(value)}`));
  return ['npm run sim --', name, ...words].join(' ');
}

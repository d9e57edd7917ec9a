import type { CommandValues } from '../../testkit/report/command.ts';
import { UsageError } from '../../testkit/report/command.ts';
import { tableText } from '../../testkit/report/report.ts';
import { main } from '../framework/command.ts';
import { RUNS, runsOf } from '../framework/runs.ts';
import type { Baseline } from './baselines.ts';
import { BASELINES } from './baselines.ts';
import type { Result } from './play.ts';
import { play } from './play.ts';
import type { Scenario } from './scenarios.ts';
import { SCENARIOS } from './scenarios.ts';
import type { Round } from './tables.ts';
import { balancingTables } from './tables.ts';

async function run(values: CommandValues): Promise<number> {
  const text = (values['rows'] as string | undefined) ?? '';
  const scenarios = SCENARIOS.filter(({ name }) => name.includes(text));
  if (scenarios.length === 0) throw new UsageError(`no row has "${text}" in its name: see --list`);
  if (values['list'] === true) {
    for (const { name } of scenarios) console.log(name);
    return 0;
  }
  const count = runsOf(values);
  const runs: Round[][] = [];
  for (let seed = 1; seed <= count; seed += 1) {
    const rounds: Round[] = [];
    for (const scenario of scenarios) rounds.push(await playRound(scenario, seed));
    runs.push(rounds);
    console.error(`seed ${seed}: ${Math.round(process.uptime())} s so far`);
  }
  for (const table of balancingTables(runs)) console.log(`\n${tableText(table)}`);
  return 0;
}

async function playRound(scenario: Scenario, seed: number): Promise<Round> {
  const { name, timeoutMs, hedgeMs } = scenario;
  const baselines: Record<string, Result> = {};
  for (const baseline of Object.keys(BASELINES) as Baseline[])
    baselines[baseline] = await play(scenario, baseline, seed);
  return {
    name,
    timeoutMs,
    baselines,
    fetch: await play(scenario, 'fetch', seed),
    hedged: hedgeMs === undefined ? undefined : await play(scenario, 'hedged', seed),
  };
}

await main({
  name: 'npm run bench -- balancing',
  summary:
    "The registry's fetch() beside round robin, least requests and peak EWMA, in the simulator: p99 and successes under load, and beside slow or failing instances.",
  help: `  --rows TEXT   only the rows with this in their name (default: all)
  --list        names the rows
  --runs N      runs, each with another seed (default: ${RUNS})`,
  options: { rows: { type: 'string' }, list: { type: 'boolean' }, runs: { type: 'string' } },
  run,
});

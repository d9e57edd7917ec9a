import { joinCluster } from '../../../src/index.ts';
import type { Program } from '../../../testkit/released-program.ts';
import { TODAY } from '../../../testkit/released-program.ts';
import { loadRelease } from '../../../testkit/released.ts';
import { runEpisodes, Stage } from '../run/episodic.ts';
import { programsOf } from '../run/mixes.ts';
import type { Outcome, RunOptions } from '../run/outcome.ts';
import type { Step } from '../run/script.ts';
import type { Plan } from '../run/settings.ts';
import { SUFFER } from './faults.ts';
import { AT_RISK, LIVE_THROUGH } from './habits.ts';
import type { Habit } from './plan.ts';
import { CELLS, HABITS } from './plan.ts';
import { Site } from './site.ts';

/** Runs a plan with pods on machines. `site.ts` has the promises that it checks. */
export async function runMachines({ settings, steps }: Plan, o: RunOptions): Promise<Outcome> {
  const { seed, duplicateRate, jitterMs, latencyMs, lossRate, reapEntryMs, reorderRate } = settings;
  const [program] = (await programsOf(settings)) as [Program];
  const { release } = program;
  const join = release === TODAY ? joinCluster : (await loadRelease(release)).joinCluster;
  const network = { duplicateRate, jitterMs, latencyMs, lossRate, reorderRate, reorderMs: 40 };
  return runEpisodes(
    {
      simulation: { seed, network },
      reapEntryMs,
      cast: (world) => new Stage(world, settings, program),
      async live(stage) {
        for (const step of steps) await play(stage, join, step);
      },
    },
    o,
  );
}

async function play(stage: Stage, join: typeof joinCluster, step: Step): Promise<void> {
  const { world } = stage;
  const { row, hasFiles } = CELLS[step.other] as (typeof CELLS)[number];
  const habit = HABITS[step.node] as Habit;
  const site = new Site(stage, join, step, hasFiles);
  world.note(`episode ${step.id}: ${habit}, ${hasFiles ? 'with' : 'without'} files`);
  await site.open();
  await LIVE_THROUGH[habit](site, step.ms);
  stage.count(`machines: ${habit}`);
  world.note(row);
  await SUFFER[row](site, site.tenant(AT_RISK[habit]), step.ms);
  stage.count('machines: faults');
  for (const { process } of site.pods) process.crash();
  world.heal();
}

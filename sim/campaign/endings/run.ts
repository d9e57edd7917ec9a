import { runEpisodes, Stage } from '../run/episodic.ts';
import type { Outcome, RunOptions } from '../run/outcome.ts';
import type { Program } from '../../../testkit/released-program.ts';
import { programsOf } from '../run/mixes.ts';
import type { Plan } from '../run/settings.ts';
import { endCluster } from './cluster.ts';
import { cutPower } from './power-cuts.ts';

/** Runs a plan in which whole clusters end. `cluster.ts` has the promises that it checks. */
export async function runEndings({ settings, steps }: Plan, o: RunOptions): Promise<Outcome> {
  const { seed, duplicateRate, jitterMs, latencyMs, lossRate, reapEntryMs, reorderRate } = settings;
  const [program] = (await programsOf(settings)) as [Program];
  const network = { duplicateRate, jitterMs, latencyMs, lossRate, reorderRate, reorderMs: 40 };
  return runEpisodes(
    {
      simulation: { seed, network },
      reapEntryMs,
      cast: (world) => new Stage(world, settings, program),
      async live(stage) {
        for (const step of steps)
          await (step.kind === 'blackout' ? cutPower : endCluster)(stage, step);
      },
    },
    o,
  );
}

import { runEpisodes, Stage } from '../run/episodic.ts';
import type { Outcome, RunOptions } from '../run/outcome.ts';
import type { Program } from '../../../testkit/released-program.ts';
import { programsOf } from '../run/mixes.ts';
import type { Plan } from '../run/settings.ts';
import { fillCluster } from './cluster.ts';

/** Runs a plan with full clusters. `cluster.ts` has the promises that it checks. */
export async function runFull({ settings, steps }: Plan, o: RunOptions): Promise<Outcome> {
  const { seed, latencyMs, reapEntryMs } = settings;
  const [program] = (await programsOf(settings)) as [Program];
  return runEpisodes(
    {
      simulation: { seed, network: { latencyMs }, maxVirtualMs: 3_600_000 },
      reapEntryMs,
      cast: (world) => new Stage(world, settings, program),
      async live(stage) {
        for (const step of steps) await fillCluster(stage, step);
      },
    },
    o,
  );
}

import { joinCluster } from '../../../src/index.ts';
import type { Program } from '../../../testkit/released-program.ts';
import { TODAY } from '../../../testkit/released-program.ts';
import { loadRelease } from '../../../testkit/released.ts';
import { runEpisodes, Stage } from '../run/episodic.ts';
import { programsOf } from '../run/mixes.ts';
import type { Outcome, RunOptions } from '../run/outcome.ts';
import type { Plan } from '../run/settings.ts';
import { DeadEnd } from './dead-end.ts';
import { HURDLES } from './plan.ts';
import { Rollout } from './rollout.ts';

/** Runs a plan of rollouts. `rollout.ts` and `dead-end.ts` have the promises that it checks. */
export async function runRollouts({ settings, steps }: Plan, o: RunOptions): Promise<Outcome> {
  const { seed, duplicateRate, jitterMs, latencyMs, reapEntryMs, reorderRate } = settings;
  const programs = await programsOf(settings);
  const joins = await Promise.all(
    programs.map(async ({ release }) =>
      release === TODAY ? joinCluster : (await loadRelease(release)).joinCluster,
    ),
  );
  const [old = joinCluster, fresh = old] = joins;
  const network = { duplicateRate, jitterMs, latencyMs, reorderRate, reorderMs: 40 };
  return runEpisodes(
    {
      simulation: { seed, network },
      reapEntryMs,
      cast: (world) => new Stage(world, settings, programs[0] as Program),
      async live(stage) {
        for (const step of steps)
          if (step.other < HURDLES.length) await new Rollout(stage, step).play(old, fresh);
          else await new DeadEnd(stage, step).play();
      },
    },
    o,
  );
}

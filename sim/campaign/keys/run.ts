import { runEpisodes } from '../run/episodic.ts';
import { programsOf } from '../run/mixes.ts';
import type { Outcome, RunOptions } from '../run/outcome.ts';
import type { Plan } from '../run/settings.ts';
import { playChange } from './episodes.ts';
import { Service } from './service.ts';

/** Runs a plan of changes of key. `episodes.ts` has the promises that it checks. */
export async function runKeys({ settings, steps }: Plan, o: RunOptions): Promise<Outcome> {
  const { seed, duplicateRate, jitterMs, latencyMs, lossRate, reapEntryMs, reorderRate } = settings;
  const programs = await programsOf(settings);
  const network = { duplicateRate, jitterMs, latencyMs, lossRate, reorderRate, reorderMs: 40 };
  return runEpisodes(
    {
      simulation: { seed, network },
      reapEntryMs,
      cast: (world) => new Service(world, settings, programs),
      async live(service) {
        while (service.pods.length < settings.nodes) await service.add();
        await service.world.sleep(10_000);
        for (const step of steps) await playChange(service, step);
      },
    },
    o,
  );
}

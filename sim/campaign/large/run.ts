import { runEpisodes } from '../run/episodic.ts';
import type { Outcome, RunOptions } from '../run/outcome.ts';
import { programsOf } from '../run/mixes.ts';
import type { Plan } from '../run/settings.ts';
import { LargeCluster } from './cluster.ts';
import { EPISODES } from './episodes.ts';
import type { Episode } from './plan.ts';
import type { Size } from './thresholds.ts';

/** So many replicas write the first entries. */
const FIRST_WRITERS = 3;

/** Runs the plan of a large run to its end. `cluster.ts` has the promises that it checks. */
export async function runLarge(
  { settings, steps }: Plan,
  size: Size,
  o: RunOptions,
): Promise<Outcome> {
  const { seed, jitterMs, latencyMs, reapEntryMs } = settings;
  const programs = await programsOf(settings);
  return runEpisodes(
    {
      simulation: { seed, checks: true, network: { jitterMs, latencyMs } },
      reapEntryMs,
      cast: (world) => new LargeCluster(world, settings, size, programs),
      async live(cluster) {
        for (let at = 0; at < size.members; at += 1) await cluster.start();
        for (let at = 0; at < FIRST_WRITERS; at += 1) {
          cluster.create(cluster.at(at), Math.ceil(size.entries / FIRST_WRITERS));
          await cluster.flush(cluster.at(at));
        }
        await cluster.check();
        for (const step of steps) {
          cluster.world.note(`episode ${step.id}: ${step.kind}`);
          await EPISODES[step.kind as Episode](cluster, step);
          await cluster.check();
          cluster.count(`large: ${step.kind}`);
        }
      },
    },
    o,
  );
}

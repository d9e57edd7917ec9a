import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { runEpisodes } from '../run/episodic.ts';
import type { Outcome, RunOptions } from '../run/outcome.ts';
import type { Program } from '../../../testkit/released-program.ts';
import { programsOf } from '../run/mixes.ts';
import type { Plan } from '../run/settings.ts';
import { EPISODES, ROUNDS } from './episodes.ts';
import type { Episode } from './plan.ts';
import { Shop } from './shop.ts';

/* One run of a shop. `shop.ts` has the promises that it checks. */

/** After a stall, a replica treats its sessions as stale for 10 s. That would hide a mistake in the next episode. */
const REST_MS = 12_000;

/** Runs the plan of a shop to its end. */
export async function runShop(plan: Plan, o: RunOptions): Promise<Outcome> {
  const { seed, latencyMs, reapEntryMs } = plan.settings;
  const [program] = await programsOf(plan.settings);
  return runEpisodes(
    {
      simulation: { seed, checks: true, network: { latencyMs } },
      reapEntryMs,
      cast: (world) => new Shop(world, plan.settings, program as Program),
      live: async (shop) => live(shop, plan),
    },
    o,
  );
}

async function live(shop: Shop, { settings, steps }: Plan): Promise<void> {
  for (let at = 0; at < settings.nodes; at += 1) await shop.start();
  for (const step of steps) {
    const random = new SeededRandom(step.key);
    const oneOf = <T>(items: readonly T[]): T => items[randomBelow(random, items.length)] as T;
    await shop.world.sleep(REST_MS);
    await shop.logIn(oneOf(shop.replicas), ROUNDS + 1);
    shop.world.note(`episode ${step.id}: ${step.kind}`);
    await EPISODES[step.kind as Episode](shop, step, oneOf);
    await shop.check();
  }
}

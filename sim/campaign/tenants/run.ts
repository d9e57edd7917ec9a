import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { losing } from '../../framework/loss.ts';
import { runEpisodes } from '../run/episodic.ts';
import type { Outcome, RunOptions } from '../run/outcome.ts';
import { programsOf } from '../run/mixes.ts';
import type { Plan } from '../run/settings.ts';
import type { Dice } from './dice.ts';
import { addTenants, EPISODES, SERVICES } from './episodes.ts';
import type { Episode } from './plan.ts';
import { HUB, Platform, WORKER } from './platform.ts';

/* One run with tenants. `platform.ts` has the promises that it checks. */

/** Runs the plan to its end. @param tenants - how many there are at the start */
export async function runTenants(plan: Plan, tenants: number, o: RunOptions): Promise<Outcome> {
  const { seed, reapEntryMs, latencyMs, jitterMs, lossRate, duplicateRate, reorderRate } =
    plan.settings;
  const programs = await programsOf(plan.settings);
  const network = { ...losing(lossRate), latencyMs, jitterMs, duplicateRate, reorderRate };
  return runEpisodes(
    {
      simulation: { seed, checks: true, network },
      reapEntryMs,
      cast: (world) => new Platform(world, plan.settings, programs),
      live: async (platform) => live(platform, plan, tenants),
    },
    o,
  );
}

async function live(platform: Platform, { settings, steps }: Plan, tenants: number): Promise<void> {
  for (const service of [...SERVICES.slice(0, settings.nodes), HUB, HUB, WORKER, WORKER]) {
    const member = await platform.start(service);
    platform.write(member, service, member.name, 'set');
    await member.on(service).flush();
  }
  await addTenants(platform, tenants, diceOf(settings.seed));
  await platform.check();
  for (const step of steps) {
    platform.world.note(`episode ${step.id}: ${step.kind}`);
    await EPISODES[step.kind as Episode](platform, step, diceOf(step.key));
    await platform.check();
  }
}

function diceOf(seed: number): Dice {
  const random = new SeededRandom(seed);
  return {
    oneOf: <T>(items: readonly T[]): T => items[randomBelow(random, items.length)] as T,
    someOf(items, count) {
      const left = [...items];
      return Array.from({ length: Math.min(count, items.length) }).flatMap(() =>
        left.splice(randomBelow(random, left.length), 1),
      );
    },
  };
}

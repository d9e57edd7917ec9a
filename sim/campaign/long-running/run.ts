import type { World } from '../../../src/simulator/index.ts';
import { runEpisodes } from '../run/episodic.ts';
import type { Plan } from '../run/settings.ts';
import type { Program } from '../../../testkit/released-program.ts';
import { programsOf } from '../run/mixes.ts';
import type { Outcome, RunOptions } from '../run/outcome.ts';
import { agree, PeersCheck, POLL_MS } from './checks.ts';
import { OldCluster, REAP_ENTRY_MS } from './cluster.ts';
import { EPISODES } from './episodes.ts';
import type { Episode } from './plan.ts';
import { HEARTBEAT_MS, Users } from './users.ts';

/*
 * One run of an old cluster. The simulator's checkers are off, because they hold a member to every tombstone that it
 * ever had. `ledger.ts` and `checks.ts` have the promises that are checked instead.
 */

const MAX_VIRTUAL_MS = 7 * 86_400_000;

/** Runs the plan of an old cluster to its end. */
export async function runOld(plan: Plan, o: RunOptions): Promise<Outcome> {
  const { seed, duplicateRate, reorderRate, jitterMs, latencyMs } = plan.settings;
  const network = { duplicateRate, reorderRate, jitterMs, latencyMs, reorderMs: 40 };
  const [program] = (await programsOf(plan.settings)) as [Program];
  return runEpisodes(
    {
      simulation: { seed, network, maxVirtualMs: MAX_VIRTUAL_MS },
      reapEntryMs: REAP_ENTRY_MS,
      cast: (world) => new OldCluster(world, plan.settings, program),
      live: async (cluster) => live(cluster, plan),
    },
    o,
  );
}

async function live(cluster: OldCluster, { settings, steps }: Plan): Promise<void> {
  const { ledger, replicas, world } = cluster;
  cluster.count('old: runs');
  const [users, peers] = [new Users(cluster), new PeersCheck(cluster)];
  for (let at = 1; at <= settings.nodes; at += 1) {
    const replica = await cluster.start({ seeds: [...replicas], files: cluster.newDisk(at) });
    users.visit(replica, at);
  }
  void repeat(world, HEARTBEAT_MS, () => users.heartbeat());
  if (!settings.variant.skip.includes('known')) void repeat(world, POLL_MS, () => peers.poll());
  await agree(cluster);
  for (const step of steps) {
    const beganAt = world.now;
    world.note(`episode ${step.id}: ${step.kind}`);
    await EPISODES[step.kind as Episode]({ cluster, users, step });
    cluster.isHealthy = true;
    for (const key of await agree(cluster))
      if (ledger.sawAgreed(key, beganAt)) cluster.count('old: changed entries that returned');
    cluster.faultSince = null;
  }
}

/** Runs something at an interval until the simulation ends. An error fails the run. */
async function repeat(world: World, intervalMs: number, run: () => void): Promise<void> {
  try {
    for (;;) {
      await world.sleep(intervalMs);
      run();
    }
  } catch (error) {
    world.fail(error);
  }
}

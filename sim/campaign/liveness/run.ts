import { runEpisodes } from '../run/episodic.ts';
import type { Instance } from '../run/fleet.ts';
import { Fleet } from '../run/fleet.ts';
import { endFaults } from '../run/calm.ts';
import { playFaults, simulationOf } from '../run/faults.ts';
import type { Outcome, RunOptions } from '../run/outcome.ts';
import { programsOf } from '../run/mixes.ts';
import type { Plan } from '../run/settings.ts';
import { boundsOf } from './bounds.ts';
import { avoidBrokenServer } from './broken-server.ts';
import { LivenessCluster } from './cluster.ts';
import { Duties } from './duties.ts';
import { Lists } from './lists.ts';
import type { Liveness } from './settings.ts';
import { Referee } from './referee.ts';
import { meterTraffic } from './traffic.ts';

/*
 * One liveness run. An ordinary run ends all faults before it expects progress, so it cannot see a cluster that waits
 * for a sick member for ever. Here the faults end only for a core of members. The others stay sick, and the core must
 * do its duties within their bounds.
 *
 * Source: the liveness mode of TigerBeetle's simulator.
 */

/** For how many probe intervals the core works on after it has dropped the silent members. */
const WORK_INTERVALS = 30;
/** For how many probe intervals members must list each other to count as regrouped. */
const STEADY_INTERVALS = 5;
const CHECKS_PER_INTERVAL = 4;

/** Runs the plan of a liveness run to its end. */
export async function runLiveness(plan: Plan, liveness: Liveness, o: RunOptions): Promise<Outcome> {
  const { settings } = plan;
  const programs = await programsOf(settings);
  const bounds = boundsOf(settings, liveness);
  let shares: Referee['shares'] = {};
  const outcome = await runEpisodes(
    {
      simulation: simulationOf(settings),
      reapEntryMs: settings.reapEntryMs,
      cast: (world) => new Fleet(world, settings, programs),
      async live(fleet) {
        const referee = new Referee(fleet, bounds);
        ({ shares } = referee);
        await playFaults(fleet, plan);
        await endFaults(fleet);
        fleet.world.network.refusesLinks = false;
        const cluster = new LivenessCluster(fleet, liveness, bounds.intervalMs);
        await cluster.pickCore();
        if (liveness.isEarly) {
          // A core that has no tables must not become ready without those of a sick member.
          await fleet.world.until(() => cluster.healthy.length > 0, { withinMs: bounds.regroupMs });
          cluster.sicken();
        }
        await regroup(cluster, liveness.isEarly ? cluster.core : fleet.instances, referee);
        await work(cluster, referee);
        await cluster.end();
      },
    },
    o,
  );
  return { ...outcome, shares };
}

/** Waits until these members are ready, and are each other's peers. */
async function regroup(
  cluster: LivenessCluster,
  group: readonly Instance[],
  referee: Referee,
): Promise<void> {
  const { world } = cluster.fleet;
  const { intervalMs, regroupMs: boundMs } = referee.bounds;
  const beganAt = world.now;
  const isApart = (instance: Instance): boolean => {
    const network = cluster.replicas.get(instance)?.network;
    if (network?.standing !== 'ready') return true;
    return group.some(({ node }) => !network.peers().includes(node.name));
  };
  for (let steady = 0; steady < STEADY_INTERVALS && world.now - beganAt <= boundMs;) {
    await world.sleep(intervalMs);
    const apart = group.filter(isApart).map(({ node }) => node.name);
    steady = apart.length === 0 ? steady + 1 : 0;
    referee.measure(
      'regroups',
      `ms for [${apart.join()}] to regroup`,
      world.now - beganAt,
      boundMs,
    );
    referee.check();
  }
}

async function work(cluster: LivenessCluster, referee: Referee): Promise<void> {
  const { fleet, plan } = cluster;
  const { world } = fleet;
  const { intervalMs } = referee.bounds;
  world.note(`the core begins to work: ${cluster.core.map(({ node }) => node.name).join(' ')}`);
  cluster.compareContents();
  const duties = new Duties(cluster, referee);
  const lists = new Lists(cluster, referee);
  await world.sleep(2 * intervalMs);
  if (!plan.isEarly) cluster.sicken();
  const beganAt = world.now;
  fleet.begin(meterTraffic(cluster, referee));
  fleet.begin(world.sleep(plan.joinsAfter * intervalMs).then(() => duties.admit()));
  fleet.begin(world.sleep(plan.rotatesAfter * intervalMs).then(() => duties.rotate()));
  const avoided = avoidBrokenServer(cluster, referee);
  fleet.begin(avoided);
  // A run outlasts every bound, or work that never ends would pass.
  const workMs = Math.max(WORK_INTERVALS * intervalMs, referee.bounds.everybodyMs + 5 * intervalMs);
  const isOver = (): boolean =>
    world.now > Math.max(beganAt, referee.silentListedAt, duties.leftoverListedAt) + workMs &&
    !referee.isRunning('admits') &&
    !referee.isRunning('rotates');
  while (!isOver()) {
    await world.sleep(intervalMs / CHECKS_PER_INTERVAL);
    duties.inspect();
    lists.inspect();
    referee.check();
  }
  await avoided;
  referee.check();
}

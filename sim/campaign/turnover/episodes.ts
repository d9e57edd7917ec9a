import type { SimNode } from '../../../src/simulator/index.ts';
import type { Step } from '../run/script.ts';
import { nth } from '../service/caller.ts';
import type { Crew } from './crew.ts';
import type { Episode } from './plan.ts';

/* What happens in a turnover. Each episode starts and ends with all replicas running. */

/** From a kill to the start of the replacement. The first are shorter than it takes to detect the failure. */
const GAPS_MS = [0, 0, 300, 1_000, 3_000, 10_000];

/** For how long a replacement that starts first runs beside the old replica. */
const OVERLAPS_MS = [0, 500, 2_000];
/** With its start. Beside an older newcomer, the kill of a young replica looks like a scale-up and a crash. */
const MAX_OVERLAP_MS = 2_900;

/** For how long after a deploy the manual allows a loss to go unreported. */
const SURGE_MS = 120_000;

export const EPISODES: Readonly<Record<Episode, (crew: Crew, step: Step) => Promise<void>>> = {
  /** One replica is killed and replaced. */
  async crash(crew, step) {
    await replace(crew, pick(crew, step.node), step.ms % 4 === 0 ? 'vanish' : 'kill', step);
  },

  /** Every replica is replaced. */
  async deploy(crew, step) {
    const how = step.node % 3 === 0 ? 'stop' : 'kill';
    for (const old of [...crew.replicas]) {
      await replace(crew, old, how, step);
      await crew.world.sleep(step.ms % 6_000);
    }
    if (how === 'stop') crew.deployedAt = crew.world.now;
  },

  /**
   * A replica is lost. The restart of another must not hide that. The oldest stays, because a member that joined
   * lately does not know whom the others have replaced. After a graceful deploy no member knows, so the restart waits
   * until it cannot be mistaken for the end of a deploy that starts new replicas first.
   */
  async vanish(crew, step) {
    crew.count('turnover: losses');
    await crew.end(pick(crew, step.node, 1), step.ms % 2 === 0 ? 'vanish' : 'kill');
    const lostAt = crew.world.now;
    await crew.check();
    await crew.world.sleep(Math.max(20_000, crew.deployedAt + SURGE_MS - crew.world.now));
    await replace(crew, pick(crew, step.other, 1), 'stop', step);
    await crew.check();
    await crew.start();
    crew.vacantMs = crew.world.now - lostAt;
  },

  /** The service is scaled down for good, unless it has only three replicas. */
  async leave(crew, step) {
    if (crew.size <= 3) return;
    crew.count('turnover: scale-downs');
    // If a late replacement is nearer to the scale-down than to the loss, the two look like the restart in `vanish`.
    await crew.world.sleep(Math.max(40_000, crew.vacantMs));
    crew.size -= 1;
    await crew.end(pick(crew, step.node), 'stop');
    await crew.world.sleep(60_000 + step.ms);
  },

  /** The replicas age. */
  async idle({ world }, { ms }) {
    await world.sleep(60_000 + ms);
  },
};

/** @param spared - how many of the oldest are not picked */
function pick({ replicas }: Crew, draw: number, spared = 0): SimNode {
  return nth(replicas.slice(spared), draw) as SimNode;
}

async function replace(
  crew: Crew,
  old: SimNode,
  how: Parameters<Crew['end']>[1],
  { key, other }: Step,
): Promise<void> {
  const startsFirst = key % 2 === 0;
  if (how !== 'stop') crew.count(`turnover: kills ${startsFirst ? 'after' : 'before'} the start`);
  if (startsFirst) {
    const endsBy = crew.world.now + MAX_OVERLAP_MS;
    await crew.start();
    await crew.world.sleep(
      Math.max(0, Math.min(nth(OVERLAPS_MS, other) ?? 0, endsBy - crew.world.now)),
    );
    await crew.end(old, how);
  } else {
    await crew.end(old, how);
    await crew.world.sleep(nth(GAPS_MS, other) ?? 0);
    await crew.start(how !== 'vanish' && key % 5 === 0 ? old.host : undefined);
  }
}

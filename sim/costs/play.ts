import { simulate } from '../../src/simulator/index.ts';
import type { Program } from '../../testkit/released-program.ts';
import type { Cost, Series } from './cluster.ts';
import { MeteredCluster } from './cluster.ts';

/** Costs by the size and the name of their event. */
export type Costs = ReadonlyMap<string, Cost>;

/** The gossip about one event ends within this time, and so does not count for the next. */
const REST_MS = 4_000;

/** Plays the events of a series once. */
export async function playSeries(
  series: Series,
  o: { readonly size: number; readonly seed: number; readonly programs: readonly Program[] },
): Promise<Costs> {
  const { programs, seed, size } = o;
  const costs = new Map<string, Cost>();
  await simulate(
    { seed, config: series.config ?? {}, network: { latencyMs: 5 } },
    async (world) => {
      world.network.onPacket = null;
      const cluster = new MeteredCluster(world, programs);
      await series.setUp(cluster, size);
      for (const [name, play] of Object.entries(series.events)) {
        await world.sleep(REST_MS);
        world.note(name);
        costs.set(`${size} ${series.unit}: ${name}`, await play(cluster, size));
      }
    },
  );
  return costs;
}

/** The median of each cost over several runs, rounded to three digits. */
export function medianOf(runs: readonly Costs[]): Costs {
  const median = (event: string, unit: keyof Cost): number => {
    const sorted = runs.flatMap((run) => run.get(event)?.[unit] ?? []).sort((a, b) => a - b);
    return Math.ceil(Number(sorted[sorted.length >> 1]?.toPrecision(3)));
  };
  const events = new Set(runs.flatMap((run) => [...run.keys()]));
  return new Map(
    [...events].map((event) => [
      event,
      { bytes: median(event, 'bytes'), sends: median(event, 'sends'), ms: median(event, 'ms') },
    ]),
  );
}

import { Memberlist } from '../../../src/cluster/index.ts';
import { randomFraction, SeededRandom } from '../../../src/runtime/index.ts';
import { createMemoryRuntime, MemoryNetwork, VirtualClock } from '../../../src/simulator/index.ts';
import { hostOfPlace, nameOfPlace } from '../../clusters/recording-cluster.ts';
import { turn } from '../../clusters/settle.ts';
import type { OnProgress } from '../../framework/progress.ts';
import { ignoreProgress } from '../../framework/progress.ts';
import type { TrafficSummary } from './traffic.ts';
import { Traffic } from './traffic.ts';

/*
 * All processes of a cluster start within a second and join through the same few seeds, as after a power cut. A
 * process whose seeds are not up yet retries, as a service would.
 */

/** One run. */
export type StartupInput = {
  readonly kind: 'startup';
  readonly nodes: number;
  /** How many of them the others join through. */
  readonly seeds: number;
  readonly seed: number;
};

/** The outcome of a run. */
export type StartupOutcome = {
  /** Milliseconds from the first start until every member sees all, or null on timeout. */
  readonly wholeMs: number | null;
  /** The number of distinct cluster sizes reported, sampled once a second. */
  readonly distinctSizes: number;
  readonly traffic: TrafficSummary;
};

/** Simulates one run. */
export async function playStartup(
  { nodes, seeds, seed }: StartupInput,
  onProgress: OnProgress = ignoreProgress,
): Promise<StartupOutcome> {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock, random: new SeededRandom(seed * 3 + 2) });
  const random = new SeededRandom(seed * 3 + 1);
  const seedHosts = Array.from({ length: seeds }, (_, place) => hostOfPlace(place));
  const members: Memberlist[] = [];
  const starts = Array.from({ length: nodes }, (_, place) => {
    return { place, at: randomFraction(random) * STARTS_WITHIN_MS };
  }).sort((a, b) => a.at - b.at);
  for (const { place, at } of starts) {
    const host = hostOfPlace(place);
    const runtime = createMemoryRuntime({ network, host, seed: seed * 1_000_003 + place });
    const begin = async (): Promise<void> => {
      const nodeName = nameOfPlace(place);
      const member = await Memberlist.create({ nodeName, bindAddress: host, runtime });
      members.push(member);
      const targets = seedHosts.filter((each) => each !== host);
      for (;;) {
        try {
          await member.join(targets);
          return;
        } catch {
          const pauseMs = RETRY_MS * (0.5 + randomFraction(random));
          await new Promise<void>((resolve) => clock.schedule(pauseMs, resolve));
        }
      }
    };
    clock.schedule(at, () => void begin());
  }
  const traffic = new Traffic(members);
  const sizes = new Set<number>();
  const isWhole = (): boolean =>
    members.length === nodes && members.every(({ memberCount }) => memberCount === nodes);
  const knownShare = (): number =>
    members.reduce((sum, { memberCount }) => sum + memberCount, 0) / nodes ** 2;
  let wholeMs: number | null = null;
  let nextSampleAt = 1_000;
  while (wholeMs === null && clock.now() < LIMIT_MS) {
    // Run pending promise callbacks after each clock step.
    for (const end = clock.now() + LOOK_MS; clock.now() < end;) {
      if ((clock.nextTime() ?? Infinity) > end) clock.runFor(end - clock.now());
      else clock.runNext();
      await turn();
      onProgress(knownShare, 'discovering members');
    }
    if (isWhole()) wholeMs = clock.now();
    if (clock.now() < nextSampleAt && wholeMs === null) continue;
    nextSampleAt += 1_000;
    const known = members.map(({ memberCount }) => memberCount);
    for (const size of known) sizes.add(size);
    traffic.sample();
  }
  onProgress(1, 'cluster formed');
  return { wholeMs, distinctSizes: sizes.size, traffic: traffic.summary() };
}

const STARTS_WITHIN_MS = 1_000;
const RETRY_MS = 1_000;
const LOOK_MS = 50;
const LIMIT_MS = 600_000;

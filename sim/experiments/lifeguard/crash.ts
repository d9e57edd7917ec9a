import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { loseHosts } from '../../clusters/lost-hosts.ts';
import { RecordingCluster, nameOfPlace } from '../../clusters/recording-cluster.ts';
import type { OnProgress } from '../../framework/progress.ts';
import { stage, ignoreProgress } from '../../framework/progress.ts';
import { configurationOf } from './configurations.ts';

/**
 * Measures how long the cluster takes to detect a lost host. Hosts fail one at a time and return once all members have
 * noticed. The cluster settles in between, so the samples are independent.
 */

/** One run. */
export type CrashInput = {
  readonly kind: 'crash';
  readonly configuration: string;
  readonly nodes: number;
  readonly crashes: number;
  readonly seed: number;
};

/** Milliseconds from each death until the first and until the last of the others reported it. */
export type CrashOutcome = { readonly firstMs: number[]; readonly fullMs: number[] };

/** Simulates one run. */
export async function playCrash(
  input: CrashInput,
  onProgress: OnProgress = ignoreProgress,
): Promise<CrashOutcome> {
  const { nodes, crashes, seed } = input;
  const cluster = new RecordingCluster({
    seed,
    config: configurationOf(input.configuration).options,
  });
  await cluster.startJoined(nodes, stage(onProgress, 0, FORMED_SHARE));
  const telling = stage(onProgress, FORMED_SHARE, 1);
  const random = new SeededRandom(seed * 3 + 1);
  const firstMs: number[] = [];
  const fullMs: number[] = [];
  while (fullMs.length < crashes) {
    telling(fullMs.length / crashes, `crash ${fullMs.length + 1} of ${crashes}`);
    cluster.clock.runFor(REST_MS + randomBelow(random, 1_000));
    const place = randomBelow(random, nodes);
    const victim = cluster.nodes[place];
    const seedHost = cluster.nodes[(place + 1) % nodes]?.host ?? '';
    cluster.events.length = 0;
    const diedAt = cluster.clock.now();
    loseHosts(cluster.network, new Set([victim?.host ?? '']));
    victim?.runtime.crash();
    let reports = 0;
    let seen = 0;
    const isKnown = (): boolean => {
      for (; seen < cluster.events.length; seen += 1) {
        const event = cluster.events[seen];
        if (event?.kind !== 'fail' || event.subject !== place) continue;
        if (reports === 0) firstMs.push(event.at - diedAt);
        reports += 1;
      }
      return reports >= nodes - 1;
    };
    const name = nameOfPlace(place);
    if (!cluster.clock.runUntil(isKnown, MAX_MS))
      throw new Error(`not every member detected the crash of ${name}`);
    fullMs.push(cluster.clock.now() - diedAt);
    loseHosts(cluster.network, new Set());
    const { member } = await cluster.start(place);
    await cluster.settle(member.join([seedHost]));
    const isWhole = (): boolean => cluster.nodes.every((n) => n.member.memberCount === nodes);
    if (!cluster.clock.runUntil(isWhole, MAX_MS)) throw new Error(`${name} did not rejoin`);
  }
  telling(1, 'done');
  return { firstMs, fullMs };
}

/** The fraction of a run's work spent forming the cluster. */
const FORMED_SHARE = 0.1;
const REST_MS = 3_000;
const MAX_MS = 300_000;

import { SeededRandom, shuffle } from '../../../src/runtime/index.ts';
import type { BlockedRuntime } from '../../clusters/blocked-runtime.ts';
import { blockedRuntime } from '../../clusters/blocked-runtime.ts';
import type { ClusterEvent } from '../../clusters/recording-cluster.ts';
import { RecordingCluster } from '../../clusters/recording-cluster.ts';
import type { OnProgress } from '../../framework/progress.ts';
import { stage, ignoreProgress } from '../../framework/progress.ts';
import { configurationOf } from './configurations.ts';

/*
 * Some members repeatedly stall, run for a moment, and stall again.
 * No member crashes. `messages` holds what they send and receive while their timers run, as the paper did; `loop`
 * freezes timers and input together, as a blocked event loop does.
 */

/** The kind of stall. */
export type Fault = 'messages' | 'loop';

/** One run: a cell of the paper's grid, in one configuration. */
export type DistressInput = {
  readonly kind: 'distress';
  readonly fault: Fault;
  readonly configuration: string;
  readonly nodes: number;
  /** Members that stall, all at the same time. */
  readonly distressed: number;
  /** How long they stall, and then run, in milliseconds. */
  readonly stillMs: number;
  readonly runMs: number;
  /** How long a slow member takes to read a packet while others wait behind it, in milliseconds. */
  readonly readMs: number;
  /** Total duration, rounded up to whole cycles. */
  readonly forMs: number;
  readonly seed: number;
};

/** Failure reports about members that are running. */
export type FalseAlarms = {
  /** All reports, about any member and by any member. */
  readonly all: number;
  /** About members that were never slow, by anybody: the paper's FP. */
  readonly aboutHealthy: number;
  /** About members that were never slow, by members that were never slow: the paper's FP-. */
  readonly amongHealthy: number;
};

/** The outcome of a run. */
export type DistressOutcome = FalseAlarms & {
  readonly packets: number;
  readonly bytes: number;
  /** Packets dropped because a stalled member's buffer was full. */
  readonly overflowed: number;
};

/** Simulates one run. */
export async function playDistress(
  input: DistressInput,
  onProgress: OnProgress = ignoreProgress,
): Promise<DistressOutcome> {
  const { fault, nodes, distressed, stillMs, runMs, forMs, seed } = input;
  const { options } = configurationOf(input.configuration);
  const blocked: BlockedRuntime[] = [];
  const cluster = new RecordingCluster({
    seed,
    config: options,
    portsOf: (runtime, place) =>
      (blocked[place] = blockedRuntime(runtime, { readMs: input.readMs })).ports,
  });
  await cluster.startJoined(nodes, stage(onProgress, 0, FORMED_SHARE));
  const telling = stage(onProgress, FORMED_SHARE, 1);
  cluster.clock.runFor(SETTLE_MS);
  const before = cluster.network.counters();
  cluster.events.length = 0;
  const places = shuffle(new SeededRandom(seed * 3 + 1), [...cluster.nodes.keys()]);
  const slow = places.slice(0, distressed);
  for (const end = cluster.clock.now() + forMs; cluster.clock.now() < end;) {
    telling(1 - (end - cluster.clock.now()) / forMs, `${forMs / 1000} s of slow members`);
    for (const place of slow) {
      if (fault === 'messages') blocked[place]?.block(stillMs);
      else cluster.nodes[place]?.runtime.pause(stillMs);
    }
    cluster.clock.runFor(stillMs + runMs);
  }
  telling(1, 'done');
  const after = cluster.network.counters();
  const grown = (name: string): number => (after[name] ?? 0) - (before[name] ?? 0);
  return {
    ...countFalseAlarms(cluster.events, new Set(slow)),
    packets: grown('packets.sent'),
    bytes: grown('packets.bytes') + grown('streams.bytes'),
    overflowed: grown('packets.overflowed') + blocked.reduce((sum, b) => sum + b.overflowed, 0),
  };
}

/** Counts reports of deaths in a cluster in which nobody died. */
export function countFalseAlarms(
  events: readonly ClusterEvent[],
  slow: ReadonlySet<number>,
): FalseAlarms {
  const alarms = events.filter(({ kind }) => kind === 'fail');
  const aboutHealthy = alarms.filter(({ subject }) => !slow.has(subject));
  const amongHealthy = aboutHealthy.filter(({ observer }) => !slow.has(observer));
  return {
    all: alarms.length,
    aboutHealthy: aboutHealthy.length,
    amongHealthy: amongHealthy.length,
  };
}

/** The fraction of a run's work spent forming the cluster. */
const FORMED_SHARE = 0.1;
/** Time for the cluster to settle before the first stall. */
const SETTLE_MS = 3_000;

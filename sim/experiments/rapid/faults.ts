import { randomFraction, SeededRandom, shuffle } from '../../../src/runtime/index.ts';
import { loseHosts } from '../../clusters/lost-hosts.ts';
import type { ClusterEvent } from '../../clusters/recording-cluster.ts';
import { hostOfPlace, RecordingCluster } from '../../clusters/recording-cluster.ts';
import { losing } from '../../framework/loss.ts';
import type { OnProgress } from '../../framework/progress.ts';
import { stage, ignoreProgress } from '../../framework/progress.ts';
import { configurationOf } from '../lifeguard/configurations.ts';
import type { TrafficSummary } from './traffic.ts';
import { Traffic } from './traffic.ts';

/**
 * The faults of the Rapid paper: members crash, receive nothing for 20 s out of every 40, or lose 80 % of their
 * outbound or inbound packets.
 *
 * Simulated streams are lossless, like TCP given enough time. On such a host TCP would time out, because it resends its
 * first packets only after 1, 3 and 7 s. So a dial to or from a lossy host succeeds only if two packets in a row get
 * through.
 */

/** The kind of fault. */
export type FaultKind = 'crash' | 'deaf' | 'lossyOut' | 'lossyIn';

/** One run. */
export type FaultInput = {
  readonly kind: 'fault';
  readonly fault: FaultKind;
  readonly nodes: number;
  readonly faulty: number;
  readonly forMs: number;
  /** Whether our improvements are on, or only Go's rules apply. */
  readonly rules: 'ours' | 'go';
  readonly seed: number;
};

/** What the healthy members saw. */
export type FaultOutcome = {
  /** Failure reports about healthy members: by healthy members, and by faulty ones (which the aims ignore). */
  readonly healthyRemoved: number;
  readonly healthyRemovedByFaulty: number;
  /** How often one healthy member declared one faulty member dead: maximum and mean. */
  readonly flapsMost: number;
  readonly flapsMean: number;
  /** Milliseconds until all healthy members had removed the crashed ones, or null if they never did. */
  readonly goneMs: number | null;
  /** Smallest cluster that a healthy member saw. */
  readonly leastSize: number;
  readonly traffic: TrafficSummary;
};

/** Simulates one run. */
export async function playFault(
  input: FaultInput,
  onProgress: OnProgress = ignoreProgress,
): Promise<FaultOutcome> {
  const { nodes, forMs, seed, fault } = input;
  const go = { config: configurationOf('Lifeguard-4').options };
  const cluster = new RecordingCluster({ seed, ...(input.rules === 'go' && go) });
  await cluster.startJoined(nodes, stage(onProgress, 0, FORMED_SHARE));
  const telling = stage(onProgress, FORMED_SHARE, 1);
  cluster.clock.runFor(REST_MS);
  cluster.events.length = 0;
  const random = new SeededRandom(seed * 3 + 1);
  const places = shuffle(random, [...cluster.nodes.keys()]);
  const faulty = new Set(places.slice(0, input.faulty));
  const healthy = cluster.nodes
    .filter((_, place) => !faulty.has(place))
    .map(({ member }) => member);
  const traffic = new Traffic(healthy);
  const startedAt = cluster.clock.now();
  let goneMs: number | null = null;
  let leastSize = nodes;
  if (fault === 'crash') {
    loseHosts(cluster.network, new Set([...faulty].map((place) => hostOfPlace(place))));
    for (const place of faulty) cluster.nodes[place]?.runtime.crash();
  }
  if (fault === 'lossyOut' || fault === 'lossyIn') makeLossy(cluster, fault, faulty, random);
  for (let second = 0; second < forMs / 1000; second += 1) {
    telling((1000 * second) / forMs, `second ${second} of ${forMs / 1000}`);
    if (fault === 'deaf' && second % DEAF_S === 0) {
      setDeaf(cluster, faulty, (second / DEAF_S) % 2 === 0);
    }
    cluster.clock.runFor(1_000);
    traffic.sample();
    const seen = healthy.map(({ memberCount }) => memberCount);
    leastSize = seen.reduce((least, each) => Math.min(least, each), leastSize);
    const passedMs = cluster.clock.now() - startedAt;
    const isGone = fault === 'crash' && seen.every((size) => size === nodes - faulty.size);
    if (isGone) goneMs ??= passedMs;
  }
  telling(1, 'done');
  return {
    ...countRemovals(cluster.events, faulty, nodes),
    goneMs,
    leastSize,
    traffic: traffic.summary(),
  };
}

/** Counts failure reports about healthy and faulty members. */
export function countRemovals(
  events: readonly ClusterEvent[],
  faulty: ReadonlySet<number>,
  nodes: number,
): Pick<FaultOutcome, 'healthyRemoved' | 'healthyRemovedByFaulty' | 'flapsMost' | 'flapsMean'> {
  const deaths = events.filter(({ kind }) => kind === 'fail');
  const ofHealthy = deaths.filter(({ subject }) => !faulty.has(subject));
  const byHealthy = (event: ClusterEvent): boolean => !faulty.has(event.observer);
  const flaps = new Map<string, number>();
  for (const { observer, subject } of deaths) {
    if (faulty.has(observer) || !faulty.has(subject)) continue;
    const pair = `${observer} ${subject}`;
    flaps.set(pair, (flaps.get(pair) ?? 0) + 1);
  }
  const total = [...flaps.values()].reduce((sum, each) => sum + each, 0);
  const healthyRemoved = ofHealthy.filter(byHealthy).length;
  return {
    healthyRemoved,
    healthyRemovedByFaulty: ofHealthy.length - healthyRemoved,
    flapsMost: Math.max(0, ...flaps.values()),
    flapsMean: total / (faulty.size * (nodes - faulty.size)),
  };
}

function setDeaf(cluster: RecordingCluster, faulty: ReadonlySet<number>, isDeaf: boolean): void {
  for (const place of faulty) {
    for (const other of cluster.nodes.keys()) {
      if (other === place) continue;
      const link = [hostOfPlace(other), hostOfPlace(place), 'oneWay'] as const;
      if (isDeaf) cluster.network.cut(...link);
      else cluster.network.mend(...link);
    }
  }
}

function makeLossy(
  cluster: RecordingCluster,
  fault: 'lossyOut' | 'lossyIn',
  faulty: ReadonlySet<number>,
  random: SeededRandom,
): void {
  const hosts = new Set([...faulty].map(hostOfPlace));
  for (const host of hosts) {
    for (const { host: other } of cluster.nodes) {
      if (other === host) continue;
      const [from, to] = fault === 'lossyOut' ? [host, other] : [other, host];
      cluster.network.setLink(from, to, losing(LOSS));
    }
  }
  cluster.network.dropDial = (fromHost, to) =>
    (hosts.has(fromHost) || hosts.has(to.host)) &&
    randomFraction(random) >= (1 - LOSS) ** PACKETS_OF_A_DIAL;
}

const REST_MS = 3_000;
const DEAF_S = 20;
/** The fraction of a run's work spent forming the cluster. */
const FORMED_SHARE = 0.1;
const LOSS = 0.8;
const PACKETS_OF_A_DIAL = 2;

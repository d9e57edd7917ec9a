import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { RevivingCluster, bytesOf } from './reviving-cluster.ts';
import { turn } from '../../../sim/clusters/settle.ts';
import { tableOf } from '../../../sim/tables/cluster.ts';

/**
 * Measures the time to converge after three disruptions: a partition, a restart of all nodes within ten seconds, and
 * one node returning under its name at a new address.
 */

/** What goes wrong. */
export type Trouble = 'split' | 'restart' | 'move';

/** One run. */
export type PartitionInput = {
  readonly trouble: Trouble;
  readonly wire: 'protobuf' | 'memberlist';
  readonly nodes: number;
  /** How long a split lasts, in milliseconds; ignored for other disruptions. */
  readonly apartMs: number;
  /** Whether nodes try to reconnect to lost members. Go's do not. */
  readonly isHealing: boolean;
  readonly seed: number;
};

/** Milliseconds from the end of the disruption to convergence, or null on timeout. */
export type PartitionOutcome = {
  readonly membersMs: number | null;
  readonly tablesMs: number | null;
  /** Share of the pairs that see each other, at each look since the end of the disruption. */
  readonly shares: readonly number[];
};

/** Simulates one run. */
export async function playPartition(input: PartitionInput): Promise<PartitionOutcome> {
  const { nodes, seed, wire } = input;
  const off = { rejoin: { reconnectIntervalMs: false, bootstrapIntervalMs: false } } as const;
  const config = { wire, ...(!input.isHealing && off) };
  const cluster = await RevivingCluster.start({ nodes, seed, config });
  const expected = new Map<string, string>();
  const write = (place: number, key: string, value: string): void => {
    const node = cluster.nodes[place];
    if (node === undefined) return;
    tableOf(node).set(`${key}-${place}`, bytesOf(value));
    expected.set(`${key}-${place}`, value);
  };
  for (let place = 0; place < nodes; place += 1) write(place, 'kept', 'before');
  cluster.mustReach('table convergence', () => cluster.allRead(expected), 120_000, 100);
  cluster.clock.runFor(REST_MS);
  switch (input.trouble) {
    case 'split':
      split(cluster, input, { write, expected });
      break;
    case 'restart':
      await restartAll(cluster, new SeededRandom(seed * 5 + 3), { write, expected });
      break;
    case 'move':
      await move(cluster, { write, expected });
      break;
  }
  const limitMs = input.isHealing ? LIMIT_MS : SHORT_LIMIT_MS;
  return watchOneView(cluster, expected, limitMs);
}

interface Truth {
  readonly write: (place: number, key: string, value: string) => void;
  readonly expected: Map<string, string>;
}

/** Splits the cluster in half. Both halves update, create and delete entries while apart. */
function split(cluster: RevivingCluster, { apartMs }: PartitionInput, truth: Truth): void {
  const { nodes } = cluster;
  const half = Math.ceil(nodes.length / 2);
  const hosts = nodes.map(({ host }) => host);
  cluster.network.partition([hosts.slice(0, half), hosts.slice(half)]);
  cluster.clock.runFor(apartMs / 2);
  for (const [place, node] of nodes.entries()) {
    truth.write(place, 'kept', 'while apart');
    truth.write(place, 'new', 'while apart');
    if (place % 4 !== 0) continue;
    tableOf(node).delete(`kept-${place}`);
    truth.expected.delete(`kept-${place}`);
  }
  cluster.clock.runFor(apartMs / 2);
  cluster.network.heal();
}

/** Kills each node at a random time within nine seconds, and restarts it a second later with no state. */
async function restartAll(
  cluster: RevivingCluster,
  random: SeededRandom,
  truth: Truth,
): Promise<void> {
  const startedAt = cluster.clock.now();
  const seeds = cluster.nodes.slice(0, SEEDS).map(({ host }) => host);
  const steps = [...cluster.nodes.keys()].flatMap((place) => {
    const at = startedAt + randomBelow(random, KILLED_WITHIN_MS);
    return [
      { at, place, isBack: false },
      { at: at + AWAY_MS, place, isBack: true },
    ];
  });
  for (const { at, place, isBack } of steps.sort((a, b) => a.at - b.at)) {
    cluster.clock.runFor(Math.max(0, at - cluster.clock.now()));
    if (!isBack) {
      cluster.nodes[place]?.runtime.crash();
      truth.expected.delete(`kept-${place}`);
      continue;
    }
    await cluster.revive(place);
    truth.write(place, 'again', 'after');
    joinUntilDone(cluster, place, seeds);
    await turn();
  }
}

/** Retries the join every second until a seed answers, as a service would. */
function joinUntilDone(cluster: RevivingCluster, place: number, seeds: readonly string[]): void {
  const node = cluster.nodes[place];
  node?.db.join(seeds.filter((host) => host !== node.host)).catch(() => {
    node.runtime.clock.schedule(RETRY_MS, () => {
      joinUntilDone(cluster, place, seeds);
    });
  });
}

/** Kills one process and restarts it a second later at a new address. */
async function move(cluster: RevivingCluster, truth: Truth): Promise<void> {
  const place = cluster.nodes.length - 1;
  cluster.nodes[place]?.runtime.crash();
  truth.expected.delete(`kept-${place}`);
  cluster.clock.runFor(AWAY_MS);
  await cluster.revive(place, '10.200.0.1');
  truth.write(place, 'again', 'after');
  joinUntilDone(cluster, place, [cluster.nodes[0]?.host ?? '']);
}

async function watchOneView(
  cluster: RevivingCluster,
  expected: ReadonlyMap<string, string>,
  limitMs: number,
): Promise<PartitionOutcome> {
  const endedAt = cluster.clock.now();
  const shares: number[] = [];
  let membersMs: number | null = null;
  let tablesMs: number | null = null;
  for (;;) {
    const passedMs = cluster.clock.now() - endedAt;
    const share = cluster.seenShare();
    shares.push(share);
    // Reset the time if the views diverge again.
    membersMs = share === 1 ? (membersMs ?? passedMs) : null;
    if (membersMs !== null) tablesMs = cluster.allRead(expected) ? (tablesMs ?? passedMs) : null;
    const hasBoth = membersMs !== null && tablesMs !== null;
    if (hasBoth || passedMs >= limitMs) break;
    cluster.clock.runFor(passedMs < 1_000 ? 50 : LOOK_MS);
    await turn();
  }
  cluster.crash();
  return { membersMs, tablesMs, shares };
}

const REST_MS = 3_000;
const SEEDS = 3;
const KILLED_WITHIN_MS = 9_000;
const AWAY_MS = 1_000;
const RETRY_MS = 1_000;
const LOOK_MS = 250;
const LIMIT_MS = 600_000;
/** Timeout for runs that are not expected to recover. */
const SHORT_LIMIT_MS = 300_000;

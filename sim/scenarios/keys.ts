import { randomBelow, SeededRandom, shuffle } from '../../src/runtime/index.ts';
import { bytesOf, RevivingCluster } from '../clusters/reviving-cluster.ts';
import { turn } from '../clusters/settle.ts';
import { losing } from '../framework/loss.ts';
import { tableOf } from '../tables/cluster.ts';

/**
 * An operator rotates the key every minute, in three steps on every node: add the new key, use it, remove the old one.
 * At each step some nodes are paused and apply it when they resume. Packet loss and writes continue throughout.
 */

/** One run. */
export type KeysInput = {
  readonly wire: 'protobuf' | 'memberlist';
  readonly nodes: number;
  /** How many rotations, one a minute. */
  readonly minutes: number;
  /** Share of the nodes that sleep through the beginning of a step. */
  readonly asleepShare: number;
  readonly lossRate: number;
  readonly seed: number;
};

/** The outcome of a run. */
export type KeysOutcome = {
  readonly rotations: number;
  readonly writes: number;
  /** Reports of deaths while the keys changed. */
  readonly deaths: number;
  /** Pairs of nodes that do not see each other at the end. */
  readonly lostPairs: number;
  /** Writes that some node lacks at the end, one for each node that lacks it. */
  readonly lostWrites: number;
  /** The longest time for a timed write to reach all nodes. */
  readonly slowestMs: number;
};

/** Simulates one run. */
export async function playKeys(input: KeysInput): Promise<KeysOutcome> {
  const { wire, nodes, minutes, lossRate, seed } = input;
  const random = new SeededRandom(seed * 5 + 3);
  const keyOf = (rotation: number): Uint8Array => {
    return Uint8Array.from({ length: 32 }, (_, at) => (rotation * 31 + at * 7 + seed) & 255);
  };
  const config = { wire, encryption: { keys: [keyOf(0)] } };
  const cluster = await RevivingCluster.start({ nodes, seed, config });
  let deaths = 0;
  for (const { db } of cluster.nodes) db.on('fail', () => (deaths += 1));
  cluster.network.setLinks(losing(lossRate));
  const expected = new Map<string, string>();
  let slowestMs = 0;
  for (let rotation = 1; rotation <= minutes; rotation += 1) {
    const [former, next] = [keyOf(rotation - 1), keyOf(rotation)];
    await step(cluster, random, input, (keyring) => keyring.add(next));
    writeSome(cluster, random, expected, rotation);
    await step(cluster, random, input, (keyring) => keyring.use(next));
    slowestMs = Math.max(slowestMs, await timeWrite(cluster, random, expected, rotation));
    await step(cluster, random, input, (keyring) => keyring.remove(former));
  }
  await pass(cluster, QUIET_MS);
  const seen = Math.round(cluster.seenShare() * nodes ** 2);
  const outcome: KeysOutcome = {
    rotations: minutes,
    writes: expected.size,
    deaths,
    lostPairs: nodes ** 2 - seen,
    lostWrites: lostWrites(cluster, expected),
    slowestMs,
  };
  cluster.crash();
  return outcome;
}

type Keyring = RevivingCluster['nodes'][number]['db']['keyring'];

/** Applies one step on all nodes and runs for 20 s. Paused nodes apply it when they resume. */
async function step(
  cluster: RevivingCluster,
  random: SeededRandom,
  { asleepShare }: KeysInput,
  change: (keyring: Keyring) => void,
): Promise<void> {
  const order = shuffle(random, [...cluster.nodes]);
  const asleep = Math.round(asleepShare * order.length);
  const asleepMs = sleepMs(order.length);
  for (const [at, { db, runtime }] of order.entries()) {
    if (at < asleep) runtime.pause(asleepMs);
    // An operator's command reaches the nodes one after the other, within a second.
    runtime.clock.schedule(randomBelow(random, 1_000), () => {
      change(db.keyring);
    });
  }
  await pass(cluster, STEP_MS);
}

/** Every tenth node writes, under a key of its own that is never written again. */
function writeSome(
  cluster: RevivingCluster,
  random: SeededRandom,
  expected: Map<string, string>,
  rotation: number,
): void {
  for (const [place, node] of cluster.nodes.entries()) {
    if (randomBelow(random, 10) > 0) continue;
    const key = `${rotation}-${place}`;
    tableOf(node).set(key, bytesOf(key));
    expected.set(key, key);
  }
}

/** Measures how long one write takes to reach all nodes. */
async function timeWrite(
  cluster: RevivingCluster,
  random: SeededRandom,
  expected: Map<string, string>,
  rotation: number,
): Promise<number> {
  const key = `${rotation}-timed`;
  const writer = cluster.nodes[randomBelow(random, cluster.nodes.length)];
  if (writer === undefined) return 0;
  tableOf(writer).set(key, bytesOf(key));
  expected.set(key, key);
  const startedAt = cluster.clock.now();
  while (!cluster.nodes.every((node) => tableOf(node).has(key))) {
    if (cluster.clock.now() - startedAt >= LATEST_MS) return LATEST_MS;
    await pass(cluster, 10);
  }
  return cluster.clock.now() - startedAt;
}

async function pass(cluster: RevivingCluster, ms: number): Promise<void> {
  cluster.clock.runFor(ms);
  await turn();
}

function lostWrites(cluster: RevivingCluster, expected: ReadonlyMap<string, string>): number {
  let lost = 0;
  for (const node of cluster.nodes) {
    const table = tableOf(node);
    for (const key of expected.keys()) if (!table.has(key)) lost += 1;
  }
  return lost;
}

/** Half the minimum suspicion timeout. A much longer pause gets a node declared dead regardless of keys. */
function sleepMs(nodes: number): number {
  return 2_000 * Math.max(1, Math.log10(nodes));
}

const STEP_MS = 20_000;
const QUIET_MS = 60_000;
const LATEST_MS = 60_000;

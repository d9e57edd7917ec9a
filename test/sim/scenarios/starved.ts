import { SeededRandom } from '../../../src/runtime/index.ts';
import type { TableNode } from '../../../sim/tables/cluster.ts';
import { NETWORK, TableCluster } from '../../../sim/tables/cluster.ts';
import { entryBytes, fill } from '../../../sim/tables/entries.ts';

/**
 * Members share a fraction of a CPU. Every 20 s one is killed and restarts at a new address. Measures how long it waits
 * for its tables, and the traffic that this causes.
 *
 * A starved member is paused for most of every 100 ms, and its bandwidth is limited to what it could process.
 */

/** One cluster. */
export interface StarvedInput {
  readonly nodes: number;
  readonly entries: number;
  readonly restarts: number;
  readonly seed: number;
}

/** Measurements of the restarts. */
export interface StarvedOutcome {
  /** Milliseconds from the start of each process until it had its tables. */
  readonly joinMs: readonly number[];
  /** Whole tables that all members sent for each restart. */
  readonly tablesPerRestart: number;
}

/** Simulates one cluster. */
export async function playStarved(input: StarvedInput): Promise<StarvedOutcome> {
  const { nodes, entries, restarts, seed } = input;
  const cluster = await TableCluster.form({ nodes, seed });
  await cluster.joinNetwork();
  fill(cluster, entries, new SeededRandom(seed));
  for (const node of cluster.members) starveNode(cluster, node);
  await sleep(cluster, RESTART_MS);
  const tableBytes = entries * entryBytes('node0');
  const running = [...cluster.members];
  const joinMs: Promise<number>[] = [];
  let sentBytes = -sum(running.map(syncBytes));
  for (let restart = 0; restart < restarts; restart += 1) {
    const victim = running.shift() as TableNode;
    sentBytes += syncBytes(victim);
    victim.runtime.crash();
    const node = await cluster.add({ nodeName: victim.name });
    starveNode(cluster, node);
    joinMs.push(join(cluster, node, running[restart % running.length] as TableNode));
    running.push(node);
    await sleep(cluster, RESTART_MS);
  }
  sentBytes += sum(running.map(syncBytes));
  const outcome = {
    joinMs: await cluster.settle(Promise.all(joinMs)),
    tablesPerRestart: sentBytes / tableBytes / restarts,
  };
  cluster.crash();
  return outcome;
}

/** @returns the milliseconds it took */
async function join(cluster: TableCluster, node: TableNode, seed: TableNode): Promise<number> {
  const startedAt = cluster.clock.now();
  await node.db.join([seed.host]);
  await node.db.joinNetwork(NETWORK);
  return cluster.clock.now() - startedAt;
}

function starveNode(cluster: TableCluster, { host, runtime }: TableNode): void {
  cluster.network.setBandwidth(host, BYTES_PER_SECOND);
  const pause = (): void => {
    runtime.pause(PERIOD_MS * (1 - SHARE));
    cluster.clock.schedule(PERIOD_MS, pause);
  };
  cluster.clock.schedule((cluster.random.uint32() / 2 ** 32) * PERIOD_MS, pause);
}

async function sleep(cluster: TableCluster, ms: number): Promise<void> {
  await cluster.settle(new Promise<void>((resolve) => cluster.clock.schedule(ms, resolve)));
}

function syncBytes({ db }: TableNode): number {
  return db.stats().tables.counters['tables.sync.bytes'] ?? 0;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

const RESTART_MS = 20_000;
const PERIOD_MS = 100;
/** 12 members on 0.4 of a core. */
const SHARE = 1 / 30;
/** Throughput at that CPU share, given 3 MB/s on a whole core. */
const BYTES_PER_SECOND = 100_000;

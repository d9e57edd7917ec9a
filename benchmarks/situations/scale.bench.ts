import type { TableNode } from '../../sim/tables/cluster.ts';
import { tableOf } from '../../sim/tables/cluster.ts';
import type { Network } from '../../src/index.ts';
import { rateLimiter } from '../../src/add-ons/rate-limit/index.ts';
import { randomBelow } from '../../src/runtime/index.ts';
import type { AnyBench, Figures } from '../framework/bench.ts';
import { benchOf, check } from '../framework/bench.ts';
import { MAIN_JOB_PARTS, playMainJob } from './main-job.ts';
import type { Traffic } from './zoned-cluster.ts';
import { ZonedCluster } from './zoned-cluster.ts';

/*
 * What `size` simulated members send to start all at once, to idle and to write, and for the main job (`main-job.ts`).
 * The figures are counts, so one run gives the same on any machine. Those of writes include the idle traffic of their time.
 */

const VALUE_BYTES = 200;
const IDLE_SECONDS = 10;
const SETTLE_MS = 10_000;
const MAX_WAITS = 12;

/** Random members write new keys. @returns the keys */
async function write(cluster: ZonedCluster, perSecond: number, seconds: number): Promise<string[]> {
  const { clock, members, random } = cluster;
  const keys: string[] = [];
  while (keys.length < perSecond * seconds) {
    const key = `key-${clock.now()}`;
    const value = Uint8Array.from({ length: VALUE_BYTES }, () => randomBelow(random, 256));
    tableOf(members[randomBelow(random, members.length)] as TableNode).set(key, value);
    keys.push(key);
    await cluster.pass(1_000 / perSecond);
  }
  return keys;
}

/** Measures writes in their steady state, after links have had time to open. */
async function writes(
  cluster: ZonedCluster,
  perSecond: number,
  [warmSeconds, seconds]: readonly [number, number],
): Promise<Figures> {
  const keys = await write(cluster, perSecond, warmSeconds);
  const { bytes, bytesAcrossZones, sends } = await cluster.trafficOf(async () => {
    keys.push(...(await write(cluster, perSecond, seconds)));
  });
  await cluster.pass(3_000);
  const hasAll = (node: TableNode): boolean => keys.every((key) => tableOf(node).has(key));
  check(cluster.members.every(hasAll), 'every write at every member');
  const [count, size] = [perSecond * seconds, cluster.members.length];
  return {
    bytes: bytes / count / size,
    sends: sends / count / size,
    across: bytesAcrossZones / count,
  };
}

/** Waits until the news of the start has been gossiped, which among 1,000 members outlasts the start by far. */
async function untilQuiet(cluster: ZonedCluster): Promise<void> {
  const isGossiping = ({ db }: TableNode): boolean => {
    const { membership, tables } = db.stats();
    return (
      membership.queuedBroadcasts + membership.queuedUserBroadcasts + tables.queued.cluster > 0
    );
  };
  for (let waits = 0; waits === 0 || cluster.members.some(isGossiping); waits += 1) {
    check(waits < MAX_WAITS, 'an end of the gossip about the start');
    await cluster.pass(SETTLE_MS);
  }
}

async function idle(cluster: ZonedCluster): Promise<Traffic> {
  return cluster.trafficOf(() => cluster.pass(1_000 * IDLE_SECONDS));
}

const PARTS: Readonly<Record<string, (cluster: ZonedCluster) => Promise<Figures>>> = {
  idle: async (cluster) => {
    return { bytes: (await idle(cluster)).bytes / IDLE_SECONDS / cluster.members.length };
  },
  limiter: async (cluster) => {
    const without = await idle(cluster);
    const limiters = cluster.members.map(({ network }) =>
      rateLimiter(network as Network, { name: 'api', windowMs: 86_400_000 }),
    );
    await cluster.pass(SETTLE_MS);
    const beside = await idle(cluster);
    await cluster.settle(Promise.all(limiters.map((limiter) => limiter.close())));
    await cluster.pass(SETTLE_MS);
    return { ratio: beside.bytes / without.bytes };
  },
  rare: (cluster) => writes(cluster, 1, [1, 5]),
  steady: (cluster) => writes(cluster, 100, [5, 5]),
};

async function playZoned(size: number, parts: readonly string[]): Promise<Figures> {
  const cluster = await ZonedCluster.start(size);
  const figures: Record<string, number> = {};
  const { bytes } = await cluster.trafficOf(async () => {
    const startedAt = cluster.clock.now();
    await cluster.joinAll();
    await cluster.joinNetwork();
    figures['join.ms'] = cluster.clock.now() - startedAt;
    await untilQuiet(cluster);
  });
  figures['join.bytes'] = bytes / size;
  for (const [part, play] of Object.entries(PARTS)) {
    if (!parts.includes(part)) continue;
    const found = await play(cluster);
    for (const [figure, value] of Object.entries(found)) figures[`${part}.${figure}`] = value;
  }
  cluster.crash();
  return figures;
}

const ZONED_PARTS = ['join', ...Object.keys(PARTS)];

export const scale: AnyBench = benchOf({
  name: 'scale',
  subject: {},
  play: async (_, { size, parts = [...ZONED_PARTS, ...MAIN_JOB_PARTS] }) => {
    const isWanted = (part: string): boolean => parts.includes(part);
    return {
      ...(ZONED_PARTS.some(isWanted) && (await playZoned(size, parts))),
      ...(MAIN_JOB_PARTS.some(isWanted) && (await playMainJob(size, parts))),
    };
  },
});

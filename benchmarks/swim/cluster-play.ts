import { median } from '../../testkit/report/statistics.ts';
import type { Figures } from '../framework/bench.ts';
import { check } from '../framework/bench.ts';
import { pause, until } from '../clusters/cluster.ts';
import type { MemberNode } from './node.ts';
import { FIRST_METADATA } from './node.ts';

/**
 * Measures a small cluster of either implementation: startup time, idle cost, metadata spread, crash detection, and false
 * failures after an event loop stall. Results are verified, and figures that time out are omitted.
 */

/** Durations and timeouts. */
export interface Pace {
  readonly settleMs: number;
  readonly idleMs: number;
  /** How long to watch for failure reports after a stall. */
  readonly watchMs: number;
  readonly waitTimeoutMs: number;
  /** Stalls of an event loop. */
  readonly stallsMs: readonly number[];
}

/** Stalls of an event loop, in milliseconds. */
export const STALLS = [50, 500, 2_000] as const;

export const PACE: Pace = {
  settleMs: 3_000,
  idleMs: 10_000,
  watchMs: 5_000,
  waitTimeoutMs: 30_000,
  stallsMs: STALLS,
};

const METADATA_CHANGES = 5;

/** Makes the processes of a cluster; they have not joined yet. */
export type MakeCluster = () => Promise<readonly MemberNode[]>;

/**
 * Runs the measurements, with a fresh cluster for each part.
 *
 * @param parts - of `calm` and `stall-MS`. Without it, all of them.
 */
export async function playClusters(
  make: MakeCluster,
  pace: Pace,
  parts?: readonly string[],
): Promise<Figures> {
  const isChosen = (part: string): boolean => parts?.includes(part) ?? true;
  let figures: Figures = {};
  if (isChosen('calm')) {
    figures = await withCluster(make, pace, async (cluster, startMs) => {
      const rest = await idle(cluster, pace);
      const metadataMs = await metadata(cluster, pace);
      const killedMs = await killed(cluster, pace);
      return {
        ...{ 'start-ms': startMs, ...rest },
        ...(metadataMs !== null && { 'metadata-ms': metadataMs }),
        ...(killedMs !== null && { 'killed-ms': killedMs }),
      };
    });
  }
  for (const durationMs of pace.stallsMs.filter((ms) => isChosen(`stall-${ms}`))) {
    const blame = await withCluster(make, pace, async (cluster) =>
      stall(cluster, durationMs, pace),
    );
    figures = { ...figures, ...blame };
  }
  return figures;
}

async function withCluster(
  make: MakeCluster,
  pace: Pace,
  play: (cluster: readonly MemberNode[], startMs: number) => Promise<Figures>,
): Promise<Figures> {
  const cluster = await make();
  try {
    const from = performance.now();
    const [first, ...others] = cluster;
    check(first !== undefined && others.length > 0, 'a cluster has several members');
    first?.join(null);
    for (const other of others) other.join(first?.name ?? null);
    await until(() => knowAll(cluster), 'a cluster that knows all its members', pace.waitTimeoutMs);
    const startMs = performance.now() - from;
    await pause(pace.settleMs);
    return await play(cluster, startMs);
  } finally {
    for (const node of cluster) node.kill();
  }
}

/**
 * Whether each member has seen every other, with its metadata, at some point. On a busy machine swim declares so many
 * members faulty that all views may never be complete at once.
 */
function knowAll(cluster: readonly MemberNode[]): boolean {
  return cluster.every((node) =>
    cluster.every((other) => other === node || node.hasSeen(other.name, FIRST_METADATA)),
  );
}

async function idle(cluster: readonly MemberNode[], { idleMs }: Pace): Promise<Figures> {
  const faultyBefore = blamed(cluster);
  const before = await Promise.all(cluster.map(async (node) => node.cost()));
  const from = performance.now();
  await pause(idleMs);
  const after = await Promise.all(cluster.map(async (node) => node.cost()));
  const per = ((performance.now() - from) / 1000) * cluster.length;
  const sum = (key: 'packets' | 'bytes' | 'cpuMs'): number =>
    after.reduce((total, cost, at) => total + cost[key] - (before[at]?.[key] ?? 0), 0) / per;
  const figures = {
    'packets-per-s': sum('packets'),
    'bytes-per-s': sum('bytes'),
    'cpu-ms-per-s': sum('cpuMs'),
    'idle-blamed': blamed(cluster) - faultyBefore,
  };
  check(figures['packets-per-s'] > 0 && figures['bytes-per-s'] > 0, 'traffic');
  return figures;
}

/** Median time for a metadata change to reach all other members, or null if one times out. */
async function metadata(
  cluster: readonly MemberNode[],
  { waitTimeoutMs }: Pace,
): Promise<number | null> {
  const took: number[] = [];
  for (let at = 0; at < METADATA_CHANGES; at += 1) {
    const text = `change ${at}`;
    const node = cluster[at % cluster.length] as MemberNode;
    const others = cluster.filter((each) => each !== node);
    check(
      others.every((other) => !other.hasSeen(node.name, text)),
      'metadata that nobody has set',
    );
    const from = performance.now();
    node.setMetadata(text);
    const hasCome = await comes(
      () => others.every((other) => other.hasSeen(node.name, text)),
      waitTimeoutMs,
    );
    if (!hasCome) return null;
    took.push(performance.now() - from);
  }
  return median(took);
}

async function killed(
  cluster: readonly MemberNode[],
  { waitTimeoutMs }: Pace,
): Promise<number | null> {
  const victim = cluster.at(-1) as MemberNode;
  const others = cluster.slice(0, -1);
  const from = performance.now();
  victim.kill();
  const isGone = (): boolean => others.every(({ view }) => !(victim.name in view.members));
  return (await comes(isGone, waitTimeoutMs)) ? performance.now() - from : null;
}

/** Counts failure reports after one member stalls: those about it, and those by it. */
async function stall(
  cluster: readonly MemberNode[],
  durationMs: number,
  { watchMs }: Pace,
): Promise<Figures> {
  const stalled = cluster.at(-1) as MemberNode;
  const others = cluster.slice(0, -1);
  const before = cluster.map(({ view }) => view.faulty.length);
  const fresh = (node: MemberNode): readonly string[] =>
    node.view.faulty.slice(before[cluster.indexOf(node)] ?? 0);
  stalled.stall(durationMs);
  await pause(durationMs + watchMs);
  const isMissing = cluster.flatMap((node) =>
    cluster.filter((other) => other !== node && !(other.name in node.view.members)),
  );
  return {
    [`stall-${durationMs}-blamed`]: others.filter((node) => fresh(node).includes(stalled.name))
      .length,
    [`stall-${durationMs}-blames`]: new Set(fresh(stalled)).size,
    [`stall-${durationMs}-missing`]: isMissing.length,
  };
}

/** Total failure reports so far. */
function blamed(cluster: readonly MemberNode[]): number {
  return cluster.reduce((sum, { view }) => sum + view.faulty.length, 0);
}

async function comes(holds: () => boolean, waitTimeoutMs: number): Promise<boolean> {
  try {
    await until(holds, 'the condition', waitTimeoutMs);
    return true;
  } catch {
    return false;
  }
}

import type { AnyBench } from '../framework/bench.ts';
import { benchOf, check } from '../framework/bench.ts';
import { cpuMs } from '../framework/timing.ts';
import { keyOf, valueOf } from '../framework/workload.ts';
import type { ClusterMember } from './cluster.ts';
import { closeAll, isSettled, pause, startCluster, until } from './cluster.ts';

/** Time for one member's creates to reach all `size` members, all in this process. */

const SETTLE_MS = 2_000;
const MANY = 1_000;

/** Starts a cluster and waits until it is idle. On a busy machine the initial syncs can outlast the pause. */
async function clusterAtRest(size: number): Promise<ClusterMember[]> {
  const members = await startCluster(size);
  await pause(SETTLE_MS);
  await until(() => members.every(isSettled), 'rest');
  return members;
}

async function waitForAll(members: readonly ClusterMember[], count: number): Promise<void> {
  await until(
    () => members.every(({ table }) => table?.size === count),
    'the entries to reach all members',
  );
}

export const manyCreates: AnyBench = benchOf({
  name: 'many-creates',
  subject: {},
  async play(_, { size }) {
    const members = await clusterAtRest(size);
    const before = cpuMs();
    const startedAt = performance.now();
    for (let at = 0; at < MANY; at += 1) members[0]?.table?.create(keyOf(at), valueOf(at));
    await waitForAll(members, MANY);
    const ms = performance.now() - startedAt;
    const used = cpuMs() - before;
    check(
      members.every(({ table }) => table?.get(keyOf(MANY - 1)) !== undefined),
      'last entry',
    );
    await closeAll(members);
    return { ms, 'cpu-ms': used };
  },
});

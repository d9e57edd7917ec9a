import { json } from '../../src/index.ts';
import { closeAll, join, noneSent, startMember, until } from '../clusters/cluster.ts';
import { NETWORK } from '../framework/workload.ts';

/* Two members in one process make and take changes of several writes, with `batch()` or singly. */

export const SIDES = ['batch()', 'plain writes'] as const;

export const FIGURES = {
  cpu: ['CPU time of both members for each write', 'µs'],
  bytes: ['bytes sent for each write', 'B'],
  stall: ['longest turn of the event loop, in CPU time', 'ms'],
} as const;

const TABLES = ['accounts', 'keys', 'usage'];
const WRITES = 60_000;
/** Small changes come this many to a turn, as from concurrent requests, and are then flushed. */
const WRITES_PER_FLUSH = 30;

const cpuMs = ({ user, system } = process.threadCpuUsage()): number => (user + system) / 1_000;

/** @param size - the writes in one change */
export async function measure(
  side: string,
  size: number,
  writes = WRITES,
): Promise<Record<keyof typeof FIGURES, number>> {
  const sent = noneSent();
  const members = [await startMember(0, { sent }), await startMember(1, { sent })] as const;
  await join(members[1], members[0].port);
  const here = await members[0].db.joinNetwork(NETWORK);
  const there = await members[1].db.joinNetwork(NETWORK);
  await until(() => members[0].db.peers(NETWORK).length > 1, 'peers');
  const tables = TABLES.map((name) => here.table(name, json(), { lifetime: 'network' }));
  let count = 0;
  const change = (): void => {
    for (const end = count + size; count < end; count += 1)
      tables[count % tables.length]?.set(`tenant-${count}`, { plan: 'trial', seats: count });
  };
  let [stall, turnBegan] = [0, 0];
  const watchTurns = (): void => {
    stall = Math.max(stall, cpuMs() - turnBegan);
    turnBegan = cpuMs();
    watcher = setTimeout(watchTurns, 0);
  };
  let watcher: NodeJS.Timeout | undefined;
  const writeUpTo = async (total: number): Promise<void> => {
    while (count < total) {
      for (const end = count + WRITES_PER_FLUSH; count < end;) {
        if (side === 'batch()') here.batch(change);
        else change();
      }
      await here.flush();
    }
  };
  try {
    // The first third does not count. It lets V8 compile the calls.
    await writeUpTo(writes / 3);
    const before = { count, bytes: sent.packetBytes + sent.streamBytes, cpu: process.cpuUsage() };
    turnBegan = cpuMs();
    watchTurns();
    await writeUpTo(writes);
    clearTimeout(watcher);
    watchTurns();
    const arrived = there
      .tables()
      .values()
      .reduce((sum, entries) => sum + entries, 0);
    if (arrived !== count) throw new Error(`${arrived} of ${count} writes have arrived`);
    const measured = count - before.count;
    const bytes = (sent.packetBytes + sent.streamBytes - before.bytes) / measured;
    return { cpu: (1_000 * cpuMs(process.cpuUsage(before.cpu))) / measured, bytes, stall };
  } finally {
    clearTimeout(watcher);
    await closeAll(members);
  }
}

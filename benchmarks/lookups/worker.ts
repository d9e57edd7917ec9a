import { setTimeout as pause } from 'node:timers/promises';

import { now, repeat } from '../brokers/pacing.ts';
import { serve } from '../framework/serve.ts';
import type { Client, Place } from './clients/client.ts';
import { openEtcd, openEtcdWithCopy } from './clients/etcd.ts';
import { openOurs } from './clients/ours.ts';
import { openRedis, openRedisWithCopy } from './clients/redis.ts';
import type { Work, WorkName } from './works.ts';
import { PROCESSES, WORKS } from './works.ts';

/* One process of the benchmark. All systems run this program, and differ only in their client. */

const OPEN = {
  ours: openOurs,
  redis: openRedis,
  'redis-copy': openRedisWithCopy,
  etcd: openEtcd,
  'etcd-copy': openEtcdWithCopy,
};

export type ClientName = keyof typeof OPEN;
export type Commands = typeof commands;

/** How long each operation took, in milliseconds. */
export interface Waits {
  readonly reads: number[];
  readonly writes: number[];
}

const SEE_LIMIT_MS = 30_000;
/** The operations in progress during the warm-up. */
const WARM_UP_WINDOW = 10;

let client: Client;
let index = 0;
const works = new Map<WorkName, Work>();

function workOf(name: WorkName): Work {
  if (!works.has(name)) works.set(name, WORKS[name](client, index));
  return works.get(name)!;
}

/** @throws Error if a lookup finds nothing */
async function request(work: Work, n: number, waits: Waits): Promise<void> {
  // The processes write at different times.
  const isWrite = work.update !== undefined && n % 100 === Math.floor((100 * index) / PROCESSES);
  const start = now();
  const answer = isWrite ? work.update?.(n) : work.read(n);
  const found: unknown = answer instanceof Promise ? await answer : answer;
  (isWrite ? waits.writes : waits.reads).push(now() - start);
  if (!found) throw new Error(`request ${n} has found or written nothing`);
}

const commands = {
  async open(name: ClientName, place: Place, at: number): Promise<number | undefined> {
    [client, index] = [await OPEN[name](place), at];
    return client.port;
  },

  async write(name: WorkName, round: number): Promise<void> {
    await workOf(name).write(round);
  },

  /** @throws Error if the writes of a round do not arrive */
  async see(name: WorkName, round: number): Promise<void> {
    const end = now() + SEE_LIMIT_MS;
    while (!(await workOf(name).sees(round))) {
      if (now() > end) throw new Error(`the writes of ${name} have not arrived`);
      await pause(20);
    }
  },

  async warmUp(name: WorkName, count: number): Promise<void> {
    const [work, waits] = [workOf(name), { reads: [], writes: [] }];
    for (let n = 0; n < count; n += WARM_UP_WINDOW)
      await Promise.all(
        Array.from({ length: WARM_UP_WINDOW }, (_, at) => request(work, n + at, waits)),
      );
  },

  /** Requests start on schedule, even while answers are late. */
  async play(name: WorkName, count: number, perSecond: number): Promise<Waits> {
    const [work, waits] = [workOf(name), { reads: [], writes: [] }];
    const running: Promise<void>[] = [];
    await repeat({ count, perSecond }, (n) => void running.push(request(work, n, waits)));
    await Promise.all(running);
    return waits;
  },
};

serve(commands);

import { createHash } from 'node:crypto';
import { openSync, readSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';

import type { NetworkDB, Table } from '../../src/index.ts';
import { importEntry } from '../../testkit/entry-points.ts';
import type { Release, Released } from '../../testkit/released.ts';
import { loadRelease } from '../../testkit/released.ts';
import type { TableSize } from './sessions.ts';
import { SESSION_LIFE_MS, sessionOf } from './sessions.ts';
import type { Usage } from './usage.ts';
import { peakBytesOf, resetPeak } from './usage.ts';

/* An encrypted member with a table like that of the session store: member.js [RELEASE] */

const HOST = '127.0.0.1';
const TICK_MS = 5;
const ENTRIES_PER_TURN = 500;
/** A busy application: each request takes about 1 KB, and ends when so many later ones have begun. */
const REQUESTS = 600_000;
const OPEN_REQUESTS = 40_000;
const FIELDS_PER_REQUEST = 120;

const release = process.argv[2] as Release | undefined;
// The built package, because Node needs memory to run the sources.
const library = await (release === undefined
  ? importEntry<Released>('dist', 'index.js')
  : loadRelease(release));
const schedule = openSync(`/proc/self/task/${process.pid}/schedstat`, 'r');
const line = Buffer.alloc(64);

let db: NetworkDB | undefined;
let table: Table<string>;
let ticker: NodeJS.Timeout | undefined;
let turnMs = 0;
let before = { cpu: process.cpuUsage(), sentBytes: 0 };

function mainThreadMs(): number {
  return (
    parseInt(line.toString('latin1', 0, readSync(schedule, line, 0, line.length, 0)), 10) / 1e6
  );
}

function sentBytes(): number {
  return db?.stats().membership.counters['streams.sentBytes'] ?? 0;
}

const COMMANDS = {
  /** @returns its port, once it is ready */
  async start(seedPort: number | null, file: string | null): Promise<number> {
    db = await library.NetworkDB.create({
      nodeName: `member-${process.pid}`,
      bindAddress: HOST,
      bindPort: 0,
      encryption: { keys: ['ab'.repeat(32)] },
      tables: file === null ? {} : { file },
    });
    if (seedPort !== null) await db.join([`${HOST}:${seedPort}`]);
    const network = await db.joinNetwork('shop');
    await network.ready();
    table = network.table('sessions', library.utf8(), {
      lifetime: 'network',
      ttlMs: SESSION_LIFE_MS,
    });
    return db.localMember.port;
  },
  async fill({ entries, bytes }: TableSize): Promise<void> {
    for (let number = 0; number < entries; number += 1) {
      const { id, data } = sessionOf(number, bytes);
      table.set(id, JSON.stringify(data));
      if (number % ENTRIES_PER_TURN === 0) await nextTurn();
    }
  },
  /** Leaves garbage in the old generation, which Node collects the later the more the heap holds. */
  async serve(): Promise<void> {
    const running: number[][] = [];
    for (let number = 0; number < REQUESTS; number += 1) {
      running[number % OPEN_REQUESTS] = new Array<number>(FIELDS_PER_REQUEST).fill(number);
      if (number % ENTRIES_PER_TURN === 0) await nextTurn();
    }
  },
  beginMeasuring(): void {
    resetPeak(process.pid);
    before = { sentBytes: sentBytes(), cpu: process.cpuUsage() };
    turnMs = 0;
    let lastMs = mainThreadMs();
    ticker = setInterval(() => {
      const nowMs = mainThreadMs();
      turnMs = Math.max(turnMs, nowMs - lastMs);
      lastMs = nowMs;
    }, TICK_MS);
  },
  /** What it has used since `beginMeasuring`. */
  usage(): Usage {
    const { user, system } = process.cpuUsage(before.cpu);
    return {
      cpuMs: (user + system) / 1_000,
      peakBytes: peakBytesOf(process.pid),
      sentBytes: sentBytes() - before.sentBytes,
      turnMs,
    };
  },
  endMeasuring: (): void => clearInterval(ticker),
  heapBytes(): number {
    gc?.();
    return process.memoryUsage().heapUsed;
  },
  async digest(): Promise<string> {
    const hash = createHash('sha256');
    let count = 0;
    for (const key of table.keys()) {
      hash.update(`${key} ${table.get(key) ?? ''}\n`);
      if ((count += 1) % ENTRIES_PER_TURN === 0) await nextTurn();
    }
    return hash.digest('hex');
  },
  stop: async (): Promise<unknown> => db?.stop(),
};

export type Commands = typeof COMMANDS;

/** A call from the parent, which waits for the result before its next one. A call that throws ends the process. */
export interface Order {
  readonly name: keyof Commands;
  readonly args: readonly unknown[];
}

process.on('message', ({ name, args }: Order) => {
  const command = COMMANDS[name] as (...given: readonly unknown[]) => unknown;
  void Promise.resolve(command(...args)).then((result) => process.send?.({ result }));
});
process.on('disconnect', () => process.exit());
process.on('SIGTERM', () => process.exit());

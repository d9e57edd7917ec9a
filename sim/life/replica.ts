import { promisify } from 'node:util';

import type { SessionData } from 'express-session';

import { cronCoordinator } from '../../src/add-ons/cron/index.ts';
import type { SessionStore } from '../../src/drivers/express-session/index.ts';
import { sessionStore } from '../../src/drivers/express-session/index.ts';
import type { Network, Table } from '../../src/index.ts';
import { NetworkDB, utf8 } from '../../src/index.ts';
import type { RateLimiter } from '../../src/add-ons/rate-limit/index.ts';
import { rateLimiter } from '../../src/add-ons/rate-limit/index.ts';
import type { MemoryFiles, SimProcess, World } from '../../src/simulator/index.ts';

/* One replica of the service that lives a long life: it has settings, sessions, a rate limit and a scheduled task. */

export const TABLES_FILE = '/tables';
export const DAY_MS = 86_400_000;
const SESSION_MS = 2 * DAY_MS;
const TASK_MS = 60_000;

/** Where a replica runs, and how. */
export interface Placement {
  readonly name: string;
  readonly host: string;
  readonly files: MemoryFiles;
  readonly seeds: readonly string[];
  readonly dateOffsetMs: number;
  readonly maxTombstones: number;
  readonly onWarning: (code: string) => void;
  readonly onTask: () => void;
}

/** A running replica. */
export class Replica {
  readonly process: SimProcess;
  readonly db: NetworkDB;
  readonly network: Network;
  readonly settings: Table<string>;
  readonly limiter: RateLimiter;
  readonly #sessions: SessionStore;
  readonly #stopTask: () => void;

  constructor(process: SimProcess, db: NetworkDB, network: Network, onTask: () => void) {
    this.process = process;
    this.db = db;
    this.network = network;
    this.settings = network.table('settings', utf8(), { lifetime: 'network' });
    this.limiter = rateLimiter(network, { name: 'requests', windowMs: 60_000 });
    this.#sessions = sessionStore(network, { ttlMs: SESSION_MS });
    const cron = cronCoordinator(network);
    this.#stopTask = process.every(TASK_MS, () => cron.run('report', onTask, { everyMs: TASK_MS }));
  }

  /** Starts a process, and resolves once it is ready. */
  static async start(world: World, placement: Placement): Promise<Replica> {
    const { name, host, files, seeds, dateOffsetMs, maxTombstones, onWarning, onTask } = placement;
    return new Promise((resolve) => {
      const main = async (process: SimProcess): Promise<void> => {
        const options = { nodeName: name, bindAddress: host, runtime: process.runtime };
        const tables = { file: TABLES_FILE };
        const db = await NetworkDB.create({ ...options, tables, limits: { maxTombstones } });
        db.on('warning', ({ code }) => onWarning(code));
        if (seeds.length > 0) await db.join(seeds);
        const network = await db.joinNetwork('shop');
        await network.ready();
        resolve(new Replica(process, db, network, onTask));
      };
      world.start(name, main, { host, files, dateOffsetMs });
    });
  }

  async logIn(id: string): Promise<void> {
    await promisify(this.#sessions.set.bind(this.#sessions))(id, sessionOf(id));
  }

  /** Serves a request as express-session does. @returns whether the session exists */
  async visit(id: string): Promise<boolean> {
    const session = await promisify(this.#sessions.get.bind(this.#sessions))(id);
    if (session === null || session === undefined) return false;
    await promisify(this.#sessions.touch.bind(this.#sessions))(id, session);
    return true;
  }

  async logOut(id: string): Promise<void> {
    await promisify(this.#sessions.destroy.bind(this.#sessions))(id);
  }

  async stop(): Promise<void> {
    this.#stopTask();
    await this.db.stop();
    this.process.crash();
  }
}

function sessionOf(user: string): SessionData {
  return { cookie: { originalMaxAge: null }, user } as unknown as SessionData;
}

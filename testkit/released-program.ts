import { cronCoordinator } from '../src/add-ons/cron/index.ts';
import { rateLimiter } from '../src/add-ons/rate-limit/index.ts';
import { registry } from '../src/add-ons/registry/index.ts';
import { sessionStore } from '../src/drivers/express-session/index.ts';
import { NetworkDB } from '../src/index.ts';
import type * as Inspectors from '../src/networkdb/node/inspector.ts';
import { setInspector } from '../src/networkdb/node/inspector.ts';
import type { CreateDb } from '../src/simulator/process.ts';
import type { Release as Earlier } from './released.ts';
import { loadRelease } from './released.ts';

/* Runs the real code of an earlier release in today's simulator, whose checkers look into its nodes too. */

/** The code in this checkout. It has no number, so it is never mistaken for the release that it started from. */
export const TODAY = 'today';

/** Releases compare as text, which puts {@link TODAY} last. */
export type Release = Earlier | typeof TODAY;

/** The code that a process runs. */
export interface Program {
  readonly release: Release;
  readonly create: CreateDb;
  readonly cronCoordinator: typeof cronCoordinator;
  readonly rateLimiter: typeof rateLimiter;
  readonly sessionStore: typeof sessionStore;
  readonly registry: typeof registry;
}

/** Loads a release, and builds it if needed. */
export async function programOf(release: Release): Promise<Program> {
  if (release === TODAY) {
    const create: CreateDb = (options) => NetworkDB.create(options);
    return { release, create, cronCoordinator, rateLimiter, sessionStore, registry };
  }
  const released = await loadRelease(release);
  const { inspect } = await loadRelease<typeof Inspectors>(release, 'networkdb/node/inspector.js');
  const load = (folder: string): Promise<Program> => loadRelease(release, `${folder}/index.js`);
  return {
    release,
    create: async (options) => {
      const db = await released.NetworkDB.create(options);
      setInspector(db, inspect(db));
      return db;
    },
    cronCoordinator: (await load('add-ons/cron')).cronCoordinator,
    rateLimiter: (await load('add-ons/rate-limit')).rateLimiter,
    sessionStore: (await load('drivers/express-session')).sessionStore,
    registry: (await load('add-ons/registry')).registry,
  };
}

import type * as Cron from '../src/add-ons/cron/index.ts';
import { cronCoordinator } from '../src/add-ons/cron/index.ts';
import type * as Sessions from '../src/drivers/express-session/index.ts';
import { sessionStore } from '../src/drivers/express-session/index.ts';
import { NetworkDB } from '../src/index.ts';
import type * as Inspectors from '../src/networkdb/node/inspector.ts';
import type { Inspector } from '../src/networkdb/node/inspector.ts';
import { setInspector } from '../src/networkdb/node/inspector.ts';
import type { FrozenTable, StoreWatcher } from '../src/networkdb/store/store.ts';
import type * as RateLimit from '../src/add-ons/rate-limit/index.ts';
import { rateLimiter } from '../src/add-ons/rate-limit/index.ts';
import type * as Registries from '../src/add-ons/registry/index.ts';
import { registry } from '../src/add-ons/registry/index.ts';
import type { CreateDb } from '../src/simulator/process.ts';
import type { Release as Earlier } from './released.ts';
import { loadRelease } from './released.ts';

/* Runs the real code of earlier releases in today's simulator. Only the hooks for the checkers are translated. */

/** The code in this checkout. It has no number, so it is never mistaken for the release that it started from. */
export const TODAY = 'today';

/** Releases compare as text, which puts {@link TODAY} last. */
export type Release = Earlier | typeof TODAY;

/** The code that a process runs. */
export interface Program {
  readonly release: Release;
  readonly create: CreateDb;
  readonly cronCoordinator: typeof cronCoordinator | null;
  readonly rateLimiter: typeof rateLimiter | null;
  readonly sessionStore: typeof sessionStore | undefined;
  readonly registry: typeof registry | undefined;
}

/** The hooks that 0.1 and 0.2 have on `NetworkDB` itself. */
type ReleasedHooks = Omit<Inspector, 'isOpen' | 'watchState'> & {
  readonly isOpen: boolean;
  watchState(watcher: object): void;
};

/** Loads a release, and builds it if needed. */
export async function programOf(release: Release): Promise<Program> {
  if (release === TODAY) {
    const create: CreateDb = (options) => NetworkDB.create(options);
    return { release, create, cronCoordinator, rateLimiter, sessionStore, registry };
  }
  const released = await loadRelease(release);
  const [addOns, drivers] = release < '1.2' ? ['', ''] : ['add-ons/', 'drivers/'];
  const cron =
    release === '0.1' ? null : await loadRelease<typeof Cron>(release, `${addOns}cron/index.js`);
  const limits =
    release < '0.3'
      ? null
      : await loadRelease<typeof RateLimit>(release, `${addOns}rate-limit/index.js`);
  const sessions =
    release < '0.5'
      ? null
      : await loadRelease<typeof Sessions>(release, `${drivers}express-session/index.js`);
  const registries =
    release < '1.5'
      ? null
      : await loadRelease<typeof Registries>(release, 'add-ons/registry/index.js');
  const inspect = await inspectOf(release);
  const create: CreateDb = async (options) => {
    const db = await released.NetworkDB.create(options);
    setInspector(db, inspect(db));
    return db;
  };
  return {
    release,
    create,
    cronCoordinator: cron?.cronCoordinator ?? null,
    rateLimiter: limits?.rateLimiter ?? null,
    sessionStore: sessions?.sessionStore,
    registry: registries?.registry,
  };
}

/** Returns the function that gives today's checkers a look into a node of an earlier release. */
async function inspectOf(
  release: Exclude<Release, typeof TODAY>,
): Promise<(db: NetworkDB) => Inspector> {
  if (release < '0.3') return (db) => withKeyspaces(inspectorOfHooks(db), 'network');
  const path = release === '0.3' ? 'networkdb/inspector.js' : 'networkdb/node/inspector.js';
  const { inspect } = await loadRelease<typeof Inspectors>(release, path);
  if (release >= '1.4') return inspect;
  return (db) => withKeyspaces(inspect(db), release === '0.3' ? 'network' : 'space');
}

/** The stores of releases before 1.4 say `oldName` where today's says `keyspace`. */
function withKeyspaces(inspector: Inspector, oldName: 'network' | 'space'): Inspector {
  const addKeyspace = (holder: object): void => {
    if ('keyspace' in holder) return;
    // The entries of 0.1 are plain objects. A getter on their prototype would answer for every other release too.
    const prototype = Object.getPrototypeOf(holder) as object;
    Object.defineProperty(prototype === Object.prototype ? holder : prototype, 'keyspace', {
      get(this: Record<typeof oldName, string>) {
        return this[oldName];
      },
    });
  };
  const translated =
    (stored: StoreWatcher['stored']): StoreWatcher['stored'] =>
    (entry, ...rest) => {
      addKeyspace(entry);
      stored(entry, ...rest);
    };
  const watcherOf = (watcher: StoreWatcher): StoreWatcher => ({
    ...watcher,
    attached(store) {
      const snapshot: (filter: object) => FrozenTable[] = store.snapshot.bind(store);
      store.snapshot = (filter) => snapshot({ [oldName]: filter.keyspace, ...filter });
      // They also say `sumOf`.
      const { sumOf } = store as unknown as { readonly sumOf: typeof store.checksumOf };
      store.checksumOf = sumOf;
      watcher.attached?.(store);
    },
    stored: translated(watcher.stored.bind(watcher)),
    removed(entry, ...rest) {
      addKeyspace(entry);
      watcher.removed?.(entry, ...rest);
    },
    groupChanged(group) {
      addKeyspace(group);
      watcher.groupChanged?.(group);
    },
  });
  return {
    ...inspector,
    watchState: (watcher) => inspector.watchState({ ...watcher, store: watcherOf(watcher.store) }),
    watchEntries: (stored) => inspector.watchEntries(translated(stored)),
  };
}

function inspectorOfHooks(node: object): Inspector {
  const db = node as ReleasedHooks;
  return {
    isOpen: () => db.isOpen,
    hasMembers: (names) => db.hasMembers(names),
    watchState({ attachments, ...others }) {
      const farewell = (time: number): void => attachments.leaving(time);
      db.watchState({ ...others, presence: { ...attachments, farewell } });
    },
    watchEntries: (stored) => db.watchEntries(stored),
    pushPullSums: () => db.pushPullSums(),
    leftBehind: () => db.leftBehind(),
    hearClosed: (onClosed) => db.hearClosed(onClosed),
    abandon: (death) => db.abandon(death),
  };
}

import type * as Cron from '../../../src/cron/index.ts';
import { cronCoordinator } from '../../../src/cron/index.ts';
import { NetworkDB } from '../../../src/index.ts';
import type { Inspector } from '../../../src/networkdb/node/inspector.ts';
import { setInspector } from '../../../src/networkdb/node/inspector.ts';
import type { CreateDb } from '../../../src/simulator/process.ts';
import { loadRelease } from '../../../testkit/released.ts';
import type { Release } from '../history/events.ts';
import { TODAY } from '../history/events.ts';
import type { Settings } from './plan.ts';

/* Runs the real code of earlier releases in today's simulator. Only the hooks for the checkers are translated. */

/** The code that a process runs. */
export interface Program {
  readonly release: Release;
  readonly create: CreateDb;
  readonly cronCoordinator: typeof cronCoordinator | null;
}

/** The hooks that earlier releases have on `NetworkDB` itself. */
type ReleasedHooks = Omit<Inspector, 'isOpen' | 'watchState'> & {
  readonly isOpen: boolean;
  watchState(watcher: object): void;
};

const MIXES: readonly (readonly Release[])[] = [
  ['0.2', TODAY],
  ['0.1', TODAY],
  ['0.2', TODAY],
  ['0.1', TODAY, '0.2'],
];

/** The programs that the processes of a run take in turn. @throws Error if the git history lacks a release */
export async function programsOf({ seed, variant }: Settings): Promise<readonly Program[]> {
  const mix = MIXES[seed % MIXES.length] ?? [];
  const releases = { today: [TODAY], '0.2': ['0.2' as const], mixed: mix }[variant.releases];
  return Promise.all(releases.map(programOf));
}

/** Loads a release, and builds it if needed. */
export async function programOf(release: Release): Promise<Program> {
  if (release === '0.3') {
    return { release, create: (options) => NetworkDB.create(options), cronCoordinator };
  }
  const released = await loadRelease(release);
  const cron = release === '0.1' ? null : await loadRelease<typeof Cron>(release, 'cron/index.js');
  const create: CreateDb = async (options) => {
    const db = await released.NetworkDB.create(options);
    setInspector(db, inspectorOfReleased(db as unknown as ReleasedHooks));
    return db;
  };
  return { release, create, cronCoordinator: cron?.cronCoordinator ?? null };
}

function inspectorOfReleased(db: ReleasedHooks): Inspector {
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

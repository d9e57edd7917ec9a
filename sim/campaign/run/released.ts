import type { Inspector } from '../../../src/networkdb/inspector.ts';
import { setInspector } from '../../../src/networkdb/inspector.ts';
import type { CreateDb } from '../../../src/simulator/process.ts';
import { loadRelease } from '../../../testkit/released.ts';
import type { Fleet } from './fleet.ts';

/*
 * Runs the real code of the first release in today's simulator. Only the names of the internal hooks for the
 * checkers are translated. docs/internals/campaigns.md lists the known faults that these nodes are excused for.
 */

/** The hooks that earlier releases have on `NetworkDB` itself. */
type ReleasedHooks = Omit<Inspector, 'isOpen' | 'watchState'> & {
  readonly isOpen: boolean;
  watchState(watcher: object): void;
};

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

/** Loads the first release, and builds it if needed. @throws Error if the git history lacks it */
export async function releasedFactory(): Promise<CreateDb> {
  const released = await loadRelease('0.1');
  return async (options) => {
    const db = await released.NetworkDB.create(options);
    setInspector(db, inspectorOfReleased(db as unknown as ReleasedHooks));
    return db;
  };
}

/**
 * Whether all disagreements are writes missed by nodes of the first release that entered a network alone. Such a
 * node cancels its first sync when any peer sends it a request, and catches up only at a periodic sync.
 */
export function hasSkippedFirstSync({ world: { checks }, vessels }: Fleet): boolean {
  if (checks === null) return false;
  const isExcused = (problem: string): boolean =>
    vessels.some(
      ({ node, isReleased, networks }) =>
        isReleased &&
        networks.get(problem.slice(0, problem.indexOf('/')))?.wasAlone === true &&
        problem.includes(`: ${checks.lifeOf(node.db)} `),
    );
  const problems = checks.disagreements();
  return problems.length > 0 && problems.every(isExcused);
}

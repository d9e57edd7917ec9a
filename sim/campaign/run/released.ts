import type { CreateDb } from '../../../src/simulator/process.ts';
import { loadReleased } from '../../../testkit/released.ts';
import type { Fleet } from './fleet.ts';

/*
 * Runs the real code of the first release in today's simulator. Only the names of the internal hooks for the
 * checkers are translated. docs/internals/campaigns.md lists the known faults that these nodes are excused for.
 */

/** Loads the first release, and builds it if needed. @throws Error if the git history lacks it */
export async function releasedFactory(): Promise<CreateDb> {
  const released = await loadReleased();
  if (released === null) {
    throw new Error('--mixed needs the first release in the git history: git fetch --unshallow');
  }
  return async (options) => {
    const db = await released.NetworkDB.create(options);
    const watchState = db.watchState.bind(db);
    db.watchState = (watcher) => {
      const farewell = (time: number): void => watcher.presence.leaving(time);
      const presence = { ...watcher.presence, farewell };
      watchState({ ...watcher, presence });
    };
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

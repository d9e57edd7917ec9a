import type { CreateDb } from '../../../src/simulator/process.ts';
import { loadReleased } from '../../../test/support/released.ts';

/*
 * Runs the real code of the first release in today's simulator. Only the names of the internal hooks for the
 * checkers are translated.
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

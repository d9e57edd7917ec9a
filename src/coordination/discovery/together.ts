import type { JoinTarget, Seeds } from '../../cluster/index.ts';
import { originOf, withOrigin } from '../../cluster/index.ts';
import { readThrown } from '../../runtime/index.ts';

/**
 * Merges sources. Whenever one yields a list, yields the latest lists of all of them combined.
 *
 * A source that fails is restarted with a warning, while the others keep running.
 */
export function together(sources: readonly Seeds[]): Seeds {
  const [only] = sources;
  if (only !== undefined && sources.length === 1) return only;
  return async function* (node, signal) {
    const lists = sources.map(() => withOrigin([], { missing: 'a seed source has not answered' }));
    const state = { hasChanged: false, isOver: false };
    let wake = (): void => undefined;
    const follow = async (source: Seeds, at: number): Promise<void> => {
      for await (const list of source(node, signal)) {
        lists[at] = list;
        state.hasChanged = true;
        wake();
      }
    };
    const keepFollowing = async (source: Seeds, at: number): Promise<void> => {
      for (;;) {
        try {
          await follow(source, at);
          return;
        } catch (error) {
          if (signal.aborted) return;
          node.warn(readThrown(error).message, { error });
          await node.pause(RESTART_MS);
        }
      }
    };
    const ended = Promise.allSettled(sources.map(keepFollowing)).then(() => {
      state.isOver = true;
      wake();
    });
    try {
      while (state.hasChanged || !state.isOver) {
        if (state.hasChanged) {
          state.hasChanged = false;
          yield merged(lists);
        } else {
          await new Promise<void>((resolve) => (wake = resolve));
        }
      }
    } finally {
      await ended; // wait for the sources to clean up
    }
  };
}

function merged(lists: readonly (readonly JoinTarget[])[]): readonly JoinTarget[] {
  const origins = lists.map(originOf);
  return withOrigin(lists.flat(), {
    missing: origins.find(({ missing }) => missing !== undefined)?.missing,
    isDiscovered: origins.some(({ isDiscovered }) => isDiscovered === true),
    unregistered: () => origins.map(({ unregistered }) => unregistered?.()).find(Boolean),
    services: origins.flatMap(({ services = [] }) => services),
  });
}

const RESTART_MS = 10_000;

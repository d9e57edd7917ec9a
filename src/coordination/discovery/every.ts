import type { JoinTarget, Seeds } from '../../cluster/index.ts';
import { originOf, withOrigin } from '../../cluster/index.ts';
import { readThrown, StateError, Validator, within } from '../../runtime/index.ts';

/**
 * Polls your function for seed addresses.
 *
 * @param ms - polling interval in milliseconds; shortened until the node has found a peer
 * @param find - returns all known addresses. If it throws or takes over 30 s, the node warns, keeps the last list
 * and calls it again
 * @throws ConfigError with `ERR_CONFIG_INVALID`
 */
export function every(
  ms: number,
  find: (signal: AbortSignal) => Promise<readonly JoinTarget[]> | readonly JoinTarget[],
): Seeds {
  checkInterval('ms', ms);
  if (typeof (find as unknown) !== 'function') {
    throw new StateError('ERR_ARGUMENT_INVALID', 'every needs a function that finds seeds', {
      find,
    });
  }
  return async function* (node, signal) {
    let latest: readonly JoinTarget[] | null = null;
    for (;;) {
      try {
        // A late answer is still yielded, after the next round.
        const found = Promise.resolve(find(signal)).then((list) => (latest = list));
        const { clock } = node;
        await (clock ? within({ clock, what: 'it', timeoutMs: FIND_MS, signal }, found) : found);
      } catch (error) {
        if (signal.aborted) return;
        const reason = readThrown(error).message;
        node.warn(`seed discovery failed: ${reason}. Known members stay; repair it`, { error });
        const missing = `seed discovery has failed: ${reason}`;
        if (!hasSeeds(latest)) latest = withOrigin([], { missing });
      }
      yield discovered(latest ?? []);
      await node.pause(ms);
    }
  };
}

/** Marks a list as one that was looked up. Anything else is passed on for the node to refuse. */
function discovered(list: readonly JoinTarget[]): readonly JoinTarget[] {
  return Array.isArray(list) ? withOrigin(list, { isDiscovered: true, ...originOf(list) }) : list;
}

function hasSeeds(list: readonly JoinTarget[] | null): boolean {
  return list !== null && list.length > 0;
}

/** @throws ConfigError with `ERR_CONFIG_INVALID` */
export function checkInterval(path: string, ms: unknown): void {
  const validator = new Validator();
  validator.duration(path, ms);
  validator.throwIfAny();
}

const FIND_MS = 30_000;

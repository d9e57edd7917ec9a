import type { JoinTarget, Seeds } from '../memberlist/index.ts';
import { StateError, Validator } from '../runtime/index.ts';

/**
 * Polls your function for seed addresses.
 *
 * @param ms - polling interval in milliseconds; shortened until the node has found a peer
 * @param find - returns all known addresses. If it throws, the node warns and keeps the last list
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
    let latest: readonly JoinTarget[] = [];
    for (;;) {
      try {
        latest = await find(signal);
      } catch (error) {
        const reason = error instanceof Error ? error.message : String(error);
        node.warn(`seed discovery failed: ${reason}`, { error });
      }
      yield latest;
      await node.pause(ms);
    }
  };
}

/** @throws ConfigError with `ERR_CONFIG_INVALID` */
export function checkInterval(path: string, ms: unknown): void {
  const validator = new Validator();
  validator.duration(path, ms);
  validator.throwIfAny();
}

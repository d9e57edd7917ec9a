import type { RotationCoordinator } from './rotation-coordinator.ts';

/**
 * Rotates the key for a joining process to which we may not send the current one (see "withholding" in `key-table.ts`).
 * The process can then join with the next key.
 *
 * A process sends its request once under each of its keys, all with one token, and usually one of those keys gets it
 * the current key. So we rotate only when we have withheld the key twice for the same token. The next key may be sent
 * under the old key too, so one rotation serves all requests until the operator's change of key is over.
 *
 * @returns the function to call with the token of each request whose answer withholds the current key
 */
export function keyRenewal(coordinator: RotationCoordinator): (token: number) => void {
  let latest: readonly number[] = [];
  return (token) => {
    if (latest.includes(token)) coordinator.renew('request');
    else latest = [token, ...latest].slice(0, MAX_TOKENS);
  };
}

const MAX_TOKENS = 64;

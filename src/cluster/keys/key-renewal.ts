import type { RotationCoordinator } from './rotation-coordinator.ts';

/**
 * Rotates the key for a joining process to which we may not send the current one (see "withholding" and "announcing" in
 * `key-table.ts`). The process can then join with the next key.
 *
 * A process sends its request once under each of its keys, all with one token, and usually one of those keys gets it
 * the current key. So we rotate only when we have withheld the key twice for the same token, and never granted it. The
 * next key may be sent under the old key too, so one rotation serves all requests until the operator's change of key is
 * over.
 *
 * @returns the function to call with the token of each request that we answer
 */
export function keyRenewal(
  coordinator: RotationCoordinator,
): (token: number, withholds: boolean) => void {
  /** By token, oldest first. */
  const outcomes = new Map<number, 'withheld' | 'granted'>();
  return (token, withholds) => {
    if (!withholds) outcomes.set(token, 'granted');
    else if (!outcomes.has(token)) outcomes.set(token, 'withheld');
    else if (outcomes.get(token) === 'withheld') coordinator.renew('request');
    if (outcomes.size > MAX_TOKENS) outcomes.delete(outcomes.keys().next().value as number);
  };
}

const MAX_TOKENS = 64;

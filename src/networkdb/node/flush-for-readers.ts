import type { Network } from './network.ts';

/**
 * The flush of a driver whose next read may go to any member. A suspect may be alive and serve its old value. So this
 * skips a suspect only if the cluster had accused it before the call, and some other member is healthy. It uses only
 * the public API.
 *
 * @param canSpare - whether the caller can also do without these other suspects
 * @throws the errors of `flush()`
 */
export async function flushForReaders(
  network: Network,
  { tables, timeoutMs }: { readonly tables: readonly string[]; readonly timeoutMs: number },
  canSpare?: (
    suspects: readonly string[],
    holders: readonly string[],
  ) => boolean | Promise<boolean>,
): Promise<void> {
  const { node } = network;
  const startedAt = node.clock.now();
  const { holders, missing } = await network.flush({ tables, timeoutMs, suspects: 'skip' });
  const isNeeded = (name: string): boolean => {
    if (!node.isSuspect(name)) return !network.isJoining(name);
    return holders.length === 0 || (node.detector?.accusedSince(name) ?? Infinity) > startedAt;
  };
  const needed = missing.filter(isNeeded);
  if (needed.length === 0 || (await canSpare?.(needed, holders)) === true) return;
  const tookMs = node.clock.now() - startedAt;
  await network.flush({ tables, timeoutMs: Math.max(1, Math.round(timeoutMs - tookMs)) });
}

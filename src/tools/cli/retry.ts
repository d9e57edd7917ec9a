import type { MemberQueries } from '../../cluster/index.ts';
import { GossipError } from '../../runtime/index.ts';
import { Failure } from './failure.ts';

const RETRY_MS = 1_000;
const SEARCH_MS = 30_000;

/**
 * Repeats an attempt to reach the cluster for 30 s, so that a command that keeps running outlasts a restart.
 *
 * @throws the error of the last attempt
 */
export async function retryThroughRestart<T>(
  client: MemberQueries,
  attempt: () => Promise<T>,
): Promise<T> {
  const endsAt = client.now() + SEARCH_MS;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!isExpected(error) || client.now() >= endsAt) throw error;
    }
    await client.pause(RETRY_MS);
  }
}

/** Whether an error is about the cluster, and not a fault of this program. */
export function isExpected(error: unknown): boolean {
  return error instanceof GossipError || error instanceof Failure;
}

import type { RuntimeOptions, Seeds } from '../../../memberlist/index.ts';
import { nodeEnvironment } from '../../../runtime/node/index.ts';
import { SEEDS_VARIABLE } from '../one-call/environment.ts';

/**
 * Returns the seeds in the environment variable `NETWORKDB_SEEDS`, or null if it is not set.
 *
 * Any runtime override except a logger disables it: a simulated node must not look for real ones.
 */
export async function seedsFromEnvironment(runtime: RuntimeOptions = {}): Promise<Seeds | null> {
  const hasPorts = Object.keys(runtime).some((name) => name !== 'logger');
  if (hasPorts || nodeEnvironment(SEEDS_VARIABLE) === null) return null;
  const { env } = await import('../../../discovery/index.ts');
  return env(SEEDS_VARIABLE);
}

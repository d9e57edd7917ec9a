import type { NetworkDB } from '../../../src/index.ts';
import type { RateLimiter, RateLimitOptions } from '../../../src/add-ons/rate-limit/index.ts';
import { rateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import type { World } from '../../../src/simulator/index.ts';

export const HOUR = { name: 'api', windowMs: 3_600_000 };

export async function limiterOn(
  db: NetworkDB,
  options: RateLimitOptions = HOUR,
): Promise<RateLimiter> {
  const limiter = rateLimiter(db.network('web') ?? (await db.joinNetwork('web')), options);
  await limiter.ready;
  return limiter;
}

export async function limitersOf(
  world: World,
  options?: RateLimitOptions,
): Promise<[RateLimiter, RateLimiter, RateLimiter]> {
  const limiters: RateLimiter[] = [];
  for (const { db } of world.nodes) limiters.push(await limiterOn(db, options));
  await world.sleep(100);
  // Start early in a window.
  if (limiters[0]!.remainingMs < 600_000) await world.sleep(limiters[0]!.remainingMs);
  return limiters as [RateLimiter, RateLimiter, RateLimiter];
}

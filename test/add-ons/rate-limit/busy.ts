import type { Network } from '../../../src/index.ts';
import type { RateLimiter, RateLimitOptions } from '../../../src/add-ons/rate-limit/index.ts';
import { rateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
import type { World } from '../../../src/simulator/index.ts';

export const LIMIT = 100;
/** No test sees the end of this window. */
export const ENDLESS = { name: 'api', windowMs: 2 ** 40 };

export function networksOf(world: World): Promise<Network[]> {
  return Promise.all(
    world.nodes.map(async ({ db }) => db.network('web') ?? (await db.joinNetwork('web'))),
  );
}

let visitors = 0;

/** Gives each of `takers` 200 hits a second by ever new clients until the world ends, and returns once they are busy. */
export async function keepBusy(
  world: World,
  takers: readonly ((key: string) => unknown)[],
): Promise<{ stop(): void }> {
  let isRunning = true;
  const run = async (): Promise<void> => {
    while (isRunning) {
      for (const take of takers) take(`visitor-${(visitors += 1)}`);
      await world.sleep(5);
    }
  };
  void run();
  await world.sleep(700);
  return { stop: () => void (isRunning = false) };
}

/** Starts a limiter on each node, and keeps all of them busy. */
export async function busyLimiters(
  world: World,
  options: RateLimitOptions = ENDLESS,
  limit = LIMIT,
): Promise<{ limiters: [RateLimiter, RateLimiter, ...RateLimiter[]]; stop(): void }> {
  const limiters = (await networksOf(world)).map((network) => rateLimiter(network, options));
  await world.sleep(1_100);
  const takers = limiters.map((limiter) => (key: string) => limiter.consume(key, limit));
  return { limiters: limiters as [RateLimiter, RateLimiter], ...(await keepBusy(world, takers)) };
}

/** Returns just after the news of a busy limiter has reached another, when a hit is held for longest. */
export async function afterBatch(
  world: World,
  from: RateLimiter,
  to: RateLimiter,
  limit = LIMIT,
): Promise<void> {
  const key = `marker-${(visitors += 1)}`;
  from.consume(key, limit);
  while (to.get(key) === 0) await world.sleep(1);
}

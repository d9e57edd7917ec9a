import { createHash } from 'node:crypto';

import { ThrottlerStorageRedisService } from '@nest-lab/throttler-storage-redis';
import { Controller, Get, Module, UseGuards } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Throttle, ThrottlerGuard, ThrottlerModule } from '@nestjs/throttler';
import { rateLimiter } from 'networkdb/rate-limit';
import { NetworkThrottlerStorage } from 'networkdb/nestjs-throttler';

import type { Host } from '../host.ts';
import { HOST, LONG_TTL_MS } from '../host.ts';

/** An HTTP service with throttled routes. The header `user` names the client, who has one count for all routes. */
export async function startThrottler({ network, redis }: Host) {
  const storage = network
    ? new NetworkThrottlerStorage(network, [LONG_TTL_MS])
    : new ThrottlerStorageRedisService(redis);

  @Controller()
  @UseGuards(ThrottlerGuard)
  class Routes {
    @Get('three')
    @Throttle({ default: { blockDuration: 3_600_000 } })
    three() {}
    @Get('long-block')
    @Throttle({ default: { ttl: 1_000, limit: 1, blockDuration: 3_600_000 } })
    longBlock() {}
    @Get('short-block')
    @Throttle({ default: { ttl: 1_000, limit: 1 } })
    shortBlock() {}
    @Get('no-block')
    @Throttle({ default: { limit: 1, blockDuration: 0 } })
    noBlock() {}
    @Get('forever')
    @Throttle({ default: { ttl: Infinity, limit: 1, blockDuration: Infinity } })
    forever() {}
  }

  const throttling = ThrottlerModule.forRoot({
    storage,
    throttlers: [{ ttl: LONG_TTL_MS, limit: 3 }],
    getTracker: (request) => (request as { headers: { user: string } }).headers.user,
    generateKey: (_context, user) => user,
  });
  @Module({ imports: [throttling], controllers: [Routes] })
  class AppModule {}
  const app = await NestFactory.create(AppModule, { logger: false, forceCloseConnections: true });
  await app.listen(0, HOST);
  const url = await app.getUrl();

  return {
    async get(path: string, user: string) {
      const { status, headers } = await fetch(`${url}/${path}`, { headers: { user } });
      const [remaining, reset, retryAfter] = [
        'x-ratelimit-remaining',
        'x-ratelimit-reset',
        'retry-after',
      ].map((name) => headers.get(name));
      return { status, remaining, reset, retryAfter };
    },
    increment: (key: string, ttl: number, limit: number) =>
      storage.increment(key, ttl, limit, ttl, 'default'),
    /** Whether so many hits of a user have arrived at this replica. Redis has them at once. */
    async hasHits(user: string, count: number) {
      if (network === null) return true;
      await using counts = rateLimiter(network, { name: 'throttler', windowMs: LONG_TTL_MS });
      return (
        counts.get(createHash('sha256').update(`default:${user}`).digest('base64url')) >= count
      );
    },
    close: () => app.close(),
  };
}

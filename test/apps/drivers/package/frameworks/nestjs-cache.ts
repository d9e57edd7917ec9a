import type { Cache } from '@nestjs/cache-manager';
import { CACHE_MANAGER, CacheInterceptor, CacheModule } from '@nestjs/cache-manager';
import { Controller, Get, Module, UseInterceptors } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { NetworkStore } from 'networkdb/keyv';

import type { Host } from '../host.ts';
import { HOST } from '../host.ts';

/** An HTTP service whose one page is cached in the Keyv store. The page names the replica that rendered it. */
export async function startCacheManager({ role, network }: Host) {
  @Controller()
  @UseInterceptors(CacheInterceptor)
  class Pages {
    @Get('page')
    page() {
      return `rendered by ${role}`;
    }
  }

  const stores = network ? { stores: [new NetworkStore(network)] } : {};
  @Module({
    imports: [CacheModule.register({ ...stores, namespace: 'shop', ttl: 3_600_000 })],
    controllers: [Pages],
  })
  class AppModule {}
  const app = await NestFactory.create(AppModule, { logger: false, forceCloseConnections: true });
  await app.listen(0, HOST);
  const url = await app.getUrl();
  const cache = app.get<Cache>(CACHE_MANAGER);

  return {
    page: async () => (await fetch(`${url}/page`)).text(),
    get: (key: string) => cache.get(key),
    set: (key: string, value: unknown, ...ttl: [number?]) => cache.set(key, value, ...ttl),
    wrap: (key: string) => cache.wrap(key, () => ({ loadedBy: role })),
    async keys() {
      const keys: unknown[] = [];
      // Keyv 5 declares a parameter, and Keyv 6 none.
      const store = cache.stores[0] as unknown as { iterator(): AsyncIterable<unknown[]> };
      for await (const [key] of store.iterator()) keys.push(key);
      return keys;
    },
    delete: (key: string) => cache.del(key),
    clear: () => cache.clear(),
    close: () => app.close(),
  };
}

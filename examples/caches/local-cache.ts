import { LRUCache } from 'lru-cache';
import type { Network, NetworkDB } from 'networkdb';
import { utf8 } from 'networkdb';

/** A cache in each replica's own memory. Only the keys that change travel. */
export interface LocalCache<Value> {
  /** Returns the cached value, or loads it once for all callers. */
  get(key: string): Promise<Value>;
  /** Drops a key on every replica. Call it after the database has changed. */
  invalidate(key: string): Promise<void>;
}

/** Opens a cache that works until the node closes. */
export function localCache<Value>(
  db: NetworkDB,
  network: Network,
  name: string,
  load: (key: string) => Promise<Value>,
): LocalCache<Value> {
  // It holds promises, so a key that is dropped during its load does not get the old value afterwards.
  // `ttl` bounds staleness while this replica is cut off, and after a change that nobody has published.
  const cache = new LRUCache<string, Promise<Value>>({ max: 10_000, ttl: 300_000 });
  const channel = network.channel(name, utf8());

  // This replica may have missed an invalidation.
  db.on('messagesLost', ({ to }) => {
    if (to === db.name) cache.clear();
  });

  const dropped = channel.watch();
  void (async () => {
    for await (const { message: key } of dropped) cache.delete(key);
  })();

  return {
    get(key) {
      const cached = cache.get(key);
      if (cached !== undefined) return cached;
      const loading = load(key);
      cache.set(key, loading);
      loading.catch(() => cache.peek(key) === loading && cache.delete(key));
      return loading;
    },
    async invalidate(key) {
      cache.delete(key);
      await channel.publish(key);
    },
  };
}

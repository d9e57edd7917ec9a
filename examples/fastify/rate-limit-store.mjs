import { createHash } from 'node:crypto';

import { rateLimiter } from 'networkdb/rate-limit';

const MAX_NAME_BYTES = 200;
/** For each network, how many limits have asked for each name. */
const usesByNetwork = new WeakMap();

/** A function as `max` may return text, or nothing for no limit. The plugin passes that on as it is. */
const limitOf = (max) => (Number(max) >= 0 ? Number(max) : Infinity);

/**
 * Returns a class for the option `store` of @fastify/rate-limit. As with the built-in store, each registration and each
 * limit has counts of its own.
 *
 * @param nameSpace - names this registration. The plugin does not pass its own option `nameSpace` to a custom store.
 */
export function rateLimitStore(network, { nameSpace = 'fastify' } = {}) {
  const uses = usesByNetwork.get(network) ?? new Map();
  usesByNetwork.set(network, uses);

  /** Limits with the same name are numbered in the order of their creation, which is the same on every replica. */
  const uniqueName = (name, windowMs) => {
    const id = `${windowMs} ${name}`;
    uses.set(id, (uses.get(id) ?? 0) + 1);
    const unique = `${name} #${uses.get(id)}`;
    if (Buffer.byteLength(unique) <= MAX_NAME_BYTES) return unique;
    return createHash('sha256').update(unique).digest('hex');
  };

  return class Store {
    constructor({ timeWindow, routeInfo }) {
      // The global limit has no `routeInfo`, and one from app.rateLimit() or app.createRateLimit() has an empty one.
      let scope = routeInfo ? 'no route' : 'all routes';
      if (routeInfo?.url) scope = `${routeInfo.method} ${routeInfo.url}`;
      const name = uniqueName(`${nameSpace} ${scope}`, timeWindow);
      this.limiter = rateLimiter(network, { name, windowMs: timeWindow, sliding: true });
    }

    incr(key, done, _timeWindow, max) {
      const { hits, retryAfterMs } = this.limiter.consume(key, limitOf(max));
      done(null, { current: hits, ttl: retryAfterMs || this.limiter.remainingMs });
    }

    /** Called for `{ increment: false }`. */
    read(key, done, _timeWindow, max) {
      const current = this.limiter.get(key);
      if (current === 0) return done(null, { current, ttl: 0 });
      // A cost of 0 counts nothing, and tells when there is room for one more hit.
      const waitMs = this.limiter.consume(key, Math.max(0, limitOf(max) - 1), 0).retryAfterMs;
      done(null, { current, ttl: waitMs || this.limiter.remainingMs });
    }

    /** Called for `{ refund: true }`. */
    decr(key, done, timeWindow, max) {
      this.limiter.refund(key);
      this.read(key, done, timeWindow, max);
    }

    /** Called for each limit other than the global one. */
    child(options) {
      return new Store(options);
    }
  };
}

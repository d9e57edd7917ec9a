import { createHash } from 'node:crypto';

import { rateLimiter } from 'networkdb/rate-limit';

const MAX_NAME_BYTES = 200;
const MAX_REFUSED_KEYS = 100_000;
/** For each network, how many limits without a `nameSpace` have asked for each name. */
const usesByNetwork = new WeakMap();

/** A function as `max` may return text, or nothing for no limit. The plugin passes that on as it is. */
const limitOf = (max) => (Number(max) >= 0 ? Number(max) : Infinity);

/**
 * Returns a class for the option `store` of @fastify/rate-limit. As with the built-in store, each registration and each
 * limit has counts of its own.
 *
 * @param nameSpace - names this registration. The plugin does not pass its own option `nameSpace` to a custom store.
 */
export function rateLimitStore(network, { nameSpace } = {}) {
  if (!usesByNetwork.has(network)) usesByNetwork.set(network, new Map());
  const uses = nameSpace === undefined ? usesByNetwork.get(network) : new Map();

  /** Limits with the same name are numbered in the order of their creation, which is the same on every replica. */
  const uniqueName = (name, windowMs) => {
    const id = `${windowMs} ${name}`;
    uses.set(id, (uses.get(id) ?? 0) + 1);
    const unique = `${name} #${uses.get(id)}`;
    if (Buffer.byteLength(unique) <= MAX_NAME_BYTES) return unique;
    return createHash('sha256').update(unique).digest('hex');
  };

  return class Store {
    /** By key, the refused hits that have not been refunded, and when the client may return. The oldest come first. */
    #refusals = new Map();

    constructor({ timeWindow, routeInfo }) {
      // The global limit has no `routeInfo`, and one from app.rateLimit() or app.createRateLimit() has an empty one.
      let scope = routeInfo ? 'no route' : 'all routes';
      if (routeInfo?.url) scope = `${routeInfo.method} ${routeInfo.url}`;
      const name = uniqueName(`${nameSpace ?? 'fastify'} ${scope}`, timeWindow);
      this.limiter = rateLimiter(network, { name, windowMs: timeWindow, sliding: true });
    }

    incr(key, done, _timeWindow, max) {
      const { isAllowed, hits, retryAfterMs } = this.limiter.consume(key, limitOf(max));
      if (!isAllowed) this.#noteRefusal(key, retryAfterMs);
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

    /** Called for `{ refund: true }`. A refused hit was not counted, so its refund must not free a place. */
    decr(key, done, timeWindow, max) {
      const refusals = this.#refusals.get(key);
      if (refusals?.count > 0 && performance.now() < refusals.until) refusals.count -= 1;
      else this.limiter.refund(key);
      this.read(key, done, timeWindow, max);
    }

    /** Called for each limit other than the global one. */
    child(options) {
      return new Store(options);
    }

    #noteRefusal(key, retryAfterMs) {
      const [now, earlier] = [performance.now(), this.#refusals.get(key)];
      const count = now < earlier?.until ? earlier.count + 1 : 1;
      this.#refusals.delete(key);
      for (const [oldest, { until }] of this.#refusals) {
        if (now < until && this.#refusals.size < MAX_REFUSED_KEYS) break;
        this.#refusals.delete(oldest);
      }
      this.#refusals.set(key, { count, until: now + retryAfterMs });
    }
  };
}

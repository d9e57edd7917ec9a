import { rateLimiter } from 'networkdb/rate-limit';

/** Returns a class for the option `store` of @fastify/rate-limit. */
export function rateLimitStore(network) {
  return class Store {
    constructor({ timeWindow, routeInfo }) {
      const name = routeInfo?.url ? `${routeInfo.method} ${routeInfo.url}` : 'all routes';
      this.limiter = rateLimiter(network, { name, windowMs: timeWindow, sliding: true });
    }

    incr(key, done, _timeWindow, max) {
      const { hits, retryAfterMs } = this.limiter.consume(key, max);
      done(null, { current: hits, ttl: retryAfterMs || this.limiter.remainingMs });
    }

    /** Called for each route with a limit of its own. */
    child(options) {
      return new Store(options);
    }
  };
}

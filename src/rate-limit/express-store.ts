import type { Network } from '../networkdb/index.ts';
import { checkFields, refusePromise, StateError } from '../runtime/index.ts';
import { nodeDate } from '../runtime/node/index.ts';
import type { RateLimitOptions } from './limiter.ts';
import { RateLimiter } from './limiter.ts';
import { Refusals } from './refusals.ts';

/** Options of {@link expressStore}. The window comes from express-rate-limit. */
export interface ExpressStoreOptions extends Omit<RateLimitOptions, 'windowMs'> {
  /**
   * Returns a key's limit. A sliding store needs it if the `limit` of `rateLimit()` is a function, whose result
   * express-rate-limit does not tell its store. Both must give the same number.
   *
   * @defaultValue the `limit` of `rateLimit()`
   */
  readonly limit?: ((key: string) => number) | undefined;
}

/** A key's count, as express-rate-limit reads it. */
export interface StoreCount {
  /** The hits in this window. */
  totalHits: number;
  /** When the window ends. With `sliding`, for a key at its limit: when it may try again. */
  resetTime: Date;
}

/** What express-rate-limit calls a store. */
export interface ExpressStore {
  /** False, because members share the keys. */
  readonly localKeys: false;
  /** The limiter's name, by which express-rate-limit tells stores apart. */
  readonly prefix: string;
  /** Starts the limiter. */
  init(options: {
    readonly windowMs: number;
    readonly limit?: unknown;
    readonly skipFailedRequests?: boolean;
    readonly skipSuccessfulRequests?: boolean;
  }): void;
  /** Returns a key's count. */
  get(key: string): StoreCount;
  /** Counts a hit. With `sliding`, one above the limit is in the result, but is not kept. */
  increment(key: string): StoreCount;
  /** Takes back a hit. */
  decrement(key: string): void;
  /** Sets a key's count to 0. */
  resetKey(key: string): void;
  /** Closes the limiter. */
  shutdown(): Promise<void>;
}

/** Creates a store for express-rate-limit: `rateLimit({ store: expressStore(network, { name: 'api' }) })`. */
export function expressStore(network: Network, options: ExpressStoreOptions): ExpressStore {
  checkFields('expressStore', options, ['name', 'maxKeys', 'sliding', 'limit']);
  const { limit: ownLimit, ...settings } = options;
  // express-rate-limit only logs what `init` throws, and would then fail every request.
  if (typeof settings.name !== 'string' || settings.name === '') {
    const text = "expressStore: name is required, as in { name: 'api' }";
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'name' });
  }
  if (ownLimit !== undefined && (typeof ownLimit !== 'function' || settings.sliding !== true)) {
    const text = 'expressStore: limit must be a function of the key, and needs sliding: true';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'limit' });
  }
  let limitOf = ownLimit;
  let refusals: Refusals | null = null;
  let started: RateLimiter | null = null;
  /** express-rate-limit only logs what `init` throws, so every later call throws it again. */
  let failure: Error | null = null;
  const limiter = (): RateLimiter => {
    if (started !== null) return started;
    throw (
      failure ??
      new StateError('ERR_ARGUMENT_INVALID', 'pass this store to rateLimit() before using it')
    );
  };
  const countOf = (totalHits: number, resetMs = limiter().remainingMs): StoreCount => {
    const now = network.node.clock.wallTime?.() ?? 0;
    return { totalHits, resetTime: nodeDate(now + resetMs) as Date };
  };
  const consume = (key: string, limit: number): StoreCount => {
    const { isAllowed, hits, retryAfterMs } = limiter().consume(key, limit);
    if (isAllowed) return countOf(hits, Math.max(retryAfterMs, limiter().remainingMs));
    refusals?.add(key);
    return countOf(hits, retryAfterMs);
  };
  return {
    localKeys: false,
    prefix: options.name,
    init({ windowMs, limit, skipFailedRequests, skipSuccessfulRequests }) {
      if (started !== null) {
        throw new StateError('ERR_ARGUMENT_INVALID', 'each rateLimit() needs a store of its own');
      }
      try {
        started = new RateLimiter(network, { ...settings, windowMs: Math.ceil(windowMs) });
      } catch (error) {
        throw (failure = error as Error);
      }
      if (settings.sliding !== true) return;
      if (skipFailedRequests === true || skipSuccessfulRequests === true)
        refusals = new Refusals(network.node.clock);
      if (typeof limit === 'number') limitOf ??= () => limit;
      if (limitOf !== undefined || limit === undefined) return;
      const text = `rate limit ${settings.name}: the limit is a function, so refused hits count and can keep a client out; give expressStore() the option limit too`;
      network.node.warnOfUsage(text, { name: settings.name });
    },
    get: (key) => countOf(limiter().get(key)),
    increment: (key) =>
      limitOf === undefined
        ? countOf(limiter().hit(key))
        : consume(key, refusePromise('limit', limitOf(key))),
    decrement(key) {
      if (refusals?.take(key) !== true) limiter().refund(key);
    },
    resetKey: (key) => limiter().reset(key),
    shutdown: async () => started?.close(),
  };
}

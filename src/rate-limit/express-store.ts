import type { Network } from '../networkdb/index.ts';
import { checkFields, StateError } from '../runtime/index.ts';
import { nodeDate } from '../runtime/node/index.ts';
import type { RateLimitOptions } from './limiter.ts';
import { RateLimiter } from './limiter.ts';

/** Options of {@link expressStore}. The window comes from express-rate-limit. */
export type ExpressStoreOptions = Omit<RateLimitOptions, 'windowMs'>;

/** A key's count, as express-rate-limit reads it. */
export interface StoreCount {
  /** The hits in this window. */
  totalHits: number;
  /** When the window ends. */
  resetTime: Date;
}

/** What express-rate-limit calls a store. */
export interface ExpressStore {
  /** False, because members share the keys. */
  readonly localKeys: false;
  /** The limiter's name, by which express-rate-limit tells stores apart. */
  readonly prefix: string;
  /** Starts the limiter. */
  init(options: { readonly windowMs: number }): void;
  /** Returns a key's count. */
  get(key: string): StoreCount;
  /** Counts a hit. */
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
  checkFields('expressStore', options, ['name', 'maxKeys', 'sliding']);
  const settings = { ...options };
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
  const countOf = (totalHits: number): StoreCount => {
    const now = network.node.clock.wallTime?.() ?? 0;
    return { totalHits, resetTime: nodeDate(now + limiter().remainingMs) as Date };
  };
  return {
    localKeys: false,
    prefix: options.name,
    init({ windowMs }) {
      if (started !== null) {
        throw new StateError('ERR_ARGUMENT_INVALID', 'each rateLimit() needs a store of its own');
      }
      try {
        started = new RateLimiter(network, { ...settings, windowMs: Math.ceil(windowMs) });
      } catch (error) {
        throw (failure = error as Error);
      }
    },
    get: (key) => countOf(limiter().get(key)),
    increment: (key) => countOf(limiter().hit(key)),
    decrement: (key) => void limiter().refund(key),
    resetKey: (key) => limiter().reset(key),
    shutdown: async () => started?.close(),
  };
}

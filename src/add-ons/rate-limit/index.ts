/**
 * Counts hits per key and window, across all members.
 *
 * @module
 */

export type { ExpressStore, ExpressStoreOptions, StoreCount } from './express-store.ts';
export { expressStore } from './express-store.ts';
export type { RateLimitDecision, RateLimitOptions } from './limiter.ts';
export { RateLimiter, rateLimiter } from './limiter.ts';

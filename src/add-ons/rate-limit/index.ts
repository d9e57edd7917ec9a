/*
 * `networkdb/rate-limit`: counts hits per key and window, across all members.
 */

export type { ExpressStore, ExpressStoreOptions, StoreCount } from './express-store.ts';
export { expressStore } from './express-store.ts';
export type { RateLimitDecision, RateLimitOptions } from './limiter.ts';
export { RateLimiter, rateLimiter } from './limiter.ts';

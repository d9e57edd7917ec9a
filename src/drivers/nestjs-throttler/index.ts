/*
 * `networkdb/nestjs-throttler`: a storage for @nestjs/throttler.
 */

export { NetworkThrottlerStorage } from './storage.ts';

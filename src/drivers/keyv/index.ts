/*
 * `networkdb/keyv`: a store for Keyv 5 and 6, and so for cache-manager and NestJS.
 */

export { NetworkStore } from './store.ts';

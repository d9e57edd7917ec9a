/**
 * A store for Keyv 5 and 6, and so for cache-manager and NestJS.
 *
 * @module
 */

export { NetworkStore } from './store.ts';

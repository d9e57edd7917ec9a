/**
 * Keeps the sessions of express-session or `@fastify/session` on every replica.
 *
 * @module
 */

export type { SessionStoreOptions } from './store.ts';
export { SessionStore, sessionStore } from './store.ts';

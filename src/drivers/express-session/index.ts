/*
 * `networkdb/express-session`: keeps the sessions of express-session or @fastify/session on every replica.
 */

export type { SessionStoreOptions } from './store.ts';
export { SessionStore, sessionStore } from './store.ts';

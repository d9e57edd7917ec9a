/*
 * What the stores that elect a leader have in common: `networkdb/etcd` and `networkdb/kubernetes`.
 */

export { checkDuration, checkName, DEFAULT_TTL_MS, MIN_TTL_MS } from './arguments.ts';
export { isAborted, Tasks } from './tasks.ts';
export type { Term } from './term.ts';

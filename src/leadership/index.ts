/*
 * What the stores that elect a leader have in common: `networkdb/etcd` and `networkdb/kubernetes`.
 */

export { checkDuration, checkName, DEFAULT_TTL_MS, MIN_TTL_MS } from './arguments.ts';
export type { LockRequest } from './lock.ts';
export { runLocked } from './lock.ts';
export { isAborted, Tasks } from './tasks.ts';
export { TermControl } from './term-control.ts';
export type { Term } from './term.ts';

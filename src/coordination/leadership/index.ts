/*
 * What the stores that elect a leader have in common: `networkdb/etcd` and `networkdb/kubernetes`.
 */

export { checkDuration, checkName, DEFAULT_TTL_MS, MIN_TTL_MS } from './arguments.ts';
export type { HeldTerm } from './held-term.ts';
export { publicTerms, RecordLost } from './held-term.ts';
export type { LockWarnings } from './lock.ts';
export { lockWarnings } from './lock.ts';
export { LockQueue } from './lock-queue.ts';
export type { LockWait } from './lock-wait.ts';
export { isAborted, Tasks } from './tasks.ts';
export { TermControl } from './term-control.ts';
export type { Term } from './term.ts';

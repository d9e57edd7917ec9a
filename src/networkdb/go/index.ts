/*
 * The bridge to Go's NetworkDB, and the only door to its rules. Replication tells `GoBridge` of writes, syncs and
 * conflicts, and asks the functions below how to read or write a single message. Without a Go member, none of them
 * changes what a node does.
 */

export { GoBridge } from './bridge.ts';
export * from './rules.ts';

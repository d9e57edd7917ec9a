/**
 * Leader election, locks, seeds and a list of nodes, on an existing etcd.
 *
 * @module
 */

export type { RecordedAgent } from './agents.ts';
export type { CompactOptions, EndOptions, LeadOptions, LockOptions } from './etcd.ts';
export { Etcd, etcd } from './etcd.ts';
export type { HeartbeatOptions } from './heartbeat.ts';
export { parseDiscoveryOptions } from './heartbeat.ts';
export type { Term } from '../leadership/index.ts';
export type { Consistency, NodeInfo } from './nodes.ts';
export { NodeList, nodes } from './nodes.ts';
export type { EtcdOptions } from './options.ts';
// The declarations of a program that exports `etcd` as a value need this name.
export type { LooseOptions } from '../../runtime/index.ts';

/*
 * `networkdb/registry`: service discovery. Backends register, and their clients pick one from a local list.
 */

export type { RegisterOptions } from './health-check.ts';
export type { PickOptions } from './registry.ts';
export { Registry, registry } from './registry.ts';

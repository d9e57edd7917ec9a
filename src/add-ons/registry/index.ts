/*
 * `networkdb/registry`: service discovery. Backends register, and their clients call them by the service's name.
 */

export type { RunOptions } from './calls/run.ts';
export type { RegisterOptions } from './health-check.ts';
export type { FetchOptions } from './http/request.ts';
export type { PickOptions, RegistryOptions } from './registry.ts';
export { Registry, registry } from './registry.ts';

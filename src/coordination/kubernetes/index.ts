/**
 * Leader election and locks, on a Lease of the Kubernetes cluster that the service runs in.
 *
 * @module
 */

export type { Term } from '../leadership/index.ts';
export type { KubernetesOptions, LeadOptions, LockOptions } from './kubernetes.ts';
export { Kubernetes, kubernetes } from './kubernetes.ts';
export type { LeaseApi } from './leases.ts';
// The declarations of a program that exports `kubernetes` as a value need this name.
export type { LooseOptions } from '../../runtime/index.ts';

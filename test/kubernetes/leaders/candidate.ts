import { once } from 'node:events';

import { etcd } from '../../../src/coordination/etcd/index.ts';
import { kubernetes } from '../../../src/coordination/kubernetes/index.ts';
import { leaseApi } from './client.ts';

/* A process that stands for an office, and tells of its terms. On SIGTERM it resigns, and must then end by itself. */

export interface Setup {
  readonly name: string;
  readonly office: string;
  readonly ttlMs: number;
  readonly store:
    | { readonly etcd: string }
    | { readonly kubeconfig: string; readonly shared: string };
}

export interface Told {
  readonly kind: 'standing' | 'began' | 'ended';
  readonly revision: bigint;
  /** On the machine's monotonic clock, which all processes share. */
  readonly atNs: bigint;
}

const { name, office, ttlMs, store: where } = JSON.parse(process.argv[2]!) as Setup;
const store =
  'etcd' in where
    ? etcd(where.etcd)
    : kubernetes(await leaseApi(where.shared, where.kubeconfig), { namespace: 'default' });
const tell = (kind: Told['kind'], revision: bigint) =>
  process.send!({ kind, revision, atNs: process.hrtime.bigint() });

const stop = new AbortController();
process.once('SIGTERM', () => stop.abort());
tell('standing', 0n);
for await (const term of store.lead(office, { as: name, ttlMs, signal: stop.signal })) {
  tell('began', term.revision);
  await once(term.signal, 'abort');
  tell('ended', term.revision);
}
await store[Symbol.asyncDispose]();

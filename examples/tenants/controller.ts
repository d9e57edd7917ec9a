import type { Network, NetworkDB } from 'networkdb';
import { json } from 'networkdb';

/* Each tenant has a network. A host is on it for as long as it has work for that tenant. */

export type Policy = 'allow' | 'deny';

function tablesOf(network: Network) {
  return {
    // An endpoint vanishes with its host. A policy stays, even while no host is on the network.
    endpoints: network.table('endpoints', json<string>()),
    policies: network.table('policies', json<Policy>(), { lifetime: 'network' }),
  };
}

export type Tenant = ReturnType<typeof tablesOf> & { readonly network: Network };

export type Controller = ReturnType<typeof openController>;

export function openController(db: NetworkDB) {
  const served = new Set<string>();

  /** Starts to serve a tenant, which may be new. Rejects if the tenant is released before this host has its policies. */
  async function serve(name: string): Promise<Tenant> {
    served.add(name);
    // This resolves with the tenant's policies, wherever they are kept. So a missing policy was never set.
    const network = await db.joinNetwork(`tenant-${name}`);
    const tables = tablesOf(network);
    if (!tables.policies.has('ingress')) tables.policies.set('ingress', 'allow');
    return { ...tables, network };
  }

  /** Stops serving a tenant. Its policies stay on two hosts. */
  function release(name: string): void {
    served.delete(name);
    db.network(`tenant-${name}`)?.leave();
  }

  /** Does some work on a tenant's tables, also if this host does not serve it. */
  async function visit<T>(name: string, work: (tenant: Tenant) => Promise<T>): Promise<T> {
    try {
      const network = await db.joinNetwork(`tenant-${name}`);
      return await work({ ...tablesOf(network), network });
    } finally {
      if (!served.has(name)) release(name);
    }
  }

  /** Removes a tenant for good. Release it on all other hosts first. */
  async function remove(name: string): Promise<void> {
    const { network, policies } = await serve(name);
    // Without the deletes, the leave would warn that it drops the last copy. As a batch, they leave no half of a tenant
    // behind if this host is killed.
    network.batch(() => {
      for (const key of policies.keys()) policies.delete(key);
    });
    await network.flush();
    served.delete(name);
    network.leave({ forget: true });
  }

  return { serve, release, visit, remove };
}

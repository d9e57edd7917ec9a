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

/** Call this once on each host. */
export function openController(db: NetworkDB) {
  const tenants = new Map<string, Promise<Tenant>>();

  async function join(name: string): Promise<Tenant> {
    // This waits while a host that may have the tenant's policies is silent. So a missing policy was never set.
    const network = await db.joinNetwork(`tenant-${name}`);
    const tables = tablesOf(network);
    if (!tables.policies.has('ingress')) tables.policies.set('ingress', 'allow');
    return { ...tables, network };
  }

  /** Starts to serve a tenant, which may be new. Rejects if the tenant is released before this host has its policies. */
  function serve(name: string): Promise<Tenant> {
    const tenant = tenants.get(name) ?? join(name);
    tenants.set(name, tenant);
    return tenant;
  }

  /** Stops serving a tenant. This host keeps the policies until another has them. */
  function release(name: string): void {
    tenants.delete(name);
    db.network(`tenant-${name}`)?.leave();
  }

  /** Removes a tenant for good. Release it on all other hosts first. */
  async function remove(name: string): Promise<void> {
    // Joining collects the policies from the hosts that keep them.
    const { network, policies } = await serve(name);
    for (const key of policies.keys()) policies.delete(key);
    tenants.delete(name);
    network.leave({ forget: true });
  }

  return { serve, release, remove };
}

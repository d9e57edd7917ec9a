import type { Network } from 'networkdb';
import { json } from 'networkdb';

/* The state of an edge fleet. Hosts report their machines, admins write routes, and each edge answers from its own copy. */

export interface Machine {
  readonly id: string;
  readonly app: string;
  readonly region: string;
  readonly state: 'running' | 'stopped';
}

export interface Route {
  readonly app: string;
}

/** Call this once in each process. */
export function openFleet(network: Network) {
  // A machine's record vanishes with the process that reports it. A route stays until it is deleted.
  const machines = network.table('machines', json<Machine>());
  const routes = network.table('routes', json<Route>(), { lifetime: 'network' });
  const running = machines.index(({ app, region, state }) =>
    state === 'running' ? `${app}/${region}` : undefined,
  );
  const byId = machines.index(({ id }) => id);
  // An index lists entries in key order, so the record of the newest process comes last.
  const self = `${Date.now()}/${network.node.name}`;

  return {
    routes,

    /** Each process has keys of its own, so the old one of a deploy takes none of the new one's records with it. */
    report(machine: Machine): void {
      machines.set(`${machine.id}/${self}`, machine);
    },

    /** The ids of the machines that serve a domain in a region. If two processes report one, the newer decides. */
    machinesFor(domain: string, region: string): string[] {
      const route = routes.get(domain);
      if (route === undefined) return [];
      return running
        .get(`${route.app}/${region}`)
        .filter(({ key, value }) => byId.get(value.id).at(-1)?.key === key)
        .map(({ value }) => value.id);
    },

    /** Yields the id of each machine that no process reports any more. */
    async *lostMachines(): AsyncGenerator<string, void> {
      for await (const change of machines.watch({ existing: false })) {
        if (change.kind !== 'delete') continue;
        const { id } = change.previous;
        if (!byId.has(id)) yield id;
      }
    },
  };
}

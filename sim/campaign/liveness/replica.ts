import type { Registry } from '../../../src/add-ons/registry/index.ts';
import type { Network, Service, Table } from '../../../src/networkdb/index.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import type { SimNode } from '../../../src/simulator/index.ts';
import { SHARDS } from '../history/events.ts';
import type { Instance } from '../run/fleet.ts';

/** The part of the application that every process of a liveness run has, sick or healthy. */
export class Replica {
  readonly node: SimNode;
  readonly network: Network;
  readonly table: Table<string>;
  readonly service: Service<string, string>;
  /** Lists the names of the replicas. Null if the run has no registry. */
  readonly instances: Registry<string> | null;
  /** The same for a reader that fails open. */
  readonly openInstances: Registry<string> | null;
  /** The shards that `watchOwned()` has given to it. */
  readonly shards = new Set<string>();
  /** How often it has called `service.callAny()`. */
  anyCallCount = 0;

  constructor({ node, service }: Instance, network: Network, o: ReplicaOptions) {
    const { everyMs, majorityOf, onRun } = o;
    this.node = node;
    this.network = network;
    this.table = network.table('work', utf8(), { lifetime: 'network' });
    this.service = network.service('work', utf8());
    this.service.serve((request) => request);
    const registry = service.caller.has('registry') ? service.caller.registry : undefined;
    this.instances = registry?.(network, 'work', utf8()) ?? null;
    this.openInstances = registry?.(network, 'work', utf8(), { failOpen: true }) ?? null;
    this.instances?.register(node.name);
    const cron = service.caller.cronCoordinator(network, { majorityOf });
    node.every(everyMs, () => cron.run('work', onRun, { everyMs }));
    this.#followShards(majorityOf).catch(() => this.shards.clear());
  }

  async #followShards(majorityOf: number | undefined): Promise<void> {
    for await (const { gained, lost } of this.network.watchOwned(SHARDS, { majorityOf })) {
      for (const shard of lost) this.shards.delete(shard);
      for (const shard of gained) this.shards.add(shard);
    }
  }
}

export interface ReplicaOptions {
  /** The period of the scheduled task, and its job. */
  readonly everyMs: number;
  readonly onRun: () => void;
  readonly majorityOf: number | undefined;
}

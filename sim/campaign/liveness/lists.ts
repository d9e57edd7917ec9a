import type { SimNode } from '../../../src/simulator/index.ts';
import type { LivenessCluster } from './cluster.ts';
import type { Referee } from './referee.ts';

/** Watches the core's lists of `networkdb/registry`. They must have the healthy instances, and lose the dead ones. */
export class Lists {
  readonly #cluster: LivenessCluster;
  readonly #referee: Referee;
  /** By reader and backend: since when the list has been wrong. */
  readonly #wrongSince = new Map<string, number>();

  constructor(cluster: LivenessCluster, referee: Referee) {
    this.#cluster = cluster;
    this.#referee = referee;
  }

  inspect(): void {
    for (const { node, instances, openInstances } of this.#cluster.healthy) {
      if (instances !== null) this.#compare(node, node.name, instances.list(), 1);
      // Such a reader takes a second step: once the strict list has lost an instance, it waits for a ping to time out.
      if (openInstances !== null)
        this.#compare(node, `${node.name}, failing open,`, openInstances.list(), 2);
    }
  }

  #compare(node: SimNode, reader: string, listed: readonly string[], stepsToUnlist: number): void {
    const { dead, fleet, healthy } = this.#cluster;
    fleet.count('liveness: lists');
    for (const backend of healthy) {
      const { name } = backend.node;
      const isMissing = backend.instances !== null && !listed.includes(name);
      this.#note(`${reader} to list ${name}`, isMissing);
    }
    // A reader that hears nobody keeps its list.
    for (const name of healthy.length > 1 ? dead.keys() : []) {
      const isDropped = node.db.members().every((member) => member.name !== name);
      this.#note(`${reader} to unlist ${name}`, isDropped && listed.includes(name), stepsToUnlist);
    }
  }

  #note(what: string, isWrong: boolean, steps = 1): void {
    if (!isWrong) return void this.#wrongSince.delete(what);
    const since = this.#wrongSince.getOrInsert(what, this.#cluster.fleet.world.now);
    this.#referee.waited({ duty: 'lists', what, needsEverybody: false, steps }, since);
  }
}

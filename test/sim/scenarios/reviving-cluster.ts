import { NetworkDB } from '../../../src/networkdb/index.ts';
import type { NetworkDBOptions } from '../../../src/networkdb/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import type { TableNode } from '../../../sim/tables/cluster.ts';
import { TableCluster } from '../../../sim/tables/cluster.ts';

/**
 * A cluster whose nodes can crash and restart under the same names, with checks for membership and table convergence.
 */

/** Options of a cluster. */
export interface RevivingOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly config: NetworkDBOptions;
}

/** Nodes with tables that can be killed and restarted. */
export class RevivingCluster extends TableCluster {
  readonly #config: NetworkDBOptions;
  readonly #seedOfLives: number;
  #lives = 0;

  private constructor({ seed, config }: RevivingOptions) {
    super({ seed });
    this.#config = config;
    this.#seedOfLives = seed * 7_919 + 1;
  }

  /** Starts a converged cluster with all nodes on one network. */
  static async start(options: RevivingOptions): Promise<RevivingCluster> {
    const cluster = new RevivingCluster(options);
    for (let i = 0; i < options.nodes; i += 1) await cluster.spawn(options.config);
    await cluster.joinAll();
    await cluster.joinNetwork(cluster.nodes);
    return cluster;
  }

  /**
   * Restarts a node under its name. It joins the network, but has no peers yet.
   *
   * @param host - its new address; defaults to the old one
   */
  async revive(place: number, host?: string): Promise<TableNode> {
    const former = this.nodes[place];
    if (former === undefined) throw new Error(`there is no node ${place}`);
    former.runtime.crash();
    this.#lives += 1;
    const at = host ?? former.host;
    const seed = this.#seedOfLives * 1_000_003 + this.#lives;
    const runtime = createMemoryRuntime({ network: this.network, host: at, seed });
    const options = { nodeName: former.name, bindAddress: at, ...this.#config, runtime };
    const db = await this.settle(NetworkDB.create(options));
    const node: TableNode = {
      name: former.name,
      host: at,
      db,
      runtime,
      network: null,
      table: null,
    };
    this.nodes[place] = node;
    await this.enter(node);
    return node;
  }

  /** The fraction of node pairs in which one lists the other at its current address. */
  seenShare(): number {
    const hostOf = new Map(this.nodes.map(({ name, host }) => [name, host]));
    let seen = 0;
    for (const { db } of this.nodes) {
      for (const { name, host } of db.members()) if (hostOf.get(name) === host) seen += 1;
    }
    return seen / this.nodes.length ** 2;
  }

  /**
   * Whether every node's table holds exactly this.
   *
   * @param expected - value by key
   */
  allRead(expected: ReadonlyMap<string, string>): boolean {
    return this.nodes.every(({ table }) => {
      let count = 0;
      for (const { key, value } of table?.entries() ?? []) {
        if (expected.get(key) !== textOf(value)) return false;
        count += 1;
      }
      return count === expected.size;
    });
  }
}

/** Bytes of a value. */
export function bytesOf(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

function textOf(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}

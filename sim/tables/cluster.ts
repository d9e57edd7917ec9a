import type { Network, NetworkDBOptions, Table } from '../../src/networkdb/index.ts';
import { NetworkDB } from '../../src/networkdb/index.ts';
import type { MemoryRuntime } from '../../src/simulator/index.ts';
import type { OnProgress } from '../framework/progress.ts';
import { stage, ignoreProgress } from '../framework/progress.ts';
import type { HostsOptions } from './hosts.ts';
import { Hosts, joinAll } from './hosts.ts';

/** Complete NetworkDB nodes on one network, in virtual time. */

/** These names are as long as Docker's. */
export const NETWORK = 'k3x9q0v7m2p8r4t6w1z5y8b0c';
export const TABLE = 'endpoint_table';

/** One simulated process with a NetworkDB in it. */
export interface TableNode {
  readonly name: string;
  readonly host: string;
  readonly db: NetworkDB;
  readonly runtime: MemoryRuntime;
  /** While it is on the network. */
  network: Network | null;
  /** Set once it has joined the network. */
  table: Table<Uint8Array> | null;
}

/** Options of a cluster. */
export interface TableClusterOptions extends HostsOptions {
  readonly nodes: number;
  readonly config?: NetworkDBOptions;
}

/** A cluster of NetworkDB nodes. */
export class TableCluster extends Hosts {
  readonly nodes: TableNode[] = [];

  /** Starts a converged cluster. No node is on a network yet. */
  static async form(
    { nodes, config = {}, ...made }: TableClusterOptions,
    onProgress: OnProgress = ignoreProgress,
  ): Promise<TableCluster> {
    const cluster = new TableCluster(made);
    for (let i = 0; i < nodes; i += 1) await cluster.spawn(config);
    await cluster.joinAll(onProgress);
    return cluster;
  }

  /** Starts another node, without joining it to the cluster. */
  async spawn(config: NetworkDBOptions = {}): Promise<TableNode> {
    const { host, runtime, ports } = this.next();
    const name = `node${this.nodes.length}`;
    const options = { nodeName: name, bindAddress: host, ...config, runtime: ports };
    const db = await this.settle(NetworkDB.create(options));
    const node: TableNode = { name, host, db, runtime, network: null, table: null };
    this.nodes.push(node);
    return node;
  }

  /** Joins all nodes through the first, and waits until all see each other. */
  async joinAll(onProgress: OnProgress = ignoreProgress): Promise<void> {
    const joiners = this.nodes.map(({ host, db }) => {
      return { host, join: async (targets: readonly string[]) => db.join(targets) };
    });
    const meeting = stage(onProgress, 0.5, 1);
    await joinAll(this, joiners, stage(onProgress, 0, 0.5));
    const isWhole = untilAll(this.nodes, ({ db }) => db.members().length === this.nodes.length);
    this.mustReach(`a cluster of ${this.nodes.length} members`, isWhole, 300_000, 100, () => {
      meeting(
        () => this.#share(this.nodes, ({ db }) => db.members().length),
        'discovering members',
      );
    });
  }

  /** Nodes join the network at one moment; waits until all of them see exactly these. */
  async joinNetwork(
    nodes: readonly TableNode[] = this.nodes,
    onProgress: OnProgress = ignoreProgress,
  ): Promise<void> {
    for (const node of nodes) await this.enter(node);
    const isWhole = untilAll(nodes, ({ db }) => db.peers(NETWORK).length === nodes.length);
    this.mustReach(`a network of ${nodes.length} members`, isWhole, 120_000, 10, () => {
      onProgress(
        () => this.#share(nodes, ({ db }) => db.peers(NETWORK).length),
        'discovering network peers',
      );
    });
  }

  /** One node joins the network; no time passes. */
  async enter(node: TableNode): Promise<Table<Uint8Array>> {
    const network = await node.db.joinNetwork(NETWORK, { waitForSync: false });
    node.network = network;
    node.table = network.table(TABLE);
    return node.table;
  }

  /** Share of the pairs that know each other. */
  #share(nodes: readonly TableNode[], known: (node: TableNode) => number): number {
    return nodes.reduce((sum, node) => sum + known(node), 0) / nodes.length ** 2;
  }
}

/**
 * A condition that holds once each node has passed a test. A node that has passed is not asked again: listing the
 * peers of a thousand nodes at every poll would take far longer than the protocol.
 */
function untilAll(nodes: readonly TableNode[], test: (node: TableNode) => boolean): () => boolean {
  let passed = 0;
  return () => {
    while (passed < nodes.length && test(nodes[passed] as TableNode)) passed += 1;
    return passed === nodes.length;
  };
}

/** The table of a node that is on the network. */
export function tableOf(node: TableNode): Table<Uint8Array> {
  if (node.table === null) throw new Error(`${node.name} is not on the network`);
  return node.table;
}

import type { RuntimeOptions } from '../../src/memberlist/index.ts';
import type { Network, NetworkDBOptions, Table } from '../../src/networkdb/index.ts';
import { SeededRandom } from '../../src/runtime/index.ts';
import type { LinkSettings, MemoryRuntime } from '../../src/simulator/index.ts';
import type { ClusterNode } from '../../testkit/cluster.ts';
import { DbCluster } from '../../testkit/cluster.ts';
import type { OnProgress } from '../framework/progress.ts';
import { stage, ignoreProgress } from '../framework/progress.ts';
import { joinAll } from './join-all.ts';
import type { PacketReaderOptions } from './packets.ts';
import { TrafficMeter } from './traffic.ts';

/** Complete NetworkDB nodes on one network, in virtual time. */

/** These names are as long as Docker's. */
export const NETWORK = 'k3x9q0v7m2p8r4t6w1z5y8b0c';
export const TABLE = 'endpoint_table';

/** One simulated process with a NetworkDB in it. */
export interface TableNode extends ClusterNode {
  readonly name: string;
  /** While it is on the network. */
  network: Network | null;
  /** Set once it has joined the network. */
  table: Table<Uint8Array> | null;
}

/** Options of a cluster. */
export interface TableClusterOptions {
  /** The random seed, any integer. */
  readonly seed: number;
  readonly links?: Partial<LinkSettings>;
  /** Turns on traffic metering, and says how to decode the packets. */
  readonly metered?: PacketReaderOptions;
}

/** A cluster for experiments. It can be large, reports its progress, and meters its traffic. */
export class TableCluster extends DbCluster {
  readonly members: TableNode[] = [];
  /** The experiment's own generator, separate from those of nodes and links. */
  readonly random: SeededRandom;
  /** Null if metering is off. */
  readonly meter: TrafficMeter | null;
  readonly #seed: number;

  constructor({ seed, links, metered }: TableClusterOptions) {
    super({ seed: seed * 3 + 2, ...links });
    this.#seed = seed;
    this.random = new SeededRandom(seed * 3 + 1);
    const meter = metered === undefined ? null : new TrafficMeter(metered);
    if (meter !== null) this.network.onPacket = (_from, _to, bytes) => meter.packet(bytes);
    this.meter = meter;
  }

  /** Starts a converged cluster. No node is on a network yet. */
  static async form(
    {
      nodes,
      config = {},
      ...made
    }: TableClusterOptions & { readonly nodes: number; readonly config?: NetworkDBOptions },
    onProgress: OnProgress = ignoreProgress,
  ): Promise<TableCluster> {
    const cluster = new TableCluster(made);
    for (let i = 0; i < nodes; i += 1) await cluster.add(config);
    await cluster.joinAll(onProgress);
    return cluster;
  }

  /** Starts another node, without joining it to the cluster. */
  async add(config: NetworkDBOptions = {}): Promise<TableNode> {
    const name = `node${this.members.length}`;
    const seed = this.#seed * 1_000_003 + this.members.length + 1;
    const started = await this.spawnDb({ nodeName: name, ...config }, undefined, { seed });
    const node: TableNode = { ...started, name, network: null, table: null };
    this.members.push(node);
    return node;
  }

  /** Joins all nodes through the first, and waits until all see each other. */
  async joinAll(onProgress: OnProgress = ignoreProgress): Promise<void> {
    const joiners = this.members.map(({ host, db }) => {
      return { host, join: async (targets: readonly string[]) => db.join(targets) };
    });
    const meeting = stage(onProgress, 0.5, 1);
    await joinAll(this, joiners, stage(onProgress, 0, 0.5));
    const isWhole = untilAll(this.members, ({ db }) => db.members().length === this.members.length);
    this.mustReach(`a cluster of ${this.members.length} members`, isWhole, 300_000, 100, () => {
      meeting(
        () => this.#share(this.members, ({ db }) => db.members().length),
        'discovering members',
      );
    });
  }

  /** Nodes join the network at one moment; waits until all of them see exactly these. */
  async joinNetwork(
    nodes: readonly TableNode[] = this.members,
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

  /**
   * Runs until the condition holds.
   *
   * @param stepMs - polling interval
   * @param look - called after each failed poll
   * @throws Error when it does not within `maxMs`
   */
  mustReach(
    what: string,
    condition: () => boolean,
    maxMs: number,
    stepMs = 10,
    look: () => void = () => undefined,
  ): void {
    const end = this.clock.now() + maxMs;
    while (!condition()) {
      look();
      if (this.clock.now() >= end)
        throw new Error(`timed out after ${maxMs} ms waiting for ${what}`);
      this.clock.runFor(stepMs);
    }
  }

  protected override portsOf(runtime: MemoryRuntime): RuntimeOptions {
    return { ...runtime, transport: this.meter?.metered(runtime.transport) ?? runtime.transport };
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

import type { NetworkDBOptions } from '../src/networkdb/index.ts';
import { NetworkDB } from '../src/networkdb/index.ts';
import type { MemoryFiles, MemoryRuntime } from '../src/simulator/index.ts';
import { hostOf, MemberCluster } from './memberlists.ts';

/** One simulated process with a NetworkDB in it. */
export interface ClusterNode {
  readonly db: NetworkDB;
  readonly runtime: MemoryRuntime;
  readonly host: string;
}

/** What else a process starts with. */
export interface ProcessOptions {
  /** Its disk, such as that of an earlier process. */
  readonly files?: MemoryFiles;
  readonly seed?: number;
  /** The class of another release. */
  readonly release?: Pick<typeof NetworkDB, 'create'>;
}

/** A cluster of NetworkDB nodes in virtual time: membership, codec and tables all real. */
export class DbCluster extends MemberCluster {
  readonly dbs: ClusterNode[] = [];
  #spawned = 0;

  /** Starts a node named `dN` on `host`, by default `10.1.0.N`. */
  async spawnDb(
    options: NetworkDBOptions = {},
    host?: string,
    { release = NetworkDB, ...process }: ProcessOptions = {},
  ): Promise<ClusterNode> {
    this.#spawned += 1;
    const at = host ?? hostOf('10.1', this.#spawned);
    const seed = 77_000 + this.#spawned;
    const { runtime, ports } = this.startProcess({ host: at, seed, ...process });
    const nodeName = `d${this.#spawned}`;
    const db = await this.settle(
      release.create({ nodeName, bindAddress: at, runtime: ports, ...options }),
    );
    const node = { db, runtime, host: at };
    this.dbs.push(node);
    return node;
  }

  /** Starts `count` nodes and joins them through the first. */
  async spawnJoinedDbs(count: number, options: NetworkDBOptions = {}): Promise<ClusterNode[]> {
    const nodes: ClusterNode[] = [];
    for (let i = 0; i < count; i += 1) nodes.push(await this.spawnDb(options));
    const [seed, ...others] = nodes as [ClusterNode, ...ClusterNode[]];
    for (const node of others) await this.settle(node.db.join([seed.host]));
    const isWhole = this.runUntil(
      () => nodes.every(({ db }) => db.members().length === count),
      30_000,
    );
    if (!isWhole) throw new Error(`a cluster of ${count} did not form in 30 s`);
    return nodes;
  }

  override async close(): Promise<void> {
    for (const { db } of this.dbs) await this.settle(db.close());
    await super.close();
  }
}

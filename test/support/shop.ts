import type { NetworkDBOptions, Table } from '../../src/index.ts';
import { json } from '../../src/index.ts';
import type { ClusterNode } from '../../testkit/cluster.ts';
import { DbCluster } from '../../testkit/cluster.ts';
import type { CommandOptions, CommandResult } from './command.ts';
import { runCommand, settleFully } from './command.ts';

export const KEY = '07'.repeat(32);

/** A simulated, encrypted cluster whose members are on the network `shop`, and its operator. */
export class Shop extends DbCluster {
  readonly #killed = new Set<ClusterNode>();

  static async of(count: number, options: NetworkDBOptions = {}): Promise<Shop> {
    const shop = new Shop();
    for (let at = 0; at < count; at += 1) await shop.add(options);
    await shop.sleep(3_000);
    return shop;
  }

  /** Starts a member, which joins through all others that still run. */
  async add(options: NetworkDBOptions = {}, host?: string): Promise<ClusterNode> {
    const seeds = this.dbs.filter((node) => !this.#killed.has(node)).map((node) => node.host);
    const node = await this.spawnDb(
      { encryption: { keys: [KEY] }, hostname: 'host', ...options },
      host,
    );
    if (seeds.length > 0) await this.settle(node.db.join(seeds));
    await this.settle(node.db.joinNetwork('shop'));
    return node;
  }

  /** The member `dN`. */
  node(number: number): ClusterNode {
    return this.dbs[number - 1]!;
  }

  flags(number: number): Table<unknown> {
    return this.node(number).db.network('shop')!.table('flags', json(), { lifetime: 'network' });
  }

  /** Ends a member without a leave. */
  async kill(number: number): Promise<void> {
    this.#killed.add(this.node(number));
    await this.settle(this.node(number).db.close());
  }

  /** Cuts the first `count` members off from the others, or mends that. */
  split(count: number, how: 'cut' | 'mend' = 'cut'): void {
    for (const one of this.dbs.slice(0, count)) {
      for (const other of this.dbs.slice(count)) this.network[how](one.host, other.host);
    }
  }

  /** Lets time pass for timers and for promises. */
  async sleep(ms: number): Promise<void> {
    await settleFully(this, new Promise<void>((resolve) => this.clock.schedule(ms, resolve)));
  }

  /** Runs the command with the key, by default against the first member that still runs. */
  run(args: readonly string[], options: CommandOptions = {}): Promise<CommandResult> {
    const first = this.dbs.find((node) => !this.#killed.has(node))!.host;
    const seed = args.includes('--seed') ? [] : ['--seed', first];
    return runCommand(this, [...args, ...seed, '--key-file', '-'], { ...options, piped: KEY });
  }
}

import type { JoinedCluster, Network } from '../../../../src/index.ts';
import { joinCluster } from '../../../../src/index.ts';
import type { SimProcess, World } from '../../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import { policies } from './tenant.ts';

/* Hosts as the manual deploys them: each has a tables file, and the fixed list of all as its seeds. */

/** One machine, whose disk outlasts its processes. */
export class Host {
  /** The codes of the warnings of its latest process. */
  warnings: string[] = [];
  readonly address: string;
  readonly files: MemoryFiles = new MemoryFiles();
  readonly #world: World;
  readonly #seeds: readonly string[];
  #process: SimProcess | null = null;
  #joined: JoinedCluster | null = null;

  constructor(world: World, address: string, seeds: readonly string[]) {
    this.#world = world;
    this.address = address;
    this.#seeds = seeds;
  }

  get db(): JoinedCluster['db'] {
    return (this.#joined as JoinedCluster).db;
  }

  async start(): Promise<void> {
    const { address: host, files } = this;
    [this.#joined, this.warnings] = [null, []];
    this.#process = this.#world.start(
      `h${host.at(-1)}-${this.#world.now}`,
      async ({ runtime }) => {
        const joined = await joinCluster('hosts', {
          ...{
            bindAddress: host,
            seeds: [...this.#seeds],
          },
          tables: { file: '/tables' },
          allowUnencrypted: true,
          runtime,
        });
        joined.db.on('warning', ({ code }) => this.warnings.push(code));
        this.#joined = joined;
      },
      { host, files },
    );
    await this.#world.until(() => this.#joined !== null);
  }

  async stop(): Promise<void> {
    await this.db.stop();
    this.crash();
  }

  async restart(): Promise<void> {
    await this.stop();
    await this.start();
  }

  crash(): void {
    this.#process?.crash();
  }

  join(): Promise<Network> {
    return this.db.joinNetwork('tenant', { timeoutMs: 200_000 });
  }

  /** Joins the tenant, and reads its secret. */
  async secret(): Promise<string | undefined> {
    return policies(await this.join()).get('secret');
  }
}

export type Fleet = [member: Host, keeper: Host, Host, Host];

/** Runs a test with some hosts, of which the first is on the network `tenant`, and has flushed a secret there. */
export async function withFleet(
  count: number,
  run: (world: World, hosts: Fleet, held: Network) => Promise<void>,
  seed = 1,
): Promise<void> {
  await simulate({ nodes: 0, seed }, async (world) => {
    const seeds = Array.from({ length: count }, (_, at) => `10.0.0.${at + 1}`);
    const hosts = seeds.map((it) => new Host(world, it, seeds));
    for (const host of hosts) await host.start();
    const held = await (hosts[0] as Host).join();
    policies(held).set('secret', 'first');
    await held.flush();
    await world.sleep(2_000);
    const kept = (it: Host): number => it.db.stats().tables.kept.entries;
    await run(
      world,
      [hosts[0], ...hosts.slice(1).sort((a, b) => kept(b) - kept(a))] as Fleet,
      held,
    );
  });
}

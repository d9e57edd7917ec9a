import type { Network, NetworkDBOptions, Table } from '../../src/networkdb/index.ts';
import { utf8 } from '../../src/networkdb/index.ts';
import type { SimNode, SpawnOptions, World } from '../../src/simulator/index.ts';
import type { Program } from '../../testkit/released-program.ts';

export const UNITS = ['bytes', 'sends', 'ms'] as const;

/** What all members sent, in bytes and in packets or writes to connections, and how long the application waited. */
export type Cost = Readonly<Record<(typeof UNITS)[number], number>>;

/** One process of the service. */
export interface Replica {
  readonly node: SimNode;
  readonly program: Program;
  readonly network: Network;
  readonly sessions: Table<string>;
}

/** 100 Mbit/s, so that sending more also takes longer. */
const UPLINK_BYTES_PER_SECOND = 12_500_000;
/** Traffic counts for this long after an event, because members go on relaying and acknowledging. */
const AFTERMATH_MS = 1_000;
/** In a busy cluster, some member writes this often. A write is then always in transit, so no two checksums match. */
const BUSY_EVERY_MS = 5;

/** A simulated service whose traffic is measured. */
export class MeteredCluster {
  readonly world: World;
  /** The running replicas, oldest first. */
  readonly replicas: Replica[] = [];
  readonly #programs: readonly Program[];

  /** @param programs - the releases in the cluster. Replicas that join during an event run the first */
  constructor(world: World, programs: readonly Program[]) {
    this.world = world;
    this.#programs = programs;
  }

  /** Picks a replica by any number. */
  at(index: number): Replica {
    return this.replicas.at(index % this.replicas.length) as Replica;
  }

  /** Starts a replica, and waits until it is ready. */
  async start(options: SpawnOptions = {}, programIndex = 0): Promise<Replica> {
    const program = this.#programs[programIndex % this.#programs.length] as Program;
    this.world.createDb = program.create;
    const node = await this.world.spawn(options);
    this.world.network.setBandwidth(node.host, UPLINK_BYTES_PER_SECOND);
    const network = await node.db.joinNetwork('shop');
    await network.ready();
    const sessions = network.table('sessions', utf8(), { lifetime: 'network', ttlMs: 86_400_000 });
    const replica = { node, program, network, sessions };
    this.replicas.push(replica);
    return replica;
  }

  /** Takes the newest replica out of service. @returns its process, which still runs */
  retire(): SimNode {
    return (this.replicas.pop() as Replica).node;
  }

  /** Random text. No compressor saves over a quarter of it, so the costs hardly depend on the version of zlib. */
  text(length: number): string {
    const words = new Uint32Array(Math.ceil(length / 5)).map(() => this.world.random.uint32());
    return Buffer.from(words.buffer).toString('base64url').slice(0, length);
  }

  /** Adds sessions, of which each replica writes its share. */
  async fill(count: number, valueBytes: number): Promise<void> {
    for (let n = 0; n < count; n += 1)
      this.at(n).sessions.set(this.text(32), this.text(valueBytes));
    await Promise.all(this.replicas.map(({ network }) => network.flush()));
  }

  /** Waits until the condition holds on every replica. */
  async untilAll(holds: (replica: Replica) => boolean): Promise<void> {
    await this.world.until(() => this.replicas.every(holds), { what: String(holds) });
  }

  /** Measures an action, which may be repeated after pauses. The time is the sum of the actions, without the pauses. */
  async measure(act: (n: number) => Promise<unknown>, times = 1, pauseMs = 0): Promise<Cost> {
    const before = this.#traffic();
    let ms = 0;
    for (let n = 0; n < times; n += 1) {
      const beganAt = this.world.now;
      await act(n);
      ms += this.world.now - beganAt;
      await this.world.sleep(pauseMs);
    }
    await this.world.sleep(AFTERMATH_MS);
    const after = this.#traffic();
    return { bytes: after.bytes - before.bytes, sends: after.sends - before.sends, ms };
  }

  /** Measures an action while the replicas keep writing small values. Their traffic counts too. */
  async measureBusy(act: () => Promise<unknown>): Promise<Cost> {
    const state = { isBusy: true };
    const write = async (): Promise<void> => {
      for (let n = 0; state.isBusy; n += 1) {
        const { node, sessions } = this.at(n);
        sessions.set(node.name, `${this.world.now}`);
        await this.world.sleep(BUSY_EVERY_MS);
      }
    };
    write().catch((error: unknown) => this.world.fail(error));
    await this.world.sleep(40 * BUSY_EVERY_MS);
    return this.measure(() => act().finally(() => (state.isBusy = false)));
  }

  #traffic(): Omit<Cost, 'ms'> {
    const counters = this.world.network.counters();
    const count = (name: string): number => counters[name] ?? 0;
    return {
      bytes: count('packets.bytes') + count('streams.bytes'),
      sends: count('packets.sent') + count('streams.segments'),
    };
  }
}

/** Events that happen to one cluster, one after the other. */
export interface Series {
  /** What the sizes count. */
  readonly unit: string;
  readonly sizes: readonly number[];
  readonly config?: NetworkDBOptions;
  setUp(cluster: MeteredCluster, size: number): Promise<void>;
  readonly events: Readonly<
    Record<string, (cluster: MeteredCluster, size: number) => Promise<Cost>>
  >;
}

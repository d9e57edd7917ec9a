import type {
  MemberlistDelegates,
  MemberlistOptions,
  RuntimeOptions,
} from '../src/memberlist/index.ts';
import { Memberlist } from '../src/cluster/index.ts';
import { SeededRandom } from '../src/runtime/index.ts';
import type { MemoryFiles, MemoryNetworkOptions, MemoryRuntime } from '../src/simulator/index.ts';
import { createMemoryRuntime, MemoryNetwork, VirtualClock } from '../src/simulator/index.ts';

/*
 * A cluster in virtual time. Members run the real code on the in-memory transport; only `settle` and the
 * `run` methods move time, so a test says exactly when things happen.
 */

/** One simulated process with a member in it. */
export interface MemberNode {
  readonly member: Memberlist;
  readonly runtime: MemoryRuntime;
  readonly host: string;
}

/** A simulated network and the processes on it. */
export class MemberCluster {
  readonly clock: VirtualClock;
  readonly network: MemoryNetwork;
  readonly nodes: MemberNode[] = [];
  readonly #runtimes: MemoryRuntime[] = [];
  #spawned = 0;
  readonly #seed: number;

  readonly #tellsStalls: boolean;

  /** @param o - `tellsStalls` is passed to `createMemoryRuntime` */
  constructor(
    o: { seed?: number; tellsStalls?: boolean } & Partial<
      Omit<MemoryNetworkOptions, 'clock' | 'random'>
    > = {},
  ) {
    const { seed = 1, tellsStalls = false, ...network } = o;
    this.#seed = seed;
    this.#tellsStalls = tellsStalls;
    this.clock = new VirtualClock();
    this.network = new MemoryNetwork({
      clock: this.clock,
      random: new SeededRandom(seed),
      ...network,
    });
  }

  /** Starts a member named `nN` on `o.host`, by default `10.0.0.N`. */
  async spawn(
    options: MemberlistOptions = {},
    o: { host?: string; delegates?: MemberlistDelegates; files?: MemoryFiles } = {},
  ): Promise<MemberNode> {
    this.#spawned += 1;
    const host = o.host ?? hostOf('10.0', this.#spawned);
    const seed = this.#seed * 1000 + this.#spawned;
    const { files } = o;
    const { runtime, ports } = this.startProcess({
      host,
      seed,
      tellsStalls: this.#tellsStalls,
      ...(files === undefined ? {} : { files }),
    });
    const member = await this.settle(
      Memberlist.create(
        { nodeName: `n${this.#spawned}`, bindAddress: host, runtime: ports, ...options },
        o.delegates ?? {},
      ),
    );
    const node = { member, runtime, host };
    this.nodes.push(node);
    return node;
  }

  /** Starts `count` members and joins them through the first. */
  async spawnJoined(count: number, options: MemberlistOptions = {}): Promise<MemberNode[]> {
    const nodes: MemberNode[] = [];
    for (let i = 0; i < count; i += 1) nodes.push(await this.spawn(options));
    const [seed, ...others] = nodes as [MemberNode, ...MemberNode[]];
    for (const node of others) await this.settle(node.member.join([seed.host]));
    const isWhole = this.runUntil(() => nodes.every((n) => n.member.memberCount === count), 30_000);
    if (!isWhole) throw new Error(`a cluster of ${count} did not form in 30 s`);
    return nodes;
  }

  /** Advances time until the promise settles. Rejects after a virtual hour. */
  async settle<T>(promise: Promise<T>): Promise<T> {
    const wait = { isOver: false };
    const mark = (): void => {
      wait.isOver = true;
    };
    const isOver = (): boolean => wait.isOver;
    promise.then(mark, mark);
    const limit = this.clock.now() + 3_600_000;
    for (;;) {
      await turn();
      if (isOver()) return promise;
      if (this.clock.now() <= limit && this.clock.runNext()) continue;
      // A long chain of promises, as in a stream, may not have reached its next timer yet.
      await new Promise(setImmediate);
      if (isOver()) return promise;
      if (this.clock.now() > limit || !this.clock.runNext())
        throw new Error('the promise did not settle in virtual time');
    }
  }

  /** Advances virtual time. */
  runFor(durationMs: number): void {
    this.clock.runFor(durationMs);
  }

  /** Runs until the condition holds; false when it does not within `maxMs`. */
  runUntil(condition: () => boolean, maxMs: number): boolean {
    return this.clock.runUntil(condition, maxMs);
  }

  /** Kills all processes. */
  crash(): void {
    for (const runtime of this.#runtimes) runtime.crash();
  }

  /** Closes all members. */
  async close(): Promise<void> {
    for (const { member } of this.nodes) await this.settle(member.close());
  }

  /** @returns the process, and the ports that its member gets */
  protected startProcess(o: Omit<Parameters<typeof createMemoryRuntime>[0], 'network'>): {
    runtime: MemoryRuntime;
    ports: RuntimeOptions;
  } {
    const runtime = createMemoryRuntime({ network: this.network, ...o });
    this.#runtimes.push(runtime);
    return { runtime, ports: this.portsOf(runtime) };
  }

  /** Override it to meter or hinder each process. */
  protected portsOf(runtime: MemoryRuntime): RuntimeOptions {
    return runtime;
  }
}

/** The address with this number in a subnet of 16 bits. */
export function hostOf(subnet: string, number: number): string {
  return `${subnet}.${number >> 8}.${number & 255}`;
}

/** Shared, because the test runner tracks each new promise, and a turn follows every simulated event. */
const RESOLVED = Promise.resolve();

/** Lets pending promise callbacks run. */
export async function turn(): Promise<void> {
  for (let i = 0; i < 10; i += 1) await RESOLVED;
}

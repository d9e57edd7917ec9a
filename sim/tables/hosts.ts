import type { RuntimeOptions } from '../../src/memberlist/index.ts';
import { SeededRandom } from '../../src/runtime/index.ts';
import type { LinkSettings, MemoryRuntime } from '../../src/simulator/index.ts';
import { createMemoryRuntime, MemoryNetwork, VirtualClock } from '../../src/simulator/index.ts';
import { settle } from '../clusters/settle.ts';
import type { OnProgress } from '../framework/progress.ts';
import { ignoreProgress } from '../framework/progress.ts';
import type { PacketReaderOptions } from './packets.ts';
import { TrafficMeter } from './traffic.ts';

/**
 * A simulated network and its clock, without tracing. Experiments run thousands of events, and tracing them would cost more
 * than the run.
 */

/** Options of a virtual network. */
export interface HostsOptions {
  /** The random seed, any integer. */
  readonly seed: number;
  readonly links?: Partial<LinkSettings>;
  /** Turns on traffic metering, and says how to decode the packets. */
  readonly metered?: PacketReaderOptions;
}

/** Virtual hosts, each with the ports of one process. */
export class Hosts {
  readonly clock = new VirtualClock();
  readonly network: MemoryNetwork;
  /** The experiment's own generator, separate from those of nodes and links. */
  readonly random: SeededRandom;
  /** The traffic meter, or null if metering is off. */
  readonly meter: TrafficMeter | null;
  readonly #seed: number;
  readonly #runtimes: MemoryRuntime[] = [];

  constructor({ seed, links = {}, metered }: HostsOptions) {
    this.#seed = seed;
    this.random = new SeededRandom(seed * 3 + 1);
    const random = new SeededRandom(seed * 3 + 2);
    this.network = new MemoryNetwork({ clock: this.clock, random, ...links });
    this.meter = metered === undefined ? null : new TrafficMeter(metered);
    const { meter } = this;
    if (meter === null) return;
    this.network.onPacket = (_from, _to, bytes) => {
      meter.packet(bytes);
    };
  }

  /** Creates the ports for another process, on a new host. */
  next(): {
    readonly host: string;
    readonly runtime: MemoryRuntime;
    readonly ports: RuntimeOptions;
  } {
    const at = this.#runtimes.length + 1;
    const host = `10.${(at >> 16) & 255}.${(at >> 8) & 255}.${at & 255}`;
    const seed = this.#seed * 1_000_003 + at;
    const runtime = createMemoryRuntime({ network: this.network, host, seed });
    this.#runtimes.push(runtime);
    const { meter } = this;
    const transport = meter === null ? runtime.transport : meter.metered(runtime.transport);
    return { host, runtime, ports: { ...runtime, transport } };
  }

  /** Advances virtual time until the promise settles. Rejects after a virtual hour. */
  async settle<T>(promise: Promise<T>): Promise<T> {
    return settle(this.clock, promise);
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

  /** Ends all processes at once. */
  crash(): void {
    for (const runtime of this.#runtimes) runtime.crash();
  }
}

/** Concurrent joins, few enough that the seed refuses none. */
const JOINS_AT_ONCE = 32;

/** Joins all nodes through the first, in batches. */
export async function joinAll(
  hosts: Hosts,
  nodes: readonly { readonly host: string; join(targets: readonly string[]): Promise<number> }[],
  onProgress: OnProgress = ignoreProgress,
): Promise<void> {
  const [first, ...others] = nodes;
  if (first === undefined) return;
  for (let at = 0; at < others.length; at += JOINS_AT_ONCE) {
    onProgress(at / others.length, `joined: ${at} of ${nodes.length}`);
    const some = others.slice(at, at + JOINS_AT_ONCE);
    await hosts.settle(Promise.all(some.map(async (node) => node.join([first.host]))));
  }
}

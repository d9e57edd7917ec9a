import type { Registry } from '../src/add-ons/registry/index.ts';
import { registry } from '../src/add-ons/registry/index.ts';
import type { JoinClusterOptions, Network, NetworkDB, Table } from '../src/index.ts';
import { joinCluster, utf8 } from '../src/index.ts';
import { randomBelow } from '../src/runtime/index.ts';
import type { SimProcess, World } from '../src/simulator/index.ts';
import { countedTransport } from './counted-transport.ts';

/*
 * The library's main job in the simulator, deployed as the manifests do it. Each member starts with `joinCluster()`,
 * finds the others by a DNS name that lists them all, is an instance of one service, follows three others, and holds
 * the settings.
 */

/** What was sent. Dials to the sender's own host, where it looks for other workers, are left out. */
export interface Sent {
  dials: number;
  bytes: number;
}

/** One process of the fleet. */
export interface Pod {
  readonly name: string;
  readonly service: number;
  readonly process: SimProcess;
  readonly db: NetworkDB;
  readonly network: Network;
  readonly settings: Table<string>;
  /** The services that it calls, by number. */
  readonly called: ReadonlyMap<number, Registry<string>>;
  readonly sent: Sent;
}

export const SERVICES = 10;
const SETTINGS = 50;
const DNS_NAME = 'shop.test';

/** The fleet grows by at most this many members at once, through this many seeds. */
const [GROWTH_STEP, GROWTH_SEEDS] = [50, 3];
/** Writes that are this far apart count as occasional, and open no links. */
const OCCASIONAL_MS = 60;
/**
 * In a fleet larger than this, gossiping each registration to all would take the simulator too long. So its instances
 * register together, over links, and the fleet then idles until those have closed.
 */
const MAX_SLOW_FLEET = 90;
const LINKS_CLOSE_MS = 190_000;

/** The members, and what they have sent. */
export class ServiceFleet {
  readonly world: World;
  /** The running members, oldest first. */
  readonly pods: Pod[] = [];
  readonly sent: Sent = { dials: 0, bytes: 0 };
  /** The codes of all warnings, and the names in all `fail` events. */
  readonly warnings: string[] = [];
  readonly failed: string[] = [];
  readonly #options: JoinClusterOptions;
  readonly #hosts = new Set<string>();
  #listed = GROWTH_SEEDS;
  #started = 0;

  private constructor(world: World, options: JoinClusterOptions) {
    this.world = world;
    this.#options = options;
  }

  /** Builds a fleet in the cheapest way, which is not the subject of any measurement. */
  static async grow(
    world: World,
    size: number,
    options: JoinClusterOptions,
  ): Promise<ServiceFleet> {
    const fleet = new ServiceFleet(world, options);
    const { pods } = fleet;
    const { settings } = await fleet.#join(0, {});
    for (let n = 0; n < SETTINGS; n += 1) settings.set(`setting-${n}`, 'x'.repeat(80));
    while (pods.length < size) {
      const length = Math.min(size - pods.length, pods.length, GROWTH_STEP);
      await Promise.all(Array.from({ length }, () => fleet.#join(fleet.#started % SERVICES, {})));
      await world.sleep(500);
    }
    for (const pod of pods) {
      register(pod);
      if (size <= MAX_SLOW_FLEET) await world.sleep(OCCASIONAL_MS);
    }
    if (size > MAX_SLOW_FLEET) await world.sleep(LINKS_CLOSE_MS);
    fleet.#listed = Infinity;
    fleet.#publish();
    return fleet;
  }

  /** Starts an instance of a service, and waits until its member is ready. */
  async start(service = 0, options: JoinClusterOptions = {}): Promise<Pod> {
    const pod = await this.#join(service, options);
    register(pod);
    return pod;
  }

  async stop(pod: Pod): Promise<void> {
    this.pods.splice(this.pods.indexOf(pod), 1);
    await pod.db.stop();
    this.#end(pod);
  }

  kill(pod: Pod): void {
    this.pods.splice(this.pods.indexOf(pod), 1);
    this.#end(pod);
  }

  /** A random member, other than the seeds of the growth, which have more connections than is usual. */
  pick(): Pod {
    const at = randomBelow(this.world.random, this.pods.length - GROWTH_SEEDS);
    return this.pods[GROWTH_SEEDS + at] as Pod;
  }

  /** Waits until every caller of an instance's service lists it, or none does. */
  async untilListed({ name, service }: Pod, isListed: boolean): Promise<void> {
    await this.untilAll(({ called }) => {
      const instances = called.get(service)?.list();
      return instances === undefined || instances.includes(name) === isListed;
    });
  }

  /** Waits until a condition has held on each member. */
  async untilAll(holds: (pod: Pod) => boolean): Promise<void> {
    const left = [...this.pods];
    const isOver = (): boolean => {
      while (left.length > 0 && holds(left.at(-1) as Pod)) left.pop();
      return left.length === 0;
    };
    await this.world.until(isOver, { what: String(holds) });
  }

  async #join(service: number, options: JoinClusterOptions): Promise<Pod> {
    // As in a Deployment, the names say nothing about the order of the starts.
    const name = `s${service}-${this.world.random.uint32().toString(36)}`;
    const sent: Sent = { dials: 0, bytes: 0 };
    const process = this.world.start(name, () => undefined);
    const { host, runtime } = process;
    this.#started += 1;
    this.#hosts.add(host);
    this.#publish();
    const transport = countedTransport(runtime.transport, (kind, to, bytes) => {
      if (to.host === host) return;
      for (const total of [sent, this.sent]) {
        total.bytes += bytes;
        if (kind === 'dial') total.dials += 1;
      }
    });
    const { db, network } = await joinCluster('shop', {
      nodeName: name,
      bindAddress: host,
      runtime: { ...runtime, transport },
      seeds: [DNS_NAME],
      ...this.#options,
      ...options,
    });
    db.on('warning', ({ code }) => void this.warnings.push(code));
    db.on('fail', (member) => void this.failed.push(member.name));
    const called = new Map(
      [1, 2, 3]
        .map((step) => (service + step) % SERVICES)
        .map((other) => [other, registry(network, `s${other}`, utf8(), { optional: true })]),
    );
    const settings = network.table('settings', utf8(), { lifetime: 'network' });
    const pod = { name, service, process, db, network, settings, called, sent };
    this.pods.push(pod);
    return pod;
  }

  #end({ process }: Pod): void {
    process.crash();
    this.#hosts.delete(process.host);
    this.#publish();
  }

  #publish(): void {
    this.world.names.set(DNS_NAME, [...this.#hosts].slice(0, this.#listed));
  }
}

function register({ name, network, service }: Pod): void {
  registry(network, `s${service}`, utf8()).register(name);
}

import { registry } from '../../src/add-ons/registry/index.ts';
import type { Network, NetworkDB } from '../../src/networkdb/index.ts';
import { joinCluster, utf8 } from '../../src/networkdb/index.ts';
import { randomBelow } from '../../src/runtime/index.ts';
import type { SimProcess, World } from '../../src/simulator/index.ts';

/** One process of the service. */
export interface Pod {
  readonly process: SimProcess;
  readonly db: NetworkDB;
  readonly network: Network;
  readonly isInstance: boolean;
}

/** What all members have sent to other hosts. Bytes are those of packets and streams, without the headers of IP. */
export interface Traffic {
  readonly dials: number;
  readonly packets: number;
  readonly bytes: number;
}

const SEEDS = 'shop.test';
/** DNS lists a pod this long before its program joins, and this long after it has stopped. */
const DNS_MS = 2_000;

/** A service as Kubernetes runs it: one DNS name lists every pod, and each pod starts with `joinCluster()`. */
export class Service {
  readonly world: World;
  /** The pods that are ready, oldest first. */
  readonly pods: Pod[] = [];
  /** Called for each dial to another host. */
  onDial: (host: string) => void = () => undefined;
  readonly #listed = new Set<string>();
  #seedCount = Infinity;
  #dials = 0;

  constructor(world: World) {
    this.world = world;
    world.network.onPacket = null;
  }

  get traffic(): Traffic {
    const counters = this.world.network.counters();
    const count = (name: string): number => counters[name] ?? 0;
    const bytes = count('packets.bytes') + count('streams.bytes');
    return { dials: this.#dials, packets: count('packets.sent'), bytes };
  }

  /** Starts a pod, and waits until it is ready. @param isInstance - whether it registers itself */
  start(isInstance: boolean, bootMs = DNS_MS): Promise<Pod> {
    const nodeName = `api-${this.world.random.uint32().toString(36).padStart(7, '0')}`;
    return new Promise((resolve) => {
      this.world.start(nodeName, async (process) => {
        const { host: bindAddress, runtime } = process;
        this.#countDials(process);
        this.#listed.add(bindAddress);
        this.#publish();
        await process.sleep(bootMs);
        const options = { nodeName, bindAddress, runtime, seeds: [SEEDS], allowUnencrypted: true };
        const { db, network } = await joinCluster('shop', options);
        db.on('warning', () => undefined);
        if (isInstance) registry(network, 'api', utf8(), { optional: true }).register(nodeName);
        const pod = { process, db, network, isInstance };
        this.pods.push(pod);
        resolve(pod);
      });
    });
  }

  async stop(pod: Pod): Promise<void> {
    this.pods.splice(this.pods.indexOf(pod), 1);
    await pod.db.stop();
    pod.process.crash();
  }

  /** Replaces a pod as a rolling deploy does: it stops once its successor is ready. */
  async replace(old: Pod): Promise<void> {
    await this.world.sleep(randomBelow(this.world.random, DNS_MS));
    await this.start(old.isInstance);
    await this.stop(old);
    void this.world.sleep(DNS_MS).then(() => {
      this.#listed.delete(old.process.host);
      this.#publish();
    });
  }

  /** Builds the cluster in the way that is cheapest to simulate: in waves, through three seeds. */
  async grow(size: number, isInstance: (n: number) => boolean): Promise<void> {
    this.#seedCount = 3;
    while (this.pods.length < size) {
      const { length } = this.pods;
      const wave = Math.min(size - length, Math.max(1, length), 50);
      await Promise.all(
        Array.from({ length: wave }, (_, at) => this.start(isInstance(length + at), 0)),
      );
      await this.world.sleep(200);
    }
    this.#seedCount = Infinity;
    this.#publish();
  }

  /** Waits until every pod lists all pods and all instances, and no others. */
  async untilAllKnow(): Promise<void> {
    const { pods, world } = this;
    const instances = pods.filter(({ isInstance }) => isInstance).length;
    const knowsAll = ({ isInstance, network }: Pod): boolean =>
      network.peers().length === pods.length &&
      (!isInstance ||
        registry(network, 'api', utf8(), { optional: true }).list().length === instances);
    const beganAt = world.now;
    for (const pod of pods) {
      while (!knowsAll(pod)) {
        if (world.now - beganAt > 120_000) throw new Error(`${pod.db.name} has a wrong list`);
        await world.sleep(Math.max(5, (world.now - beganAt) / 20));
      }
    }
  }

  #countDials({ host, runtime: { transport } }: SimProcess): void {
    const dial = transport.dial.bind(transport);
    transport.dial = (to, handlers) => {
      if (to.host !== host && !to.host.startsWith('127.')) {
        this.#dials += 1;
        this.onDial(to.host);
      }
      return dial(to, handlers);
    };
  }

  #publish(): void {
    this.world.names.set(SEEDS, [...this.#listed].slice(0, this.#seedCount));
  }
}

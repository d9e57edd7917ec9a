import { registry } from '../../src/add-ons/registry/index.ts';
import { joinCluster, json } from '../../src/index.ts';
import { randomFraction } from '../../src/runtime/index.ts';
import type { SimProcess, World } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import type { OurClient } from './clients/ours.ts';
import { joinOurs } from './clients/ours.ts';
import type { ListEvent } from './events.ts';
import { PLAY_ANYWHERE } from './events.ts';
import type { Backend, Usage } from './fleet.ts';
import { Fleet } from './fleet.ts';
import type { Tally } from './requests.ts';
import { GATEWAYS, REQUESTS_PER_SECOND } from './requests.ts';
import type { OurSettings } from './sides.ts';
import type { Outcome } from './tables.ts';

/*
 * Our members run the real protocol in virtual time. Requests are a model: one fails if the backend that the gateway picks
 * is dead, frozen, sick or closed when the request arrives.
 */

const MEMBER_PORT = 7_946;
const LATENCY_MS = 0.5;
/** Gateways send their requests in bursts, because each timer is a step of the simulation. */
const BURST_MS = 10;
const FROZEN_MS = 3_600_000;
/** So many starts in a row leave more news to spread than one does. */
const SETTLE_MS = 10_000;
const [UDP_HEADER_BYTES, TCP_HEADER_BYTES] = [28, 52];

/** Plays the events in one simulated cluster. */
export async function playSimulated(
  settings: OurSettings,
  events: readonly ListEvent[],
  backends: number,
  seed: number,
): Promise<Outcome> {
  const { value } = await simulate({ seed, network: { latencyMs: LATENCY_MS } }, async (world) => {
    const fleet = new SimulatedFleet(world, settings, backends);
    const figures: Outcome['figures'] = {};
    await fleet.open();
    for (const event of events) {
      await fleet.fill(event === 'start' ? backends - 1 : backends);
      await fleet.sleep(SETTLE_MS);
      figures[event] = await PLAY_ANYWHERE[event](fleet);
    }
    return { figures };
  });
  return value;
}

class SimulatedFleet extends Fleet {
  readonly #world: World;
  readonly #settings: OurSettings;
  readonly #backends: number;
  readonly #gateways: { readonly self: SimProcess; readonly pick: () => number | undefined }[] = [];
  /** The backends that would answer a request now. */
  readonly #answering = new Set<number | undefined>();
  #tally: Tally = { sent: 0, failed: 0, timedOut: NaN };
  #cancels: (() => void)[] = [];

  constructor(world: World, settings: OurSettings, backends: number) {
    super();
    this.#world = world;
    this.#settings = settings;
    this.#backends = backends;
  }

  async open(): Promise<void> {
    for (let at = 0; at < GATEWAYS; at += 1) {
      const self = this.#world.start(`gateway-${at}`, () => undefined);
      const client = await this.#join(self);
      client.follow((ports) => this.lists.note(at, ports, this.now()));
      this.#gateways.push({ self, pick: client.pick });
    }
  }

  now(): number {
    return this.#world.now;
  }

  sleep(ms: number): Promise<void> {
    return this.#world.sleep(ms);
  }

  random(): number {
    return randomFraction(this.#world.random);
  }

  /** The simulator has no acknowledgements of TCP. */
  usage(): Promise<Usage> {
    const counters = this.#world.network.counters();
    const count = (name: string): number => counters[name] ?? 0;
    const [datagrams, segments] = [count('packets.sent'), count('streams.segments')];
    const headers = datagrams * UDP_HEADER_BYTES + segments * TCP_HEADER_BYTES;
    const bytes = count('packets.bytes') + count('streams.bytes') + headers;
    return Promise.resolve({ cpuMs: NaN, bytes, packets: datagrams + segments });
  }

  beginRequests(): Promise<void> {
    const tally = (this.#tally = { sent: 0, failed: 0, timedOut: NaN });
    const perBurst = (this.#backends * REQUESTS_PER_SECOND * BURST_MS) / (1_000 * GATEWAYS);
    this.#cancels = this.#gateways.map(({ self, pick }) => {
      let due = 0;
      return self.every(BURST_MS, async () => {
        const ports: (number | undefined)[] = [];
        for (due += perBurst; due >= 1; due -= 1) ports.push(pick());
        await self.sleep(LATENCY_MS);
        tally.sent += ports.length;
        tally.failed += ports.filter((port) => !this.#answering.has(port)).length;
      });
    });
    return Promise.resolve();
  }

  async endRequests(): Promise<Tally> {
    for (const cancel of this.#cancels) cancel();
    await this.sleep(2 * LATENCY_MS);
    return this.#tally;
  }

  killServer(): Promise<() => Promise<void>> {
    return Promise.resolve(() => Promise.resolve());
  }

  protected loadBackend(port: number): Promise<Backend> {
    const self = this.#world.start(`backend-${port}`, () => undefined);
    const stopAnswering = (): Promise<void> => Promise.resolve(void this.#answering.delete(port));
    let client: OurClient;
    return Promise.resolve({
      port,
      importMs: NaN,
      start: async () => {
        const start = this.now();
        this.#answering.add(port);
        client = await this.#join(self);
        client.register({ port, check: () => this.#answering.has(port) });
        return { joinMs: this.now() - start, joinedAt: this.now() };
      },
      cpuMs: () => Promise.resolve(NaN),
      stop: () => client.stop(stopAnswering),
      kill: () => {
        this.#answering.delete(port);
        if (self.isRunning) self.crash();
      },
      freeze: () => {
        this.#answering.delete(port);
        self.pause(FROZEN_MS);
      },
      // The model has no queue of requests, and its events only make a backend sick.
      thaw: () => undefined,
      become: stopAnswering,
    });
  }

  #join({ name, host, runtime }: SimProcess): Promise<OurClient> {
    const hosts = this.#gateways.length > 0 ? this.#gateways.map(({ self }) => self.host) : [host];
    const seeds = hosts.map((seed) => `${seed}:${MEMBER_PORT}`);
    const options = { nodeName: name, bindAddress: host, bindPort: MEMBER_PORT, runtime, seeds };
    return joinOurs({ joinCluster, json, registry }, this.#settings, options);
  }
}

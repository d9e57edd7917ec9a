import { registry } from '../../src/add-ons/registry/index.ts';
import { json } from '../../src/index.ts';
import type { Random } from '../../src/runtime/index.ts';
import { randomBelow, randomFraction, SeededRandom } from '../../src/runtime/index.ts';
import type { World } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { quantile } from '../../testkit/report/statistics.ts';
import type { Baseline } from './baselines.ts';
import { BASELINES, Load } from './baselines.ts';
import { ModelInstance } from './instances.ts';
import type { Scenario } from './scenarios.ts';
import { arrivalTimes } from './traffic.ts';

/*
 * Plays one row with one balancer, in virtual time. Our members run the real protocol and the real `fetch()`, and a model
 * of the instances takes the place of the global `fetch`. With one seed, all balancers get calls at the same times.
 */

export type Policy = Baseline | 'fetch' | 'hedged';

export interface Result {
  readonly successPercent: number;
  /** Of the successes, until the end of the body. NaN if there are none. */
  readonly p99Ms: number;
  /** The requests that the instances got for each call. */
  readonly tries: number;
}

/** Makes a call, and reads the answer. @returns its status */
type Caller = (signal: AbortSignal, method: string) => Promise<number>;
type Send = (instance: number, signal: AbortSignal | null | undefined) => Promise<Response>;

/** Each use of random numbers has its own sequence, so that one balancer's choices do not shift another's work. */
const STREAMS = { arrivals: 0, callers: 1, choices: 2, instances: 3, methods: 999 };

export async function play(scenario: Scenario, policy: Policy, seed: number): Promise<Result> {
  const { instances = 4 } = scenario;
  const isOurs = policy === 'fetch' || policy === 'hedged';
  const { fetch } = globalThis;
  try {
    const { value } = await simulate({ seed, nodes: isOurs ? instances + 1 : 0 }, async (world) => {
      const stage = new Stage(world, scenario, seed);
      const callers = isOurs
        ? await ourCallers(stage, policy === 'hedged' ? scenario.hedgeMs : undefined)
        : baselineCallers(stage, policy);
      return stage.run(callers);
    });
    return value;
  } finally {
    globalThis.fetch = fetch;
  }
}

/** The instances of a row, its traffic and its counts. */
class Stage {
  readonly world: World;
  readonly instances: readonly ModelInstance[];
  readonly callerCount: number;
  readonly #scenario: Scenario;
  readonly #seed: number;
  readonly #methods: Random;
  readonly #successMs: number[] = [];
  #calls = 0;
  #tries = 0;
  /** Null while the members start. */
  #startedAt: number | null = null;

  constructor(world: World, scenario: Scenario, seed: number) {
    this.world = world;
    this.#scenario = scenario;
    this.#seed = seed;
    this.#methods = this.random(STREAMS.methods);
    this.callerCount = scenario.callers ?? 1;
    this.instances = Array.from(
      { length: scenario.instances ?? 4 },
      (_, at) => new ModelInstance(world, this.random(STREAMS.instances + at)),
    );
  }

  random(stream: number): Random {
    return new SeededRandom(this.#seedOf(stream));
  }

  readonly send: Send = (instance, signal) => {
    if (this.#counts) this.#tries += 1;
    const behaviour = this.#scenario.behaviour(instance, this.#elapsedMs / 1_000);
    return this.instances[instance]!.fetch(behaviour, signal);
  };

  /** Each instance passes until the calls begin, because one that has never passed is not listed. */
  passesCheck(instance: number): boolean {
    if (this.#startedAt === null) return true;
    return this.#scenario.behaviour(instance, this.#elapsedMs / 1_000).failsCheck !== true;
  }

  get hasChecks(): boolean {
    return this.instances.some((_, at) => this.#scenario.behaviour(at, 0).failsCheck === true);
  }

  async run(callers: readonly Caller[]): Promise<Result> {
    const { arrivals, seconds, burst = 1 } = this.#scenario;
    this.#startedAt = this.world.now;
    if (arrivals === 'one at a time') {
      while (this.#elapsedMs < 1_000 * seconds) await this.#call(callers[0]!);
    } else {
      const random = this.random(STREAMS.callers);
      const calls: Promise<void>[] = [];
      for (const ms of arrivalTimes(arrivals, seconds, this.#seedOf(STREAMS.arrivals))) {
        await this.world.sleep(Math.max(0, ms - this.#elapsedMs));
        const caller = callers[randomBelow(random, callers.length)]!;
        calls.push(...Array.from({ length: burst }, () => this.#call(caller)));
      }
      await Promise.all(calls);
    }
    return {
      successPercent: (100 * this.#successMs.length) / this.#calls,
      p99Ms: quantile(this.#successMs, 0.99),
      tries: this.#tries / this.#calls,
    };
  }

  async #call(caller: Caller): Promise<void> {
    const { timeoutMs, writeShare = 0 } = this.#scenario;
    const method = randomFraction(this.#methods) < writeShare ? 'POST' : 'GET';
    const counts = this.#counts;
    const start = this.world.now;
    const timeout = new AbortController();
    let hasEnded = false;
    if (timeoutMs !== undefined)
      void this.world.sleep(timeoutMs).then(() => {
        if (!hasEnded) timeout.abort(new DOMException('the call has timed out', 'TimeoutError'));
      });
    const status = await caller(timeout.signal, method).catch((error: unknown) => {
      // The model knows no other error, so that would be a fault of the benchmark or of the library.
      if (!timeout.signal.aborted) throw error;
    });
    hasEnded = true;
    if (!counts) return;
    this.#calls += 1;
    if (status === 200) this.#successMs.push(this.world.now - start);
  }

  get #elapsedMs(): number {
    return this.world.now - (this.#startedAt ?? this.world.now);
  }

  get #counts(): boolean {
    return this.#elapsedMs >= 1_000 * (this.#scenario.countsFrom ?? 0);
  }

  #seedOf(stream: number): number {
    return 1_000 * this.#seed + stream;
  }
}

/** One member plays all callers. Each calls a service of its own with the same instances, and so has its own balancer. */
async function ourCallers(stage: Stage, hedgeMs: number | undefined): Promise<Caller[]> {
  const { world, instances, callerCount } = stage;
  const members = world.nodes.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const servicesOn = async (member: number) => {
    const network = await members[member]!.db.joinNetwork('shop');
    await network.ready();
    return Array.from({ length: callerCount }, (_, at) =>
      registry(network, `orders-${at}`, json()),
    );
  };
  for (const [at, instance] of instances.entries()) {
    instance.blockMember = (ms) => members[at]!.pause(ms);
    const options = stage.hasChecks ? { check: () => stage.passesCheck(at) } : {};
    for (const service of await servicesOn(at))
      service.register({ url: `http://instance-${at}.invalid` }, options);
  }
  const services = await servicesOn(instances.length);
  await world.until(() => services.every((service) => service.list().length === instances.length));

  globalThis.fetch = (input, init) => {
    const url = input instanceof Request ? input.url : input.toString();
    return stage.send(Number(/instance-(\d+)/.exec(url)![1]), init?.signal);
  };
  const options = hedgeMs === undefined ? {} : { hedgeMs };
  return services.map(
    (service) => async (signal, method) =>
      read(await service.fetch('/', { ...options, method, signal })),
  );
}

function baselineCallers(stage: Stage, baseline: Baseline): Caller[] {
  const { world, instances, callerCount } = stage;
  const random = stage.random(STREAMS.choices);
  return Array.from({ length: callerCount }, () => {
    const loads = instances.map(() => new Load());
    const choose = BASELINES[baseline](loads, random);
    return async (signal) => {
      const start = world.now;
      const instance = choose(start);
      const load = loads[instance]!;
      load.inFlight += 1;
      try {
        const headers = stage.send(instance, signal);
        return await read(
          await headers.finally(() => load.addLatency(world.now - start, world.now)),
        );
      } finally {
        load.inFlight -= 1;
      }
    };
  });
}

async function read(response: Response): Promise<number> {
  if (response.body !== null) await response.arrayBuffer();
  return response.status;
}

import type { Agent } from '../../src/add-ons/agent/index.ts';
import { json } from '../../src/networkdb/index.ts';
import { randomBelow } from '../../src/runtime/index.ts';
import type { SimNode, World } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { losing } from '../framework/loss.ts';
import { SimFleet } from '../../testkit/agents/fleet.ts';
import type { SimGateway } from '../../testkit/agents/sockets.ts';

/*
 * All agents connect at once. Gateways are then killed and replaced, paused, drained, cut off from agents
 * and partitioned from each other, while members write to a table.
 *
 * Always: no agent that sends its heartbeats is reported down, except across a partition, and no agent
 * stays unknown for more than twice the grace period.
 * After the faults: every agent is connected, is listed as up everywhere and sees the members' table.
 */

/** Parameters of one run. */
export interface AgentPlay {
  readonly seed: number;
  readonly agents: number;
  readonly faults: number;
}

/** Result of one run. */
export interface AgentOutcome {
  /** How often each fault happened. */
  readonly faults: Readonly<Record<Fault, number>>;
  /** How often an agent was reported down or unknown. */
  readonly downs: number;
  readonly unknowns: number;
  /** Invariant violations. */
  readonly problems: readonly string[];
}

const FAULTS = ['kill', 'pause', 'drain', 'cut', 'partition'] as const;
type Fault = (typeof FAULTS)[number];

const GATEWAYS = 3;
const GRACE_MS = 15_000;
const BEAT_MS = 5_000;
/** All gateways know an agent after it has been connected this long. */
const KNOWN_MS = 3_000;
const CALM_MS = 120_000;

/** Runs one random scenario. */
export async function playAgents(play: AgentPlay): Promise<AgentOutcome> {
  const options = { seed: play.seed, nodes: GATEWAYS, network: { jitterMs: 2, ...losing(0.01) } };
  const trace = { maxLines: 200, logLevel: 'none' } as const;
  const run = await simulate({ ...options, trace }, (world) => new Scenario(world, play).run());
  return run.value;
}

/** An agent and the times that the checks need. */
interface Watched {
  readonly agent: Agent;
  heardAt: number;
  connectedAt: number;
}

class Scenario {
  readonly #world: World;
  readonly #play: AgentPlay;
  readonly #fleet: SimFleet;
  readonly #agents = new Map<string, Watched>();
  readonly #faults: Record<Fault, number> = { kill: 0, pause: 0, drain: 0, cut: 0, partition: 0 };
  readonly #problems: string[] = [];
  /** Until this time, a partition may hide agents from other gateways. */
  #partitionedUntil = 0;
  #downs = 0;
  #unknowns = 0;
  #writes = 0;

  constructor(world: World, play: AgentPlay) {
    this.#world = world;
    this.#play = play;
    this.#fleet = new SimFleet(world, { heartbeatMs: BEAT_MS, graceMs: GRACE_MS });
  }

  async run(): Promise<AgentOutcome> {
    const world = this.#world;
    for (const node of world.nodes) await this.#serve(node);
    for (let at = 0; at < this.#play.agents; at += 1) this.#connect(`a${at}`);
    await world.sleep(5_000);
    for (let fault = 0; fault < this.#play.faults; fault += 1) {
      await this.#inject(FAULTS[this.#below(FAULTS.length)] as Fault);
      this.#write();
      await world.sleep(this.#below(20_000));
    }
    await world.sleep(CALM_MS);
    this.#checkCalm();
    const [faults, problems] = [this.#faults, this.#problems];
    return { faults, downs: this.#downs, unknowns: this.#unknowns, problems };
  }

  #below(bound: number): number {
    return randomBelow(this.#world.random, bound);
  }

  async #serve(node: SimNode): Promise<void> {
    const prod = await node.db.joinNetwork('prod');
    const table = prod.table('news', json<number>(), { lifetime: 'network' });
    void this.#watch(await this.#fleet.serve(node, { tables: () => [{ table }] }));
  }

  #connect(id: string): void {
    const now = (): number => this.#world.now;
    const watched: Watched = {
      agent: this.#fleet.connect(id, {}, () => {
        watched.heardAt = now();
      }),
      heardAt: -Infinity,
      connectedAt: Infinity,
    };
    watched.agent.listen((event) => {
      if (event.kind !== 'status') return;
      watched.connectedAt = event.status === 'connected' ? now() : Infinity;
      if (event.status === 'closed')
        this.#problems.push(`${id} was closed: ${event.error?.code ?? ''}`);
    });
    this.#agents.set(id, watched);
  }

  /** Follows what one gateway reports, until its process ends. */
  async #watch({ gateway, node }: SimGateway): Promise<void> {
    const unknownSince = new Map<string, number>();
    node.every(1_000, () => {
      for (const [id, since] of unknownSince) {
        if (this.#world.now - since <= 2 * GRACE_MS) continue;
        this.#report(`${node.name} has listed ${id} as unknown since ${since} ms`);
        unknownSince.delete(id);
      }
    });
    try {
      for await (const { id, status } of gateway.agents.watch()) {
        if (status === 'unknown') {
          this.#unknowns += 1;
          unknownSince.set(id, this.#world.now);
        } else unknownSince.delete(id);
        if (status === 'down') this.#checkDown(id, node.name);
      }
    } catch (error) {
      if (node.isRunning) this.#world.fail(error);
    }
  }

  #checkDown(id: string, by: string): void {
    this.#downs += 1;
    const now = this.#world.now;
    const { heardAt = 0, connectedAt = Infinity } = this.#agents.get(id) ?? {};
    const sendsBeats = now - connectedAt > KNOWN_MS && now - heardAt < 2 * BEAT_MS;
    if (sendsBeats && now > this.#partitionedUntil) this.#report(`${by} reports ${id} down`);
  }

  #report(problem: string): void {
    this.#problems.push(`${Math.round(this.#world.now)} ms: ${problem}`);
  }

  #write(): void {
    const network = this.#world.nodes[0]?.db.network('prod');
    const table = network?.table('news', json<number>(), { lifetime: 'network' });
    this.#writes += 1;
    for (let count = 0; count < 5; count += 1) {
      const key = `k${this.#below(20)}`;
      if (count === 0 && table?.has(key) === true) table.delete(key);
      else table?.set(key, this.#writes);
    }
  }

  async #inject(fault: Fault): Promise<void> {
    const world = this.#world;
    const gateway = this.#fleet.gateways[this.#below(GATEWAYS)] as SimGateway;
    const { node, url } = gateway;
    this.#faults[fault] += 1;
    switch (fault) {
      case 'kill':
        this.#fleet.sockets.kill(gateway);
        await world.sleep(this.#below(20_000));
        return this.#serve(await world.restart(node));
      case 'pause':
        node.pause(1 + this.#below(30_000));
        return world.sleep(30_000);
      case 'drain':
        await gateway.gateway.drain();
        await world.sleep(this.#below(10_000));
        gateway.gateway.setWeight(1);
        return;
      case 'cut':
        this.#fleet.sockets.cut.add(url);
        await world.sleep(this.#below(30_000));
        this.#fleet.sockets.cut.delete(url);
        return;
      case 'partition':
        world.partition([[node], world.nodes.filter((each) => each !== node)]);
        this.#partitionedUntil = Infinity;
        await world.sleep(this.#below(40_000));
        world.heal();
        // Members find each other again within a minute.
        this.#partitionedUntil = world.now + 60_000;
    }
  }

  #checkCalm(): void {
    const [first] = this.#world.nodes;
    const network = first?.db.network('prod');
    const table = network?.table('news', json<number>(), { lifetime: 'network' });
    const expected = JSON.stringify(
      [...(table?.entries() ?? [])].map(({ key, value }) => [key, value]),
    );
    for (const [id, { agent }] of this.#agents) {
      if (agent.status !== 'connected') this.#report(`${id} is ${agent.status} after the faults`);
      const seen = JSON.stringify([...agent.table('news')].sort(([a], [b]) => (a < b ? -1 : 1)));
      if (seen !== expected) this.#report(`${id} sees ${seen}, and the table is ${expected}`);
    }
    for (const { gateway, node } of this.#fleet.gateways) {
      const up = gateway.agents.list().filter(({ status }) => status === 'up');
      if (up.length !== this.#agents.size) this.#report(`${node.name} lists ${up.length} as up`);
    }
  }
}

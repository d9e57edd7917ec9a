import { availableParallelism } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';

import { Child } from '../../testkit/child.ts';
import type { Figures } from '../framework/bench.ts';
import { nodeName } from '../framework/workload.ts';
import type { Answer, Order, Place } from './orders.ts';
import { trafficSoFar } from './traffic.ts';

/*
 * One run of one side. The standing members share a process for each core. The member that starts and stops gets a
 * new process each time, as in a deploy.
 */

/** What to run. */
export interface Plan {
  /** Starts a process that follows `orders.ts`. */
  readonly command: readonly string[];
  /** The standing members. */
  readonly size: number;
  /** How many starts and stops count. */
  readonly rounds: number;
  /** Lets earlier gossip end. A member of Go that starts before that can wait 30 s for each peer that has not heard of it. */
  readonly restMs: number;
  /** For how long the idle cluster is measured. */
  readonly idleMs: number;
  /** How long an event still counts after all know of it, because gossip goes on repeating it. */
  readonly tailMs: number;
}

type Host = Child<Order, Answer>;

/** Totals of all processes, at one time or between two. */
type Usage = Readonly<Record<'ms' | 'cpuMs' | 'bytes' | 'dials', number>>;

/** One start or stop. */
interface Event {
  /** Of the whole cluster, including what it would have used while idle. */
  readonly usage: Usage;
  readonly ownCpuMs: number;
  /** Until the member's own call has returned. */
  readonly doneMs: number;
  /** Until every other member's list shows the change. */
  readonly knownMs: number;
}

const ORDER_LIMIT_MS = 300_000;
/** A new process still compiles and collects for a moment after it has loaded its code. */
const LOADED_MS = 300;
const COSTS = ['cpuMs', 'bytes', 'dials'] as const;

const ask = (host: Host, order: Order): Promise<Answer> =>
  host.ask(order, undefined, ORDER_LIMIT_MS);

const askAll = (hosts: readonly Host[], order: Order): Promise<Answer[]> =>
  Promise.all(hosts.map((host) => ask(host, order)));

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

/** Members are numbered from 1. The namespace routes these addresses to loopback. */
function placeOf(at: number): Place {
  return { name: nodeName(at), address: `10.0.${Math.floor(at / 250)}.${(at % 250) + 1}` };
}

/** @returns what the processes have used while `work` ran */
async function usageOf(hosts: readonly Host[], work: () => Promise<void>): Promise<Usage> {
  const read = async (): Promise<Usage> => {
    const answers = await askAll(hosts, { do: 'report' });
    const cpuMs = sum(answers.map((answer) => answer.cpuMs));
    return { ms: performance.now(), cpuMs, ...trafficSoFar() };
  };
  const before = await read();
  await work();
  const after = await read();
  const added = (key: keyof Usage): number => after[key] - before[key];
  return { ms: added('ms'), cpuMs: added('cpuMs'), bytes: added('bytes'), dials: added('dials') };
}

class Cluster {
  readonly #plan: Plan;
  readonly #hosts: readonly Host[];
  readonly #places: readonly Place[];
  #rounds = 0;

  constructor(plan: Plan) {
    this.#plan = plan;
    this.#places = Array.from({ length: plan.size }, (_, at) => placeOf(at + 1));
    const length = Math.min(availableParallelism(), plan.size);
    this.#hosts = Array.from({ length }, () => this.#newHost());
  }

  /** Starts the standing members, and waits until each lists all. */
  async form(): Promise<void> {
    const [hosts, count, seed] = [this.#hosts, this.#plan.size, placeOf(1).address];
    for (const [at, host] of hosts.entries()) {
      const places = this.#places.filter((_, i) => i % hosts.length === at);
      await ask(host, { do: 'add', places, seed });
    }
    await askAll(hosts, { do: 'meet', count, seed });
    await askAll(hosts, { do: 'publish' });
    await askAll(hosts, { do: 'list', count });
  }

  idle(): Promise<Usage> {
    return usageOf(this.#hosts, () => delay(this.#plan.idleMs));
  }

  /** A new member starts, and stops again. */
  async round(): Promise<{ start: Event; stop: Event }> {
    const { size } = this.#plan;
    const place = placeOf(size + (this.#rounds += 1));
    const running = this.#places.map(({ address }) => address);
    const own = this.#newHost();
    try {
      await ask(own, { do: 'report' });
      await delay(LOADED_MS);
      const start = await this.#event(own, { do: 'start', place, running }, size + 1);
      // A start that has left its member without the others' instances would be cheap, and wrong.
      await ask(own, { do: 'list', count: size + 1 });
      return { start, stop: await this.#event(own, { do: 'stop' }, size) };
    } finally {
      own.kill();
    }
  }

  /** How often a standing member has dropped an instance from its list. */
  async removals(): Promise<number> {
    return sum((await askAll(this.#hosts, { do: 'report' })).map(({ removals }) => removals));
  }

  async end(): Promise<void> {
    await Promise.all(this.#hosts.map((host) => host.stop('SIGKILL')));
  }

  /** Gives `own` the order, after which all others must list `count` instances. */
  async #event(own: Host, order: Order, count: number): Promise<Event> {
    const before = await ask(own, { do: 'report' });
    let [doneMs, knownMs] = [NaN, NaN];
    const usage = await usageOf([...this.#hosts, own], async () => {
      const startedAt = performance.now();
      const elapsed = (): number => performance.now() - startedAt;
      [knownMs, doneMs] = await Promise.all([
        askAll(this.#hosts, { do: 'list', count }).then(elapsed),
        ask(own, order).then(elapsed),
      ]);
      await delay(this.#plan.tailMs);
    });
    const after = await ask(own, { do: 'report' });
    return { usage, ownCpuMs: after.cpuMs - before.cpuMs, doneMs, knownMs };
  }

  #newHost(): Host {
    return new Child(this.#plan.command, { messages: 'lines' });
  }
}

/** The mean of some events, less what the idle cluster uses in the same time. */
function figuresOf(name: string, events: readonly Event[], idle: Usage): Figures {
  const mean = (read: (event: Event) => number): number => sum(events.map(read)) / events.length;
  const net = COSTS.map((cost) => [
    `${name} ${cost}`,
    mean(({ usage }) => usage[cost] - (idle[cost] * usage.ms) / idle.ms),
  ]);
  const own = (['ownCpuMs', 'doneMs', 'knownMs'] as const).map((key) => [
    `${name} ${key}`,
    mean((event) => event[key]),
  ]);
  return Object.fromEntries([...net, ...own]) as Figures;
}

/** @throws Error if a process ends, or if some member's list stays wrong */
export async function play(plan: Plan): Promise<Figures> {
  const cluster = new Cluster(plan);
  try {
    await cluster.form();
    await delay(plan.restMs);
    // This round does not count. It lets the standing members compile their part.
    await cluster.round();
    await delay(plan.restMs);
    const removedBefore = await cluster.removals();
    const idle = await cluster.idle();
    const [starts, stops]: [Event[], Event[]] = [[], []];
    while (starts.length < plan.rounds) {
      const { start, stop } = await cluster.round();
      starts.push(start);
      stops.push(stop);
    }
    return {
      ...figuresOf('start', starts, idle),
      ...figuresOf('stop', stops, idle),
      'idle cpuMs': (idle.cpuMs * 1_000) / idle.ms,
      'idle bytes': (idle.bytes * 1_000) / idle.ms,
      'false removals': (await cluster.removals()) - removedBefore - plan.rounds * plan.size,
    };
  } finally {
    await cluster.end();
  }
}

import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

import { Child } from '../../testkit/child.ts';
import { nodeName } from '../framework/workload.ts';
import type { Span, Usage } from './idle.ts';
import { IdleCycle } from './idle.ts';
import type { Answer, Order, Place } from './orders.ts';
import { trafficSoFar } from './traffic.ts';

/* The processes of one side. The standing members share some of them. Any other member gets a new one. */

export type Host = Child<Order, Answer>;

/** One order has all rounds of a job's writes. */
const ORDER_LIMIT_MS = 1_200_000;
/** Between two samples of the idle cluster, for each process that they read. */
const SAMPLE_MS = 25;

export const ask = (host: Host, order: Order): Promise<Answer> =>
  host.ask(order, undefined, ORDER_LIMIT_MS);

export const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

/** The resident memory of a process: its present one, or its peak. */
export function residentBytes({ pid }: Host, field: 'VmRSS' | 'VmHWM' = 'VmRSS'): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return 1_024 * Number(new RegExp(`${field}:\\s*(\\d+)`).exec(status)?.[1]);
}

/** Reads the processor time of a process without waking it. Its own `stat` would round that to 10 ms. */
function cpuMsOf({ pid }: Host): number {
  const nanosOf = (thread: string): number =>
    parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'));
  return sum(readdirSync(`/proc/${pid}/task`).map(nanosOf)) / 1e6;
}

function usageSoFar(hosts: readonly Host[]): Usage {
  return { ms: performance.now(), cpuMs: sum(hosts.map(cpuMsOf)), ...trafficSoFar() };
}

export class Cluster {
  readonly hosts: readonly Host[];
  /** Of the standing members. */
  readonly places: readonly Place[];
  readonly #command: readonly string[];
  readonly #started: Host[] = [];
  #placed = 0;

  /** @param command - starts a process that follows `orders.ts` */
  constructor(command: readonly string[], size: number, processes: number) {
    this.#command = command;
    this.places = Array.from({ length: size }, () => this.newPlace());
    this.hosts = Array.from({ length: processes }, () => this.newHost());
  }

  get seed(): string {
    return this.places[0]!.address;
  }

  /** The namespace routes these addresses to loopback. */
  newPlace(): Place {
    const at = (this.#placed += 1);
    return { name: nodeName(at), address: `10.0.${Math.floor(at / 250)}.${(at % 250) + 1}` };
  }

  newHost(): Host {
    const host: Host = new Child(this.#command, { messages: 'lines' });
    this.#started.push(host);
    return host;
  }

  /** Gives an order to the processes of the standing members. */
  askAll(order: Order): Promise<Answer[]> {
    return Promise.all(this.hosts.map((host) => ask(host, order)));
  }

  /** Starts the standing members, and waits until each lists all. */
  async form(spreadMs: number): Promise<void> {
    const { hosts, seed } = this;
    for (const [at, host] of hosts.entries()) {
      const places = this.places.filter((_, i) => i % hosts.length === at);
      await ask(host, { do: 'add', places, seed });
    }
    await this.askAll({ do: 'meet', count: this.places.length, seed });
    const turnMs = spreadMs / this.places.length;
    await Promise.all(
      hosts.map((host, at) =>
        delay(at * turnMs).then(() => ask(host, { do: 'publish', spreadMs })),
      ),
    );
    await this.askAll({ do: 'list', count: this.places.length });
  }

  /** @returns the totals of the standing members and those of `others`, before and after `work` */
  async usageOf(others: readonly Host[], work: () => Promise<unknown>): Promise<Span> {
    const hosts = [...this.hosts, ...others];
    const before = usageSoFar(hosts);
    await work();
    return [before, usageSoFar(hosts)];
  }

  /** Watches the standing members for one cycle. */
  async idle(cycleMs: number): Promise<IdleCycle> {
    const samples: Usage[] = [];
    do {
      await delay(SAMPLE_MS * this.hosts.length);
      samples.push(usageSoFar(this.hosts));
    } while (samples.at(-1)!.ms < samples[0]!.ms + cycleMs);
    return new IdleCycle(samples, cycleMs);
  }

  /** How often a standing member has dropped an instance from its list. */
  async removals(): Promise<number> {
    return sum((await this.askAll({ do: 'report' })).map(({ removals }) => removals));
  }

  async end(): Promise<void> {
    await Promise.all(this.#started.map((host) => host.stop('SIGKILL')));
  }
}

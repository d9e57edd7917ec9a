import { setTimeout as delay } from 'node:timers/promises';

import { median } from '../../testkit/report/statistics.ts';
import type { Figures } from '../framework/bench.ts';
import type { Host } from './cluster.ts';
import { ask, Cluster, residentBytes, sum } from './cluster.ts';
import type { IdleCycle, Span } from './idle.ts';
import type { Place } from './orders.ts';

/* One run of one side: its jobs, one after the other, in one cluster. */

export const JOBS = ['start', 'stop', 'kill', 'write', 'join', 'idle'] as const;
export type Job = (typeof JOBS)[number];

/** What to run. */
export interface Plan {
  /** Starts a process that follows `orders.ts`. */
  readonly command: readonly string[];
  readonly jobs: readonly Job[];
  /** The standing members. */
  readonly size: number;
  /** How many processes those share. */
  readonly processes: number;
  /** How many starts, stops and joins count. */
  readonly rounds: number;
  readonly writesPerSecond: number;
  /** Of the large table. */
  readonly entries: number;
  /** The time over which our standing members publish their instances. */
  readonly spreadMs: number;
  /** Lets earlier gossip end. A member of Go that starts before that can wait 30 s for each peer that has not heard of it. */
  readonly restMs: number;
  /** After this long, all periodic exchanges repeat. The idle cluster is measured for as long. */
  readonly cycleMs: number;
  /** For how long the writes warm up, and then for how long they count. */
  readonly writeMs: number;
  /** How long an event still counts after all know of it, because gossip goes on repeating it. */
  readonly tailMs: number;
}

/** What happened once. */
interface Event {
  /** Of the whole cluster, including what it would have used while idle. */
  readonly usage: Span;
  /** Its other figures. */
  readonly figures: Figures;
}

/** A new process still compiles and collects for a moment after it has loaded its code. */
const LOADED_MS = 300;
const COSTS = ['cpuMs', 'bytes', 'dials'] as const;

class Jobs {
  readonly #plan: Plan;
  readonly #cluster: Cluster;

  constructor(plan: Plan, cluster: Cluster) {
    this.#plan = plan;
    this.#cluster = cluster;
  }

  /** A new member starts, and stops again. */
  async startAndStop(): Promise<{ start: Event; stop: Event }> {
    const own = await this.#newHost();
    const start = await this.#start(own, this.#cluster.newPlace());
    const stop = await this.#change(own, this.#plan.size, () => ask(own, { do: 'stop' }));
    own.kill();
    return { start, stop };
  }

  /** A new member starts, and its process is killed. */
  async kill(): Promise<Event> {
    const own = await this.#newHost();
    await this.#start(own, this.#cluster.newPlace());
    return this.#change(null, this.#plan.size, () => own.stop('SIGKILL'));
  }

  /** The members of half of the processes write in turn. Only the time after the warm-up counts, when any backlog is steady. */
  async write(): Promise<Event> {
    const { writesPerSecond: perSecond, writeMs, size } = this.#plan;
    const writers = this.#cluster.hosts.slice(0, Math.ceil(this.#plan.processes / 2));
    const count = Math.ceil(Math.max(size, (perSecond * writeMs) / 1_000) / writers.length);
    const order = { do: 'write', count, perSecond: perSecond / writers.length } as const;
    const writeIn = async (host: Host, at: number): Promise<number> => {
      await delay((at * 1_000) / perSecond);
      return (await ask(host, order)).sum ?? NaN;
    };
    const write = async (): Promise<number> => sum(await Promise.all(writers.map(writeIn)));
    let total = await write();
    const warmAt = Date.now();
    const usage = await this.#cluster.usageOf([], async () => (total = await write()));
    const lags = (await this.#cluster.askAll({ do: 'hold', sum: total })).map((it) => it.lags);
    const times = Object.keys(lags[0] ?? {}).filter((time) => Number(time) >= warmAt);
    const slowest = times.map((time) => Math.max(...lags.map((ofHost) => ofHost?.[time] ?? 0)));
    return { usage, figures: { times: count * writers.length, knownMs: median(slowest) } };
  }

  /** One member holds the large table. One new member after another joins its network, and stops again. */
  async joins(): Promise<Event[]> {
    const { entries: count, rounds, tailMs } = this.#plan;
    const [holder, place] = [await this.#newHost(), this.#cluster.newPlace()];
    await ask(holder, { do: 'enter', place, seed: this.#cluster.seed });
    await ask(holder, { do: 'fill', count });
    const events: Event[] = [];
    while (events.length < rounds) {
      const own = await this.#newHost();
      await ask(own, { do: 'enter', place: this.#cluster.newPlace(), seed: place.address });
      await delay(tailMs);
      let knownMs = NaN;
      const event = await this.#event(own, [holder], async (elapsed) => {
        knownMs = await ask(own, { do: 'fetch', count }).then(elapsed);
        // The whole tail would often meet Go's periodic exchange of this table.
        await delay(tailMs / 4);
      });
      const peakBytes = residentBytes(own, 'VmHWM');
      events.push({ ...event, figures: { ...event.figures, knownMs, peakBytes } });
      await ask(own, { do: 'stop' });
      own.kill();
    }
    await ask(holder, { do: 'stop' });
    holder.kill();
    return events;
  }

  async #newHost(): Promise<Host> {
    const host = this.#cluster.newHost();
    await ask(host, { do: 'report' });
    await delay(LOADED_MS);
    return host;
  }

  async #start(own: Host, place: Place): Promise<Event> {
    const running = this.#cluster.places.map(({ address }) => address);
    const count = this.#plan.size + 1;
    const event = await this.#change(own, count, () => ask(own, { do: 'start', place, running }));
    // A start that has left its member without the others' instances would be cheap, and wrong.
    await ask(own, { do: 'list', count });
    return { ...event, figures: { ...event.figures, ownBytes: residentBytes(own) } };
  }

  /** Calls `act`, after which all standing members must list `count` instances. */
  async #change(own: Host | null, count: number, act: () => Promise<unknown>): Promise<Event> {
    let [doneMs, knownMs] = [NaN, NaN];
    const { usage, figures } = await this.#event(own, [], async (elapsed) => {
      const known = this.#cluster.askAll({ do: 'list', count });
      [knownMs, doneMs] = await Promise.all([known.then(elapsed), act().then(elapsed)]);
      await delay(this.#plan.tailMs);
    });
    return { usage, figures: { ...figures, doneMs, knownMs } };
  }

  async #event(
    own: Host | null,
    others: readonly Host[],
    work: (elapsed: () => number) => Promise<void>,
  ): Promise<Event> {
    const ownCpuMs = async (): Promise<number> =>
      own === null ? NaN : (await ask(own, { do: 'report' })).cpuMs;
    const before = await ownCpuMs();
    const usage = await this.#cluster.usageOf(own === null ? others : [own, ...others], () => {
      const startedAt = performance.now();
      return work(() => performance.now() - startedAt);
    });
    return { usage, figures: { ownCpuMs: (await ownCpuMs()) - before } };
  }
}

/** The medians of a job's events, less what the idle cluster uses. They leave out one that has met a periodic task. */
function figuresOf(job: Job, events: readonly Event[], idle: IdleCycle): Figures {
  const all = events.map(({ usage, figures }): Figures => {
    const costs = COSTS.map((cost) => [cost, idle.above(usage, cost) / (figures['times'] ?? 1)]);
    return { ...figures, ...(Object.fromEntries(costs) as Figures) };
  });
  const read = (key: string): number => median(all.map((figures) => figures[key] ?? NaN));
  return Object.fromEntries(Object.keys(all[0] ?? {}).map((key) => [`${job} ${key}`, read(key)]));
}

/** @throws Error if a process ends, or if some member's list or table stays wrong */
export async function play(plan: Plan): Promise<Figures> {
  const cluster = new Cluster(plan.command, plan.size, plan.processes);
  const jobs = new Jobs(plan, cluster);
  const has = (job: Job): boolean => plan.jobs.includes(job);
  try {
    await cluster.form(plan.spreadMs);
    await delay(plan.restMs);
    // This round does not count. It lets the standing members compile their part.
    if (plan.jobs.some((job) => job !== 'idle' && job !== 'write')) await jobs.startAndStop();
    const removedBefore = await cluster.removals();
    const rounds = [];
    while ((has('start') || has('stop')) && rounds.length < plan.rounds)
      rounds.push(await jobs.startAndStop());
    // A young cluster is busier, so an earlier baseline would make the events look too cheap.
    const idle = await cluster.idle(plan.cycleMs);
    const figures: Record<string, number> = {
      'idle cpuMs': idle.perSecond('cpuMs'),
      'idle bytes': idle.perSecond('bytes'),
      'idle allBytes': sum(cluster.hosts.map((host) => residentBytes(host))),
    };
    const note = (job: Job, events: readonly Event[]): void =>
      void Object.assign(figures, figuresOf(job, events, idle));
    for (const job of ['start', 'stop'] as const)
      note(
        job,
        rounds.map((round) => round[job]),
      );
    if (has('join')) note('join', await jobs.joins());
    // A killed member is dialled for a day, so there is only one kill, and only the far dearer writes follow it. They
    // come last, because Go's backlog outlasts them.
    if (has('kill')) note('kill', [await jobs.kill()]);
    if (has('write')) note('write', [await jobs.write()]);
    const ended = rounds.length + (has('kill') ? 1 : 0);
    return {
      ...figures,
      removals: (await cluster.removals()) - removedBefore - ended * plan.size,
    };
  } finally {
    await cluster.end();
  }
}

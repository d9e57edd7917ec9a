import { setTimeout as delay } from 'node:timers/promises';

import { median } from '../../testkit/report/statistics.ts';
import type { Figures } from '../framework/bench.ts';
import type { Host } from './cluster.ts';
import { ask, Cluster, residentBytes, sum } from './cluster.ts';
import type { Span, Usage } from './idle.ts';
import { estimateOf } from './noise.ts';
import type { Answer, Place } from './orders.ts';

/* One run of one side: its jobs, one after the other, in one cluster. */

export const JOBS = ['start', 'stop', 'kill', 'write', 'aged', 'rare', 'join', 'idle'] as const;
export type Job = (typeof JOBS)[number];

/** The writes in a second of the job `rare`. */
export const RARE_PER_SECOND = 2;

/** What to run. */
export interface Plan {
  /** Starts a process that follows `orders.ts`. */
  readonly command: readonly string[];
  readonly jobs: readonly Job[];
  /** The standing members. */
  readonly size: number;
  /** How many processes those share. */
  readonly processes: number;
  /** How often each job is measured. */
  readonly rounds: number;
  readonly writesPerSecond: number;
  /** How many writes the members have seen before the jobs `aged` and `rare`. */
  readonly agedWrites: number;
  /** Of the large table. */
  readonly entries: number;
  /** The time over which our standing members publish their instances. */
  readonly spreadMs: number;
  /** Lets earlier gossip end. A member of Go that starts before that can wait 30 s for each peer that has not heard of it. */
  readonly restMs: number;
  /** After this long, all periodic exchanges repeat. The idle cluster is measured for as long. */
  readonly cycleMs: number;
  /** For how long the writes warm up. */
  readonly writeMs: number;
  /** How long an event still counts after all know of it, because gossip goes on repeating it. A quiet span is as long. */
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
/** The fewest writes in one round. */
const ROUND_WRITES = 20;
/** From 20 a second on, writes take links instead of packets, and would so age other code. */
const AGEING_PER_SECOND = 16;
const COSTS = ['cpuMs', 'bytes', 'dials'] as const;

class Jobs {
  readonly quietSpans: Span[] = [];
  readonly #plan: Plan;
  readonly #cluster: Cluster;
  #written = 0;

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

  /** The members write steadily. Each round is a span of that, after a warm-up in which any backlog becomes steady. */
  async writes(perSecond: number): Promise<Event[]> {
    const { restMs, rounds, tailMs, writeMs } = this.#plan;
    const times = Math.max(ROUND_WRITES, Math.ceil((perSecond * tailMs) / 1_000));
    const warmUp = Math.ceil((perSecond * writeMs) / 1_000);
    await this.quiet();
    const startedAt = performance.now();
    // The rounds begin and end halfway between two writes.
    const untilWrite = (count: number): Promise<void> =>
      delay(Math.max(0, startedAt + ((count - 0.5) * 1_000) / perSecond - performance.now()));
    const spans: Span[] = [];
    const measure = async (): Promise<number> => {
      await untilWrite(warmUp);
      const warmAt = Date.now();
      while (spans.length < rounds) {
        const end = warmUp + (spans.length + 1) * times;
        spans.push(await this.#cluster.usageOf([], () => untilWrite(end)));
      }
      return warmAt;
    };
    // One more write keeps the end of the order out of the last round.
    const writing = this.#write(warmUp + rounds * times + 1, perSecond);
    const [lags, warmAt] = await Promise.all([writing, measure()]);
    const counted = Object.keys(lags[0] ?? {}).filter((time) => Number(time) >= warmAt);
    const slowest = counted.map((time) => Math.max(...lags.map((ofHost) => ofHost?.[time] ?? 0)));
    // Go's backlog outlasts the writes.
    await delay(restMs);
    await this.quiet();
    return spans.map((usage) => ({ usage, figures: { times, knownMs: median(slowest) } }));
  }

  /** Writes until the members have seen so many writes that Node.js has optimized the code for them. */
  async age(): Promise<void> {
    const { agedWrites, restMs } = this.#plan;
    if (this.#written >= agedWrites) return;
    await this.#write(agedWrites - this.#written, AGEING_PER_SECOND);
    await delay(restMs);
  }

  /** Measures the cluster while nothing happens. Each event needs such a span on both sides. */
  async quiet(): Promise<void> {
    this.quietSpans.push(await this.#cluster.usageOf([], () => delay(this.#plan.tailMs)));
  }

  /** The members of half of the processes write in turn, each at least once. @returns the lags in each process */
  async #write(least: number, perSecond: number): Promise<Answer['lags'][]> {
    const writers = this.#cluster.hosts.slice(0, Math.ceil(this.#plan.processes / 2));
    const count = Math.ceil(Math.max(this.#plan.size, least) / writers.length);
    const order = { do: 'write', count, perSecond: perSecond / writers.length } as const;
    const writeIn = async (host: Host, at: number): Promise<number> => {
      await delay((at * 1_000) / perSecond);
      return (await ask(host, order)).sum ?? NaN;
    };
    const total = sum(await Promise.all(writers.map(writeIn)));
    this.#written += count * writers.length;
    return (await this.#cluster.askAll({ do: 'hold', sum: total })).map(({ lags }) => lags);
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
    await delay(tailMs);
    await this.quiet();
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
    await this.quiet();
    const before = await ownCpuMs();
    const usage = await this.#cluster.usageOf(own === null ? others : [own, ...others], () => {
      const startedAt = performance.now();
      return work(() => performance.now() - startedAt);
    });
    return { usage, figures: { ownCpuMs: (await ownCpuMs()) - before } };
  }
}

/** The medians of a job's events. A cost is less what the idle cluster uses, and has the ends of its interval too. */
function figuresOf(
  job: Job,
  events: readonly Event[],
  costOf: (usage: Span, cost: keyof Usage) => number,
): Figures {
  const result: Record<string, number> = {};
  for (const key of Object.keys(events[0]?.figures ?? {}))
    result[`${job} ${key}`] = median(events.map(({ figures }) => figures[key] ?? NaN));
  for (const cost of COSTS) {
    const rounds = events.map(
      ({ usage, figures }) => costOf(usage, cost) / (figures['times'] ?? 1),
    );
    const { low, middle, high } = estimateOf(rounds);
    const key = `${job} ${cost}`;
    Object.assign(result, { [key]: middle, [`${key} low`]: low, [`${key} high`]: high });
  }
  return result;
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
    if ((['start', 'stop', 'kill', 'join'] as const).some(has)) await jobs.startAndStop();
    const removedBefore = await cluster.removals();
    const rounds = [];
    while ((has('start') || has('stop')) && rounds.length < plan.rounds)
      rounds.push(await jobs.startAndStop());
    await jobs.quiet();
    const idle = await cluster.idle(plan.cycleMs);
    const figures: Record<string, number> = {
      'idle cpuMs': idle.perSecond('cpuMs'),
      'idle bytes': idle.perSecond('bytes'),
      'idle allBytes': sum(cluster.hosts.map((host) => residentBytes(host))),
    };
    const costOf = (usage: Span, cost: keyof Usage): number =>
      idle.costOf(usage, jobs.quietSpans, cost);
    const note = (job: Job, events: readonly Event[]): void =>
      void Object.assign(figures, figuresOf(job, events, costOf));
    for (const job of ['start', 'stop'] as const)
      note(
        job,
        rounds.map((round) => round[job]),
      );
    if (has('join')) note('join', await jobs.joins());
    // A killed member is dialled for a day, so only the far dearer writes follow the kills.
    const kills = [];
    while (has('kill') && kills.length < plan.rounds) kills.push(await jobs.kill());
    await jobs.quiet();
    note('kill', kills);
    if (has('write')) note('write', await jobs.writes(plan.writesPerSecond));
    if (has('aged') || has('rare')) await jobs.age();
    if (has('aged')) note('aged', await jobs.writes(plan.writesPerSecond));
    if (has('rare')) note('rare', await jobs.writes(RARE_PER_SECOND));
    const ended = rounds.length + kills.length;
    return {
      ...figures,
      removals: (await cluster.removals()) - removedBefore - ended * plan.size,
    };
  } finally {
    await cluster.end();
  }
}

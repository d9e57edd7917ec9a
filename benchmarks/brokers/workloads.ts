import { median, quantile } from '../../testkit/report/statistics.ts';
import { pause } from '../clusters/cluster.ts';
import type { AnyBench, Extent, Figures } from '../framework/bench.ts';
import { benchOf, check } from '../framework/bench.ts';
import { FULL_BUDGET_MS, medianOf } from '../framework/passes.ts';
import { rotated, runOnce } from '../framework/runs.ts';
import type { Routing } from './clients/client.ts';
import type { Load } from './pacing.ts';
import type { Part, Workload } from './parts.ts';
import { followedTable, freshName } from './parts.ts';
import type { Round, Worker } from './processes.ts';
import { Processes } from './processes.ts';
import { HTTP_SERVICE } from './service.ts';
import type { System } from './worker.ts';

/*
 * What services do with sessions, tables, presence, channels and socket.io. One run of a workload starts the processes of
 * all systems, warms them up, and plays its parts one after the other. The systems take turns with each part, so that a
 * change in the machine's speed affects all of them. A part's figures are named `PART.FIGURE`.
 */

/** A load of `seconds` at a steady rate. */
const steady = (bytes: number, perSecond: number, seconds: number): Load => {
  return { bytes, perSecond, count: perSecond * seconds };
};

const scaled = (load: Load, scale: number): Load => {
  return { ...load, count: Math.max(1, Math.round(load.count * scale)) };
};

function figuresOf({ cpuMicros, tookMs, delays }: Round): Figures {
  return {
    cpu: cpuMicros,
    ns: (1e6 * tookMs) / delays.length,
    p50: quantile(delays, 0.5),
    p99: quantile(delays, 0.99),
  };
}

const writes =
  (full: Load): Part =>
  async (processes, scale) => {
    const { first, others, workers } = processes;
    const [load, table] = [scaled(full, scale), await followedTable(processes)];
    const copiesSent = async (): Promise<number> => {
      const each = await Promise.all(workers.map((worker) => worker.call('copiesSent')));
      return each.reduce<number>((sum, count) => sum + (count ?? 0), 0);
    };
    const before = await copiesSent();
    const round = await processes.round(others, load.count, () => first.call('write', table, load));
    const copies = ((await copiesSent()) - before) / load.count / others.length;
    return { ...figuresOf(round), ...(processes.system === 'ours' && { copies }) };
  };

const idleSecond: Part = async (processes, scale) => {
  const startedAt = performance.now();
  const cpuMicros = await processes.cpuMicrosOf(() => pause(5_000 * scale));
  return { cpu: (1_000 * cpuMicros) / (performance.now() - startedAt) };
};

/** Ten writes a second in rounds of half a minute. V8 takes minutes to optimise code that runs this rarely. */
const rareWrites: Part = async (processes, scale) => {
  const rounds: Figures[] = [];
  // The gossip about the start is no cost of the writes.
  await pause(8_000 * scale);
  while (rounds.length < 19) rounds.push(await writes(steady(100, 10, 30))(processes, scale));
  const first = (name: string): number => rounds[0]?.[name] ?? NaN;
  const later = (name: string): number => median(rounds.slice(16).map((each) => each[name] ?? NaN));
  return {
    firstCpu: first('cpu'),
    firstP50: first('p50'),
    laterCpu: later('cpu'),
    laterP50: later('p50'),
  };
};

const confirmedWrites: Part = async (processes, scale) => {
  const load = scaled({ bytes: 100, count: 3_000 }, scale);
  const table = freshName();
  let durations: number[] = [];
  const cpuMicros = await processes.cpuMicrosOf(async () => {
    durations = await processes.first.call('writeConfirmed', table, load);
  });
  return { cpu: cpuMicros / load.count, p50: median(durations.slice(durations.length / 2)) };
};

const smallBehindLarge: Part = async (processes, scale) => {
  const [large, small] = [await followedTable(processes), await followedTable(processes)];
  const load = scaled(steady(1_000_000, 4, 2), scale);
  const send = (): Promise<number> => processes.first.call('writeBehind', large, small, load);
  return figuresOf(await processes.round(processes.others, load.count, send));
};

/** We delete the entry of a user 10 s after the leave, in a second write. That belongs to the leave's cost. The peers defer nothing. */
const AFTER_LEAVES_MS = 12_000;

/** Users connect to all processes at once, and then disconnect. Every process watches them all. */
async function comeAndGo(processes: Processes, users: number, afterMs: number): Promise<Figures> {
  const { workers } = processes;
  const each = Math.ceil(users / workers.length);
  const total = each * workers.length;
  const measure = async (
    goal: number,
    tailMs: number,
    act: (worker: Worker) => Promise<unknown>,
  ): Promise<[cpuMicros: number, tookMs: number]> => {
    let tookMs = 0;
    const cpuMicros = await processes.cpuMicrosOf(async () => {
      const start = performance.now();
      await Promise.all(workers.map(act));
      await Promise.all(workers.map((worker) => worker.call('untilOnline', goal)));
      tookMs = performance.now() - start;
      await pause(tailMs);
    });
    return [cpuMicros / total, tookMs];
  };
  const [joinCpu, joinMs] = await measure(total, 0, (worker) => worker.call('bringOnline', each));
  const [leaveCpu, leaveMs] = await measure(0, afterMs, (worker) => worker.call('takeOffline'));
  return { joinCpu, joinMs, leaveCpu, leaveMs };
}

interface Audience {
  readonly channels?: number;
  readonly listeners?: number;
  readonly routing?: Routing;
}

const messages =
  (full: Load, { channels = 1, listeners = Infinity, routing = 'all' }: Audience = {}): Part =>
  async (processes, scale) => {
    const load = scaled(full, scale);
    const subjects = Array.from({ length: channels }, freshName);
    const receivers = processes.others.slice(0, listeners);
    await Promise.all(receivers.map((worker) => worker.call('subscribe', subjects, routing)));
    const send = (): Promise<number> => processes.first.call('publish', subjects, routing, load);
    return figuresOf(await processes.round(receivers, load.count, send));
  };

const requests: Part = async (processes, scale) => {
  await processes.others[0]?.call('serve');
  const load = scaled({ bytes: 100, count: 6_000 }, scale);
  let durations: number[] = [];
  const cpuMicros = await processes.cpuMicrosOf(async () => {
    durations = await processes.first.call('request', load);
  });
  return { cpu: cpuMicros / load.count, p50: median(durations) };
};

const toOne = (load: Load): Part => messages(load, { listeners: 1, routing: 'watchers' });

async function startChat({ workers }: Processes, routing: Routing): Promise<void> {
  await Promise.all(workers.map((worker, at) => worker.call('startChat', routing, `room${at}`)));
  // The Redis adapters do not say when they have subscribed.
  await pause(500);
}

/** The first server emits to the room whose only client is on the server `home`. */
const emits =
  (home: number, full: Load): Part =>
  async (processes, scale) => {
    const load = scaled(full, scale);
    const send = (): Promise<number> => processes.first.call('emit', `room${home}`, load);
    return figuresOf(
      await processes.round(processes.workers.slice(home, home + 1), load.count, send),
    );
  };

/** The first server calls `fetchSockets()` in loops, while the last one is killed or frozen. */
const fault =
  (signal: 'SIGKILL' | 'SIGSTOP'): Part =>
  async (processes) => {
    const { first, workers } = processes;
    await startChat(processes, 'all');
    const before = await first.call('fetchSockets', 500);
    const isWhole = before.counts.every((count) => count === workers.length);
    check(isWhole && before.failed === 0, 'all sockets in every answer');
    const asking = first.call('fetchSockets', 1_500);
    await pause(500);
    workers.at(-1)?.child.kill(signal);
    const { counts, failed, longestMs } = await asking;
    workers.at(-1)?.child.kill();
    const hasSurvivors = counts.every((count) => count >= workers.length - 1);
    check(hasSurvivors, 'the sockets of the surviving servers');
    return { failed, longestMs };
  };

const WORKLOADS: Readonly<Record<string, Workload>> = {
  'load-service': HTTP_SERVICE,
  'load-tables': {
    warmUp: async (processes) => {
      await writes(steady(2_000, 2_000, 1))(processes, 1);
      return writes(steady(100, 5_000, 2))(processes, 1);
    },
    parts: {
      idle: idleSecond,
      'small-10': writes(steady(100, 10, 6)),
      'small-100': writes(steady(100, 100, 3)),
      'small-2000': writes(steady(100, 2_000, 2)),
      'medium-200': writes(steady(1_200, 200, 2)),
      'large-40': writes(steady(20_000, 40, 2)),
      'large-300': writes(steady(20_000, 300, 2)),
      confirmed: confirmedWrites,
      behind: smallBehindLarge,
      flood: writes({ bytes: 100, count: 30_000 }),
    },
  },
  'load-replicas': {
    warmUp: confirmedWrites,
    isReplicated: true,
    parts: { confirmed: confirmedWrites },
  },
  'load-lasting': { warmUp: null, parts: { rare: rareWrites } },
  'load-presence': {
    warmUp: async (processes) => {
      for (const worker of processes.workers) await worker.call('watchOnline');
      return comeAndGo(processes, 1_000, 0);
    },
    parts: {
      users: (processes, scale) =>
        comeAndGo(processes, 50_000 * scale, processes.system === 'ours' ? AFTER_LEAVES_MS : 0),
    },
  },
  'load-channels': {
    warmUp: messages(steady(100, 20_000, 1), { channels: 2 }),
    parts: {
      one: messages(steady(100, 20_000, 1.5)),
      fifty: messages(steady(100, 20_000, 1.5), { channels: 50 }),
      large: messages(steady(16_384, 500, 1.5)),
      paced: messages(steady(100, 1_000, 2)),
      flood: messages({ bytes: 100, count: 100_000 }),
      requests,
    },
  },
  'load-watchers': {
    warmUp: toOne(steady(100, 10_000, 1)),
    parts: { small: toOne(steady(100, 2_000, 1.5)), large: toOne(steady(16_384, 300, 1.5)) },
  },
  'load-rooms': {
    warmUp: async (processes) => {
      await startChat(processes, 'watchers');
      await emits(0, steady(1_000, 4_000, 0.5))(processes, 1);
      return emits(1, steady(1_000, 4_000, 0.5))(processes, 1);
    },
    parts: {
      here: emits(0, steady(1_000, 1_000, 1.5)),
      other: emits(1, steady(1_000, 1_000, 1.5)),
    },
  },
  'load-faults': { warmUp: null, parts: { killed: fault('SIGKILL'), frozen: fault('SIGSTOP') } },
};

/** The length of the pass that warms a part up, to that of the measured pass. */
const WARM_UP_SCALE = 0.5;

/** One run of a workload. */
export interface LoadRun extends Pick<Extent, 'size' | 'budgetMs'> {
  readonly bench: string;
  /** The systems, each with the parts that it plays. */
  readonly sides: readonly { readonly system: System; readonly parts?: Extent['parts'] }[];
  /** The folder with the peers' clients. */
  readonly packages: string;
  /** Counted from 0. It decides which system begins. */
  readonly run: number;
}

/** Runs a workload once, on new processes. @returns the figures of each system */
export async function playWorkload(load: LoadRun): Promise<Figures[]> {
  const { bench, size, budgetMs, sides, packages, run } = load;
  const workload = WORKLOADS[bench];
  if (workload === undefined) throw new Error(`unknown benchmark ${bench}`);
  const { warmUp, isSteady = false } = workload;
  const replicas = workload.isReplicated ? size - 1 : 0;
  const setups = sides.map(({ system }) => ({ system, size, replicas, packages }));
  const parts = rotated(Object.entries(workload.parts), isSteady ? run : 0);
  const scale = budgetMs / FULL_BUDGET_MS;
  const figures = sides.map((): Record<string, number> => ({}));
  const playersOf = (part: string): number[] =>
    [...sides.keys()].filter((at) => sides[at]!.parts?.includes(part) ?? true);
  const note = (at: number, part: string, found: Figures): void => {
    for (const [name, value] of Object.entries(found)) figures[at]![`${part}.${name}`] = value;
  };
  if (warmUp === null) {
    for (const [part, play] of parts) {
      for (const at of rotated(playersOf(part), run))
        note(at, part, await Processes.use(setups[at]!, (fresh) => play(fresh, scale)));
    }
    return figures;
  }
  await Processes.useAll(setups, async (running) => {
    await runOnce(running, run, (side) => warmUp(side, 1));
    for (const [part, play] of parts) {
      const players = playersOf(part);
      const pass = (turn: number, length: number): Promise<Figures[]> =>
        runOnce(players, run + turn, (at) => play(running[at]!, length));
      if (!isSteady) await pass(0, WARM_UP_SCALE * scale);
      const count = scale < 1 ? 1 : (workload.passes?.[part] ?? 1);
      const passes: Figures[][] = [];
      while (passes.length < count) passes.push(await pass(passes.length, scale));
      for (const [place, at] of players.entries())
        note(at, part, medianOf(passes.map((found) => found[place]!)));
    }
  });
  return figures;
}

/** Our side of the workloads by itself, for profiles. */
export const LOAD_BENCHES: readonly AnyBench[] = Object.keys(WORKLOADS).map((bench) => {
  const play = async (_: unknown, { size, budgetMs, parts }: Extent): Promise<Figures> => {
    const sides = [{ system: 'ours', parts }] as const;
    return (await playWorkload({ bench, size, budgetMs, sides, packages: '', run: 0 }))[0]!;
  };
  return benchOf({ name: bench, subject: {}, play });
});

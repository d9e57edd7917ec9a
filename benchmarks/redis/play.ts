import { quantile } from '../../testkit/report/statistics.ts';
import type { Figures } from '../framework/bench.ts';
import { check } from '../framework/bench.ts';
import { pause } from '../clusters/cluster.ts';
import type { Order, Told } from './member.ts';
import { Process } from './process.ts';

/**
 * One process publishes and the others subscribe. Measures latency to the last subscriber at 1,000 messages a second,
 * then maximum throughput. Every message must reach every subscriber.
 */

const PACE: Order = { do: 'pace', count: 5_000, everyMs: 1 };
const WARM_UP: Order = { do: 'pace', count: 2_000, everyMs: 1 };
const FLOOD: Order = { do: 'flood', durationMs: 2_000 };
const PATIENCE_MS = 60_000;

type Member = Process<Order, Told>;

/** Starts processes of one kind and measures them. @param where - the server's port; empty for ours */
export async function playChannels(
  kind: 'ours' | 'redis',
  size: number,
  where: string,
): Promise<Figures> {
  const processes: Member[] = [];
  try {
    for (let at = 0; at < size; at += 1) {
      const seed = kind === 'redis' ? where : (processes[0]?.told.address ?? '');
      processes.push(await Process.start('./member.js', [kind, seed]));
    }
    const deadline = performance.now() + PATIENCE_MS;
    while (!(await knowAll(processes))) {
      check(performance.now() < deadline, 'the processes know each other');
      await pause(50);
    }
    const [publisher, ...others] = processes as [Member, ...Member[]];
    await round(publisher, others, WARM_UP);
    const paced = await round(publisher, others, PACE);
    const slowest = paced.delays[0]?.map((_, at) => {
      return Math.max(...paced.delays.map((each) => each[at] as number));
    });
    await round(publisher, others, FLOOD);
    const flood = await round(publisher, others, FLOOD);
    return {
      'p50-ms': quantile(slowest ?? [], 0.5),
      'p99-ms': quantile(slowest ?? [], 0.99),
      'message-ns': (flood.tookMs / flood.count) * 1e6,
    };
  } finally {
    for (const each of processes) each.kill();
  }
}

/** Polled only before the rounds, so that it does not disturb them. */
async function knowAll(processes: readonly Member[]): Promise<boolean> {
  const told = await Promise.all(processes.map((each) => each.ask({ do: 'peers' }, 'peers')));
  return told.every(({ peers = 0 }) => peers >= processes.length);
}

interface Round {
  readonly count: number;
  /** From the first publish until the last process has the last message. */
  readonly tookMs: number;
  /** By process and message. */
  readonly delays: readonly (readonly number[])[];
}

async function round(publisher: Member, others: readonly Member[], order: Order): Promise<Round> {
  const { published } = await publisher.ask(order, 'published');
  check(published !== undefined && published.count > 0, 'messages were published');
  const { count = 0, from = 0 } = published ?? {};
  const heard: NonNullable<Told['heard']>[] = [];
  for (const other of others) {
    let told = await other.ask({ do: 'report' }, 'heard');
    const delays = [...(told.heard?.delays ?? [])];
    while (delays.length < count) {
      await pause(50);
      told = await other.ask({ do: 'report' }, 'heard');
      for (const [at, delay] of (told.heard?.delays ?? []).entries()) delays[at] ??= delay;
    }
    check(delays.length === count && !delays.includes(undefined as never), 'every message arrived');
    heard.push({ delays, lastAt: told.heard?.lastAt ?? 0 });
  }
  await publisher.ask({ do: 'report' }, 'heard');
  const lastAt = Math.max(...heard.map((each) => each.lastAt));
  return { count, tookMs: lastAt - from, delays: heard.map(({ delays }) => delays) };
}

import type { Clock } from '../../runtime/index.ts';
import { formatAddress, printable, sleep, VERSION } from '../../runtime/index.ts';
import type { StatsContext } from '../stats.ts';
import { collectStats } from '../stats.ts';
import type { PingContext } from '../probe/pinger.ts';
import type { AnswerLine } from './query.ts';

export type StatusContext = StatsContext & PingContext;

/** Starts to record warnings. @returns the function that reports them and the member's health */
export function statusReporter(context: StatusContext): () => Promise<Iterable<AnswerLine>> {
  const { config, counters, delegates, events, keyring, local, loopHealth } = context;
  const { clock } = context.ports;
  const startedAt = clock.now();
  const recent: { at: number; warning: string; message: string }[] = [];
  const keep = (warning: string, message: string): void => {
    recent.push({ at: clock.now(), warning, message });
    if (recent.length > MAX_WARNINGS) recent.shift();
  };
  events.listeners.on('warning', ({ code, message }) => keep(code, message));
  events.listeners.on('nameConflict', ({ existing, claimed }) => {
    const text = `the name ${existing.name} is used by both ${formatAddress(existing)} and ${formatAddress(claimed)}`;
    keep('NAME_CONFLICT', printable(text));
  });
  return async () => lines(await loopDelay(clock));

  function* lines(loopDelayMs: number): Generator<AnswerLine, void> {
    const { healthScore, limits, members, suspects } = collectStats(context);
    const now = clock.now();
    const { probe, gossip, suspicion } = config;
    yield {
      member: local.name,
      version: VERSION,
      uptimeMs: Math.round(now - startedAt),
      loopDelayMs: Math.round(loopDelayMs),
      stalls: { ...loopHealth.stalls, agoMs: Math.round(now - loopHealth.lastStallAt) },
      healthScore,
      members,
      packetBytes: context.sender.packetBytes,
      traffic: {
        packetsIn: counters.get('packets.received'),
        packetsOut: counters.get('packets.sent'),
        bytesIn: counters.get('packets.receivedBytes') + counters.get('streams.receivedBytes'),
        bytesOut: counters.get('packets.sentBytes') + counters.get('streams.sentBytes'),
      },
      timings: {
        'probe.intervalMs': probe.intervalMs,
        'probe.timeoutMs': probe.timeoutMs,
        'gossip.intervalMs': gossip.intervalMs,
        'suspicion.mult': suspicion.mult,
      },
      keys: keyring.list().map(({ fingerprint, isPrimary }) => ({ fingerprint, isPrimary })),
    };
    for (const [limit, use] of Object.entries(limits)) yield { limit, ...use };
    for (const { at, ...warning } of recent) yield { ...warning, agoMs: Math.round(now - at) };
    yield* Object.entries(suspects)
      .slice(0, MAX_SUSPECTS)
      .map(([suspect, by]) => ({ suspect, by }));
    yield* delegates.above?.status() ?? [];
  }
}

/** Measures event loop delay as the worst of a few samples. */
async function loopDelay(clock: Clock): Promise<number> {
  let worstMs = 0;
  for (let i = 0; i < SAMPLES; i += 1) {
    const dueAt = clock.now() + SAMPLE_MS;
    await sleep(clock, SAMPLE_MS);
    worstMs = Math.max(worstMs, clock.now() - dueAt);
  }
  return worstMs;
}

const SAMPLES = 3;
const SAMPLE_MS = 10;
/** The number of recent warnings kept. */
const MAX_WARNINGS = 32;
const MAX_SUSPECTS = 256;

import type { Clock } from '../../runtime/index.ts';
import { namesChecksum, sleep, VERSION } from '../../runtime/index.ts';
import type { KeysContext } from '../keys/key-manager.ts';
import type { MajorityContext } from '../keys/majority.ts';
import { reportOf } from '../key-state/outgoing.ts';
import type { AnswerLine, PingContext, Uses } from '../../memberlist/index.ts';
import type { StatsContext } from '../stats.ts';
import { collectStats } from '../stats.ts';
import { isMember } from '../../memberlist/index.ts';
import type { Journal } from './journal.ts';
import type { LimitLine, StatusHead, SuspectLine } from './lines.ts';

export type StatusContext = Uses<
  'config' | 'counters' | 'delegates' | 'keyring' | 'local' | 'loopHealth' | 'ports' | 'table'
> &
  KeysContext &
  MajorityContext &
  StatsContext &
  PingContext;

/** Returns the function that reports the member's health and warnings. */
export function statusReporter(
  context: StatusContext,
  journal: Journal,
): (signal: AbortSignal) => Promise<Iterable<AnswerLine>> {
  const { config, counters, delegates, keyring, local, loopHealth, table } = context;
  const { clock } = context.ports;
  const startedAt = clock.now();
  return async (signal) => lines(await loopDelay(clock, signal));

  function* lines(loopDelayMs: number): Generator<AnswerLine, void> {
    const { healthScore, limits, members, refusedBy, suspects } = collectStats(context);
    const { lastLong } = loopHealth;
    const now = clock.now();
    const { probe, gossip, suspicion } = config;
    const head: StatusHead = {
      member: local.name,
      version: VERSION,
      uptimeMs: Math.round(now - startedAt),
      loopDelayMs: Math.round(loopDelayMs),
      stalls: { ...loopHealth.stalls, agoMs: Math.round(now - loopHealth.lastStallAt) },
      lastMinute: loopHealth.lastMinute(now),
      lastLong: lastLong && { stallMs: lastLong.stallMs, agoMs: now - lastLong.endedAt },
      healthScore,
      members,
      membersChecksum: namesChecksum(table.all().filter(isMember)),
      refusedBy,
      hasLeft: !isMember(local),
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
      ...reportOf(context.keyManager.store.keys),
      ...context.keyManager.fileReport(),
      absent: [
        ...context.absent.names(),
        ...context.table.peers().flatMap(({ name, state }) => (state === 'suspect' ? name : [])),
      ],
      isOutnumbered: context.absent.isOutnumbered,
    };
    yield head;
    for (const [limit, use] of Object.entries(limits)) yield { limit, ...use } satisfies LimitLine;
    yield* journal.warnings();
    yield* journal.notes();
    yield* Object.entries(suspects)
      .slice(0, MAX_SUSPECTS)
      .map(([suspect, by]): SuspectLine => ({ suspect, by }));
    yield* delegates.above?.status() ?? [];
  }
}

/** Measures event loop delay as the worst of a few samples. */
async function loopDelay(clock: Clock, signal: AbortSignal): Promise<number> {
  let worstMs = 0;
  for (let i = 0; i < SAMPLES; i += 1) {
    const dueAt = clock.now() + SAMPLE_MS;
    await sleep(clock, SAMPLE_MS, signal);
    worstMs = Math.max(worstMs, clock.now() - dueAt);
  }
  return worstMs;
}

const SAMPLES = 3;
const SAMPLE_MS = 10;
const MAX_SUSPECTS = 256;

import { randomFraction, sleep } from '../../runtime/index.ts';
import type { Peer, PingContext, StreamOutcome, Uses } from '../../memberlist/index.ts';
import { isMember, packetSizes } from '../../memberlist/index.ts';
import type { LostMembers } from '../join/lost-members.ts';
import type { PathLine } from './lines.ts';

export type PathContext = Uses<'config' | 'ports' | 'table'> &
  PingContext & { readonly rejoin: { readonly lost: LostMembers } };

/**
 * Tests the paths to peers with small packets, a stream and full-size packets. The results never cause a
 * suspicion. Only members and failed members are contacted, a few at a time.
 *
 * @param names - the members to test; other names are skipped
 */
export async function* probePaths(
  context: PathContext,
  names: readonly unknown[],
  signal: AbortSignal,
): AsyncGenerator<PathLine, void> {
  const records = names.slice(0, MAX_PROBED_MEMBERS).flatMap((name): Peer | [] => {
    const record = context.table.get(String(name));
    if (record !== undefined && isMember(record)) return record.isLocal ? [] : record;
    return context.rejoin.lost.get(String(name)) ?? [];
  });
  for (let at = 0; at < records.length; at += CONCURRENCY) {
    const some = records.slice(at, at + CONCURRENCY);
    yield* await Promise.all(some.map((record) => probePath(context, record, signal)));
  }
}

async function probePath(
  context: Uses<'config' | 'ports'> & PingContext,
  record: Peer,
  signal: AbortSignal,
): Promise<PathLine> {
  const { maxPacketBytes, probe } = context.config;
  const ping = async (packetBytes: number | null): Promise<number | null> => {
    for (let tries = 0; tries < TRIES; tries += 1) {
      const roundTripMs = await new Promise<number | null>((resolve) => {
        context.pinger.ping(record, probe.timeoutMs, resolve, packetBytes);
      });
      if (roundTripMs !== null) return roundTripMs;
    }
    return null;
  };
  const stream = tryStream(context, record, signal);
  const udpMs = await ping(null);
  let packetBytes: number | null = null;
  for (const size of udpMs === null ? [] : packetSizes(context.config)) {
    if (packetBytes === null && (await ping(size)) !== null) packetBytes = size;
  }
  return { to: record.name, udpMs, tcp: await stream, packetBytes, maxPacketBytes };
}

/**
 * Pings a peer over a stream. All members run their tests at once, so the peer may drop a connection because it has too
 * many. A ping that ends early without an answer is therefore tried again.
 */
async function tryStream(
  context: Uses<'config' | 'ports'> & PingContext,
  record: Peer,
  signal: AbortSignal,
): Promise<StreamOutcome> {
  const { clock, random } = context.ports;
  const { timeoutMs } = context.config.probe;
  const endsAt = clock.now() + TRIES * timeoutMs;
  for (let tries = 1; ; tries += 1) {
    const outcome = await new Promise<StreamOutcome>((resolve) => {
      context.pinger.streamPing(record, endsAt - clock.now(), resolve);
    });
    if (outcome !== 'silent' || tries === TRIES || endsAt - clock.now() < timeoutMs) return outcome;
    await sleep(clock, (randomFraction(random) * timeoutMs) / 2, signal).catch(() => undefined);
    if (signal.aborted) return outcome;
  }
}

/** Maximum members probed per query. */
const MAX_PROBED_MEMBERS = 50;
const CONCURRENCY = 8;
/** How often a ping is tried. A working path is unlikely to lose this many packets in a row. */
const TRIES = 4;

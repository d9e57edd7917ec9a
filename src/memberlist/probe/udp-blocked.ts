import type { Uses } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import { isMember } from '../members/member.ts';
import type { PingContext } from '../packets/pinger.ts';

/**
 * Distinguishes a blocked UDP port from a busy machine.
 *
 * If a member answers only the stream probe, it may just be slow or have lost a packet. So it gets ten more
 * pings, each with four times the usual timeout. If all fail and a final stream ping succeeds, UDP is blocked.
 */
export function checkUdpBlocked(
  context: Uses<'config' | 'local' | 'ports' | 'reachability' | 'warn'> & PingContext,
  peer: MemberRecord,
  done: () => void,
): void {
  const { config, local, pinger, ports, reachability, warn } = context;
  const begunAt = ports.clock.now();
  const timeoutMs = TIMEOUT_MULTIPLIER * config.probe.timeoutMs;
  const times = { timeoutMs: PINGS * timeoutMs, tries: PINGS, retryMs: timeoutMs };
  pinger.check(peer, times, (hasAnswered) => {
    if (hasAnswered || !isMember(peer)) return done();
    // UDP is not blocked if the peer's packets arrive but are encrypted with a key that we lack.
    if (reachability.wasUndecryptable(peer, begunAt)) return done();
    pinger.streamPing(peer, timeoutMs, (outcome) => {
      done();
      if (outcome === 'answered') warn.udpBlocked(peer, local.address);
    });
  });
}

const PINGS = 10;
const TIMEOUT_MULTIPLIER = 4;

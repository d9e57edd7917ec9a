import { probeIntervalMs, pushPullScaleMs } from '../members/formulas.ts';
import { isMember } from '../members/member.ts';
import type { MemberlistConfig } from '../config/config.ts';
import type { MemberRecord } from '../members/member.ts';
import type { Ports } from '../config/ports.ts';
import type { Warnings } from '../warnings.ts';

/*
 * `WARN_UNREACHED` also appears with an open port if the peers ignore this member, because of `allowedNetworks` or a
 * name that is in use, or if their probe intervals are far longer than ours.
 */

interface Context {
  readonly config: MemberlistConfig;
  readonly ports: Ports;
  readonly local: MemberRecord;
  readonly table: { readonly size: number };
  readonly warn: Warnings;
}

/** A channel over which peers reach us. */
type Channel = 'packets' | 'streams';

/**
 * Detects that we can reach peers but they cannot reach us, because of NAT, a firewall or a wrong
 * advertised address.
 *
 * Such a member looks healthy to itself: it joins by dialling out, and its stream probes are answered.
 * But peers probe a dead address and suspect it again after every refutation. Anything they send over
 * their own streams, such as bulk syncs, never arrives.
 *
 * Detection relies on unsolicited traffic. At any cluster size, each member is probed about once per
 * probe interval and chosen for a push/pull about once per push/pull interval. Peers know only our
 * advertised address, so a probe that names us confirms that address.
 *
 *   credit = time during which peers answered us, since the last inbound traffic on the channel
 *   silent = credit exceeds 30 push/pull intervals (scaled by cluster size) for streams, or
 *            60 probe intervals (and at least two push/pull intervals) for packets
 *
 * The chance that a healthy cluster skips a member for that long is at most 1 in e^30. A node that is
 * alone, partitioned or stalled gets no replies and so gains no credit, and the credit for a reply after
 * a pause is capped. A new member starts with none. Unhealthy peers slow their probes by at most eight
 * times, which is within the threshold.
 *
 * This cannot tell a network problem from peers that reject us (`allowedNetworks`, a name conflict),
 * since those do not probe us either. Peers whose intervals are off or much longer than ours look the
 * same, which is why all members should use the same profile.
 */
export class Reachability {
  readonly #context: Context;
  readonly #creditMs: Record<Channel, number> = { packets: 0, streams: 0 };
  readonly #undecryptableAt = new WeakMap<MemberRecord, number>();
  #answeredAt: number | null = null;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Records a reply from a peer. */
  answered(): void {
    const { config, local, ports, warn } = this.#context;
    const now = ports.clock.now();
    const passedMs = now - (this.#answeredAt ?? now);
    const gainedMs = Math.min(passedMs, CREDIT_INTERVALS * probeIntervalMs(config));
    this.#answeredAt = now;
    for (const way of CHANNELS) {
      const limitMs = maxSilenceMs(this.#context, way);
      const creditMs = limitMs === null ? 0 : this.#creditMs[way] + gainedMs;
      this.#creditMs[way] = creditMs;
      if (limitMs === null || creditMs < limitMs) continue;
      warn.unreached(way, creditMs, local.address, ports.transport);
    }
  }

  /** Records unsolicited traffic from a peer. */
  reached(way: Channel): void {
    this.#creditMs[way] = 0;
  }

  /** Records a member's packet under a key that we lack. That explains the silence, so the network is not blamed. */
  undecryptable(member: MemberRecord): void {
    this.#undecryptableAt.set(member, this.#context.ports.clock.now());
    for (const way of CHANNELS) this.reached(way);
  }

  /** Whether a member has sent a packet under a key that we lack, at or after the clock time `since`. */
  wasUndecryptable(member: MemberRecord, since: number): boolean {
    return (this.#undecryptableAt.get(member) ?? -Infinity) >= since;
  }
}

const CHANNELS: readonly Channel[] = ['packets', 'streams'];

/** How long a channel may stay silent, or null if no traffic is expected on it. */
function maxSilenceMs({ config, local, table }: Context, way: Channel): number | null {
  if (!isMember(local) || table.size < 2) return null;
  const { intervalMs } = config.pushPull;
  const exchangeMs = intervalMs === false ? null : pushPullScaleMs(intervalMs, table.size);
  if (way === 'streams') return exchangeMs === null ? null : SILENT_EXCHANGES * exchangeMs;
  if (config.probe.intervalMs === false) return null;
  // A peer that has forgotten us learns about us again at the next push/pull.
  return Math.max(SILENT_PROBES * config.probe.intervalMs, 2 * (exchangeMs ?? 0));
}

/** Warn after this many probe intervals without an inbound probe, or push/pull intervals without a stream. */
const SILENT_PROBES = 60;
const SILENT_EXCHANGES = 30;
/** The most that one reply adds to a channel's measured silence (the credit described above), in probe intervals. */
const CREDIT_INTERVALS = 3;

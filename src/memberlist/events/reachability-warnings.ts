import { formatAddress } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import { probeIntervalMs } from '../member-context.ts';
import { pushPullScaleMs } from '../members/formulas.ts';
import { isMember } from '../members/member.ts';
import type { Way } from './reachability.ts';
import { Reachability } from './reachability.ts';

/** Warns the operator when peers cannot reach this member. */
export function watchReachability(
  core: () => MemberContext,
  o: Pick<MemberContext, 'config' | 'ports'>,
): Reachability {
  return new Reachability({
    clock: o.ports.clock,
    creditMs: CREDIT_INTERVALS * probeIntervalMs(o.config),
    patienceMs: (way) => patienceMs(core(), way),
    onSilent: (way, silentMs) => {
      tellUnreached(core(), way, silentMs);
    },
  });
}

/** How long a channel may stay silent, or null if no traffic is expected on it. */
function patienceMs({ config, local, table }: MemberContext, way: Way): number | null {
  if (!isMember(local) || table.size < 2) return null;
  const { intervalMs } = config.pushPull;
  const exchangeMs = intervalMs === false ? null : pushPullScaleMs(intervalMs, table.size);
  if (way === 'streams') return exchangeMs === null ? null : SILENT_EXCHANGES * exchangeMs;
  if (config.probe.intervalMs === false) return null;
  // A peer that has forgotten us learns about us again at the next push/pull.
  return Math.max(SILENT_PROBES * config.probe.intervalMs, 2 * (exchangeMs ?? 0));
}

function tellUnreached(core: MemberContext, way: Way, silentMs: number): void {
  const { events, local, ports, reminders } = core;
  if (!reminders.isDue('unreached', way)) return;
  const { address } = local;
  const hosts = ports.transport.interfaceAddresses().map(({ host }) => host);
  const seconds = Math.round(silentMs / 1000);
  const what = way === 'packets' ? 'probed it over UDP' : 'opened a stream to it (TCP)';
  const silence =
    `peers have answered this member for ${seconds} s, but none has ${what} ` +
    `at ${formatAddress(address)}`;
  const fields = { way, ...address, silentMs, interfaces: hosts };
  if (way === 'packets' && hosts.length > 0 && !hosts.includes(address.host)) {
    const text =
      `${silence}, which is not an address of this machine (${hosts.join(', ')}): set advertiseAddress and ` +
      `advertisePort to an address that peers can reach, and forward UDP and TCP from there`;
    events.warn('WARN_ADVERTISE_MISMATCH', text, fields);
    return;
  }
  const text =
    `${silence}: allow inbound ${way === 'packets' ? 'UDP' : 'TCP'} on that port, or set advertiseAddress and ` +
    `advertisePort to an address that peers can reach`;
  events.warn('WARN_UNREACHED', text, fields);
}

/** Warn after this many probe intervals without an inbound probe, or push/pull intervals without a stream. */
const SILENT_PROBES = 60;
const SILENT_EXCHANGES = 30;
/** Maximum credit for one reply, in probe intervals. */
const CREDIT_INTERVALS = 3;

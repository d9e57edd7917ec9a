import type { Refusal, RingKey } from '../../codec/index.ts';
import type { Address, ErrorCode, GossipError, InterfaceAddress } from '../../runtime/index.ts';
import { formatAddress, NO_DESCRIPTORS } from '../../runtime/index.ts';
import type { MemberlistLimits } from '../config/options.ts';
import type { MemberContext } from '../member-context.ts';
import type { KeyWearEstimate } from '../keys/key-wear.ts';
import { MAX_SEALED_MESSAGES } from '../keys/key-wear.ts';
import type { MemberRecord } from '../members/member.ts';
import { probeIntervalMs } from '../member-context.ts';
import { pushPullScaleMs } from '../members/formulas.ts';
import { isMember } from '../members/member.ts';
import { Reachability } from './reachability.ts';
import type { Channel } from './reachability.ts';

/*
 * Warnings for the operator. Each one says what is wrong and how to fix it. A warning that peers can
 * trigger is raised once a minute per subject. `docs/operations/troubleshooting.md` lists the codes.
 */

/** Warns that a configurable limit is reached or near. The option has the same name in every layer. */
export function warnOfLimit(
  context: MemberContext,
  option: `limits.${keyof MemberlistLimits}`,
  message: string,
  fields: Readonly<Record<string, unknown>> = {},
): void {
  if (!context.throttle.isDue('limit', option)) return;
  context.events.warn('WARN_LIMIT', `${option}: ${message}`, { option, ...fields });
}

/** Warns about a fixed limit; the message suggests a workaround. @param subject - reported once a minute */
export function warnOfFixedLimit(
  context: MemberContext,
  subject: string,
  message: string,
  fields: Readonly<Record<string, unknown>>,
): void {
  if (!context.throttle.isDue('limit', subject)) return;
  context.events.warn('WARN_LIMIT', message, fields);
}

/** Warns that a message is too large to gossip. @param subject - the message's owner */
export function warnOfOversize(
  context: MemberContext,
  subject: string,
  message: string,
  fields: Readonly<Record<string, unknown>> = {},
): void {
  if (!context.throttle.isDue('oversize', subject)) return;
  context.events.warn('WARN_OVERSIZE', message, fields);
}

/** Warns if an exchange failed because the process ran out of file descriptors. */
export function warnOfDescriptors(context: MemberContext, error: GossipError): void {
  if (error.fields['reason'] !== 'descriptors' || !context.throttle.isDue('descriptors')) return;
  context.events.warn('WARN_DESCRIPTORS', `cannot reach other members: ${NO_DESCRIPTORS}`);
}

/** Fraction of a limit at which warnings start. */
export const NEAR_LIMIT_SHARE = 0.6;

/**
 * Reports rejected traffic. A likely configuration mismatch (label, key or wire) raises a warning, and
 * anything else is logged. Each source and cause is reported once a minute, up to 64 reports a minute.
 */
export function warnOfRefusal(
  context: MemberContext,
  what: 'packets' | 'streams',
  from: Address,
  refusal: Refusal,
): void {
  const { code } = refusal;
  const advice = ADVICE[code];
  if (advice === undefined) {
    context.ports.logger.warn({ what, code, ...from }, 'junk was refused');
    return;
  }
  if (!context.throttle.isDue(what, `${code} ${from.host}`)) return;
  const { message } = refusal.explain();
  const text = `${what} from ${formatAddress(from)} are refused: ${message}; ${advice}`;
  context.events.warn('WARN_FOREIGN_TRAFFIC', text, { code, ...from });
}

/** The suggested fix for each error code. */
const ADVICE: { readonly [Code in ErrorCode]?: string } = {
  ERR_LABEL_MISMATCH: 'give both sides the same option label, or keep the rings apart',
  ERR_KEY_MISMATCH: 'add the key of one side to encryption.keys of the other',
  ERR_NOT_SEALED: 'give that node the encryption.keys of this one',
  ERR_SEALED: 'give this node the encryption.keys of that one',
  ERR_CODEC_OTHER_WIRE: 'give both sides the same option wire',
};

/** Warns the operator when peers cannot reach this member. */
export function watchReachability(
  context: () => MemberContext,
  o: Pick<MemberContext, 'config' | 'ports'>,
): Reachability {
  return new Reachability({
    clock: o.ports.clock,
    creditMs: CREDIT_INTERVALS * probeIntervalMs(o.config),
    maxSilenceMs: (way) => maxSilenceMs(context(), way),
    onSilent: (way, silentMs) => {
      warnOfUnreached(context(), way, silentMs);
    },
  });
}

/** How long a channel may stay silent, or null if no traffic is expected on it. */
function maxSilenceMs({ config, local, table }: MemberContext, way: Channel): number | null {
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
/** Maximum credit for one reply, in probe intervals. */
const CREDIT_INTERVALS = 3;

function warnOfUnreached(context: MemberContext, way: Channel, silentMs: number): void {
  const { events, local, ports, throttle } = context;
  if (!throttle.isDue('unreached', way)) return;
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

/** Warns that a member answers over TCP only. */
export function warnOfBlockedUdp(
  context: MemberContext,
  { name: node, address }: MemberRecord,
): void {
  const { events, local } = context;
  const isOtherFamily = address.host.includes(':') !== local.address.host.includes(':');
  const advice = isOtherFamily
    ? "one of the two listens on IPv4 only: set its bindAddress to '::'"
    : `allow inbound UDP on that port and on this node's (${formatAddress(local.address)})`;
  const text = `${node} at ${formatAddress(address)} answers over TCP but not over UDP: ${advice}`;
  events.warn('WARN_UDP_BLOCKED', text, { node, ...address });
}

/** Warns that packets of `lostBytes` do not reach a member. */
export function warnOfPathMtu(
  context: MemberContext,
  { name: node, address }: MemberRecord,
  lostBytes: number,
  packetBytes: number,
): void {
  const { events } = context;
  const text =
    `packets of ${lostBytes} bytes do not reach ${node} at ${formatAddress(address)}, those of ${packetBytes} do, so ` +
    `this node sends none larger than that: set maxPacketBytes to ${packetBytes} on all members, or raise the MTU of the path`;
  events.warn('WARN_PATH_MTU', text, { node, ...address, lostBytes, packetBytes });
}

/** Warns that the machine lost an address that the configuration fixes. */
export function warnOfLostAddress(
  { events, throttle }: MemberContext,
  former: string,
  interfaces: readonly InterfaceAddress[],
): void {
  if (!throttle.isDue('address')) return;
  const hosts = interfaces.map(({ host }) => host);
  const text =
    `this machine no longer has the address ${former}, which this node advertises: restart it ` +
    `with bindAddress or advertiseAddress set to one that the machine has (${hosts.join(', ')})`;
  events.warn('WARN_ADDRESS_CHANGED', text, { former, interfaces: hosts });
}

/** Warns that this member moved to another address of its machine. */
export function warnOfNewAddress({ events }: MemberContext, former: string, host: string): void {
  const text = `this machine's address changed from ${former} to ${host}; announcing the new address`;
  events.warn('WARN_ADDRESS_CHANGED', text, { former, host });
}

/** Warns that loopback is advertised for lack of a better address. */
export function warnOfLoopback({ events }: MemberContext, host: string): void {
  const text =
    'this machine has no address that peers can reach, so loopback is advertised: set advertiseAddress';
  events.warn('WARN_ADVERTISE_LOOPBACK', text, { host });
}

/** Warns that this machine's clock is behind a peer's. */
export function warnOfClockBehind(
  { events, throttle }: MemberContext,
  from: Address,
  behindMs: number,
): void {
  if (!throttle.isDue('clock')) return;
  const seconds = Math.round(behindMs / 1000);
  const text =
    `the clock of this machine is ${seconds} s behind the time reported by ${formatAddress(from)}: ` +
    'synchronise the clocks of all members, preferably with NTP';
  events.warn('WARN_CLOCK_BEHIND', text, { behindMs: Math.round(behindMs), ...from });
}

/** Tells the operator to rotate the key. */
export function warnOfWornKey(
  context: MemberContext,
  { fingerprint }: RingKey,
  estimate: KeyWearEstimate,
): void {
  const { members, sealedMessages } = estimate;
  const text =
    `the ring has sealed some 2^${Math.floor(Math.log2(sealedMessages * Math.max(1, members)))} messages with ` +
    `key ${fingerprint}, and AES-GCM allows 2^32: rotate the key (rotateKey)`;
  const limitMessages = MAX_SEALED_MESSAGES;
  context.events.warn('WARN_KEY_WORN', text, { fingerprint, ...estimate, limitMessages });
}

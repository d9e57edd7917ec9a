import type { PacketOptions, PushPullMessage } from '../../codec/index.ts';
import { wireStreamLimits } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import type { MemberlistConfig } from '../config/config.ts';
import type { EndpointIndex } from '../members/endpoint-index.ts';
import { watchNonceBudget } from './nonce-budget.ts';
import { maxVersionOf } from './peers.ts';

/*
 * What is different on the memberlist wire, which Go nodes speak.
 */

type Config = Pick<MemberlistConfig, 'wire'>;

/** The encoded size of a member's record in a push/pull, without the member's name and metadata. */
const RECORD_BYTES = 60;

/** The largest push/pull that a Go node accepts. */
const GO_STATE_BYTES = 20_971_520;

const NO_OPTIONS: PacketOptions = {};

function isGoWire({ wire }: Config): boolean {
  return wire === 'memberlist';
}

/**
 * Whether records carry a start id, which distinguishes a restarted process from its predecessor. The memberlist wire
 * has no field for that.
 */
export function hasStartIds(config: Config): boolean {
  return !isGoWire(config);
}

/**
 * Whether a port in a message stands for the cluster's common port: port 0 does, and so does every port before protocol
 * version 2.
 */
export function meansCommonPort(config: MemberlistConfig, port: number): boolean {
  return isGoWire(config) && (config.protocolVersion <= 1 || port === 0);
}

/** Whether members pass news on at once. Go nodes wait for their next round of gossip. */
export function relaysAtOnce(config: Config): boolean {
  return !isGoWire(config);
}

/** Whether a member's push/pull says which keys it has. The memberlist wire has no field for that. */
export function listsKeys(config: Config): boolean {
  return !isGoWire(config);
}

/** Whether a push/pull can compare checksums, in place of exchanging the whole state. */
export function hasChecksums(config: Config): boolean {
  return !isGoWire(config);
}

/** Whether members agree on a time, by which they can tell a message's age. Packets on the memberlist wire carry none. */
export function sharesTime(config: Config): boolean {
  return !isGoWire(config);
}

/** Whether streams begin with a Noise handshake. Those that carry keys do on both wires. */
export function speaksNoise(config: Config): boolean {
  return !isGoWire(config);
}

/** Whether an unknown peer may be asked for its key over a stream. A Go node would log that stream as unencrypted. */
export function asksKeysByStream(config: Config): boolean {
  return !isGoWire(config);
}

/** The options of a packet's envelope. They depend on the recipient only on the memberlist wire. */
export function envelopeFor(
  { config, endpoints }: { readonly config: Config; readonly endpoints: EndpointIndex },
  to: Address,
): PacketOptions {
  const peer = isGoWire(config) ? endpoints.find(to) : undefined;
  const peerMaxVersion = peer ? maxVersionOf(peer) : undefined;
  return peerMaxVersion === undefined ? NO_OPTIONS : { peerMaxVersion };
}

/**
 * The bytes that an inbound stream must be allowed to carry, however low the limit for user messages is. On the
 * memberlist wire, the largest push/pull must still fit.
 */
export function leastStreamBytes(config: Config): number {
  return isGoWire(config) ? wireStreamLimits(config.wire).maxMessageBytes : 0;
}

/**
 * Estimates the size of a push/pull, and returns it with the largest size that a Go node accepts. Returns null on the
 * other wire, where there are no Go nodes.
 */
export function sizeForGo(
  config: Config,
  { nodes, userState }: PushPullMessage,
): { size: number; limit: number } | null {
  if (!isGoWire(config)) return null;
  let size = userState.length;
  for (const { name, metadata } of nodes) size += RECORD_BYTES + name.length + metadata.length;
  return { size, limit: GO_STATE_BYTES };
}

/**
 * Returns the function to call for each encrypted message, which warns when a key has been used too often. Returns null
 * if the wire's cipher has no such limit.
 */
export function nonceBudgetWatcher(
  config: Config,
  ...parts: Parameters<typeof watchNonceBudget>
): ReturnType<typeof watchNonceBudget> | null {
  return isGoWire(config) ? watchNonceBudget(...parts) : null;
}

import {
  canonicalHost,
  isBytes,
  isLinkLocalV6,
  isReachableHost,
  LINK_LOCAL_PROBLEM,
  StateError,
  tolerateFields,
} from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import { requireBytes } from '../member-context.ts';
import type { PacketSender } from '../packets/packet-sender.ts';
import { USER_TYPE_BYTES } from '../packets/packet-sender.ts';
import type { Peer } from '../packets/pinger.ts';

/** A destination address, which need not belong to a member. */
export interface MessageEndpoint {
  /** IP address; names are not looked up. */
  readonly host: string;
  readonly port: number;
  /** The name of the node at that address. Required with `requireNodeNames`. Only that node answers a ping. */
  readonly name?: string;
}

/** The recipient of a message: a member name or an endpoint. */
export type MessageTarget = string | MessageEndpoint;

/** Options for a broadcast. */
export interface BroadcastOptions {
  /** If set, the message replaces any queued broadcast with the same key. */
  readonly key?: string;
  /**
   * Called once when the broadcast has left the queue for good: sent often enough, replaced, or dropped
   * because the queue was full, was pruned or the node closed.
   */
  readonly finished?: () => void;
}

/**
 * Resolves a target to its endpoint.
 *
 * @throws StateError with `ERR_MEMBER_UNKNOWN`, `ERR_ARGUMENT_INVALID` or `ERR_NODE_NAME_REQUIRED`
 */
export function resolveTarget(context: Uses<'config' | 'table'>, to: MessageTarget): Peer {
  if (typeof to === 'string') {
    const record = context.table.get(to);
    if (record !== undefined) return { name: to, address: record.address };
    throw new StateError('ERR_MEMBER_UNKNOWN', `no member is called ${to}`, { node: to });
  }
  const given = (to as MessageEndpoint | null) ?? ({} as Partial<MessageEndpoint>);
  const host = typeof given.host === 'string' ? canonicalHost(given.host) : null;
  const { port, name = '' } = given;
  if (typeof given.host === 'string' && isLinkLocalV6(given.host)) {
    throw new StateError('ERR_ARGUMENT_INVALID', LINK_LOCAL_PROBLEM, { target: to });
  }
  const isPort = Number.isInteger(port) && Number(port) >= 1 && Number(port) <= 65_535;
  if (host === null || !isReachableHost(host) || !isPort || typeof name !== 'string') {
    const text = 'a target must be a member name, or an IP address with a port';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { target: to });
  }
  if (name === '' && context.config.requireNodeNames) {
    const text = 'a message to an address must include the node name';
    throw new StateError('ERR_NODE_NAME_REQUIRED', text, { target: to });
  }
  return { name, address: { host, port: Number(port) } };
}

/** Queues a copy of the message for gossip, so the caller may reuse its buffer. */
export function queueBroadcast(
  context: Uses<'userQueue' | 'warn'> & { readonly sender: PacketSender },
  message: Uint8Array,
  options: BroadcastOptions,
): void {
  tolerateFields({ what: 'broadcast', known: ['key', 'finished'] }, options, context.warn);
  const { key, finished } = options;
  const isKey = key === undefined || typeof key === 'string';
  const isNotice = finished === undefined || typeof finished === 'function';
  if (!isBytes(message) || !isKey || !isNotice) {
    const text = 'a broadcast must be a Uint8Array; key must be a string and finished a function';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { key });
  }
  const sizeBytes = message.length;
  const limitBytes = context.sender.maxBroadcastBytes - USER_TYPE_BYTES;
  if (sizeBytes > limitBytes) {
    const text = `a broadcast of ${sizeBytes} bytes exceeds the ${limitBytes} bytes that a packet holds`;
    throw new StateError('ERR_PACKET_TOO_LARGE', text, { sizeBytes, limitBytes });
  }
  context.userQueue.queue({ message: new Uint8Array(message), key: key ?? null, finished });
}

/** @throws StateError with `ERR_MESSAGE_TOO_LARGE` */
export function assertStreamSize(context: Uses<'config'>, message: Uint8Array): void {
  const { length: sizeBytes } = requireBytes(message, 'a message');
  const limitBytes = context.config.limits.maxStreamMessageBytes;
  if (sizeBytes <= limitBytes) return;
  const text = `a message of ${sizeBytes} bytes exceeds the limit of ${limitBytes}`;
  throw new StateError('ERR_MESSAGE_TOO_LARGE', text, { sizeBytes, limitBytes });
}

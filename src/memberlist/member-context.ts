import type { AliveMessage, Keyring, MessageSource, Wire } from '../codec/index.ts';
import type {
  Clock,
  Counters,
  Entropy,
  FileStore,
  Logger,
  Random,
  Resolver,
  Transport,
  WarningThrottle,
} from '../runtime/index.ts';
import { StateError } from '../runtime/index.ts';
import type { AllowedNetworks } from './config/allowed-networks.ts';
import type { Awareness } from './probe/awareness.ts';
import type { BroadcastQueue } from './gossip/broadcast-queue.ts';
import type { MemberlistDelegates } from './events/delegates.ts';
import type { MemberEvents } from './events/events.ts';
import type { LoopHealth } from './probe/loop-health.ts';
import type { MemberRecord } from './members/member.ts';
import type { MemberTable } from './members/member-table.ts';
import type { Neighbours } from './members/neighbours.ts';
import type { Newcomers } from './gossip/newcomers.ts';
import type { MemberlistConfig } from './config/config.ts';
import type { Reachability } from './events/reachability.ts';
import type { Warnings } from './events/warnings.ts';
import type { ReplayGuard } from './keys/replay-guard.ts';

/** The runtime ports of one instance, with defaults filled in. */
export interface Ports {
  readonly clock: Clock;
  readonly random: Random;
  readonly entropy: Entropy;
  readonly transport: Transport;
  readonly resolver: Resolver;
  readonly files: FileStore;
  readonly logger: Logger;
  /** Receives errors thrown by listeners. */
  readonly onListenerThrow?: ((error: unknown) => void) | undefined;
}

/**
 * State shared by the components of one member, built once by `wiring/assemble.ts`. A component gets
 * anything else that it needs through its constructor.
 */
export interface MemberContext {
  readonly ports: Ports;
  readonly config: MemberlistConfig;
  readonly wire: Wire;
  readonly keyring: Keyring;
  readonly counters: Counters;
  readonly table: MemberTable;
  /** Membership claims queued for gossip. */
  readonly queue: BroadcastQueue;
  /** Our neighbours in the ring of names. */
  readonly neighbours: Neighbours;
  /** Newcomer announcements queued to go around the ring. */
  readonly newcomers: Newcomers;
  /** User broadcasts queued for gossip. */
  readonly userQueue: BroadcastQueue;
  readonly awareness: Awareness;
  /** Tracks time lost to event loop stalls. */
  readonly loopHealth: LoopHealth;
  readonly events: MemberEvents;
  /** Whether others reach this node at its advertised address. */
  readonly reachability: Reachability;
  /** Rejects replayed messages. */
  readonly replays: ReplayGuard;
  readonly warn: Warnings;
  /** Rate-limits warnings. */
  readonly throttle: WarningThrottle;
  readonly delegates: MemberlistDelegates;
  readonly allowedNetworks: AllowedNetworks;
  /** The local record; also in the table once the node has announced itself. */
  readonly local: MemberRecord;
}

/** Returns the maximum duration of a probe in milliseconds, before scaling by local health. */
export function probeIntervalMs(config: MemberlistConfig): number {
  return config.probe.intervalMs === false ? DEFAULT_PROBE_INTERVAL_MS : config.probe.intervalMs;
}

/**
 * Returns the port to use for a peer, given the port in a message. Go nodes send 0 for the cluster's
 * common port, and before protocol version 2 the common port is always assumed.
 */
export function peerPort({ config, local }: MemberContext, port: number): number {
  if (config.wire !== 'memberlist' || (config.protocolVersion > 1 && port !== 0)) return port;
  return config.bindPort === 0 ? local.address.port : config.bindPort;
}

/** Returns the fields that tell the recipient of a ping where to send its ack. */
export function pingSource({ addressBytes, address, name }: MemberRecord): MessageSource {
  return { sourceAddress: addressBytes, sourcePort: address.port, sourceNode: name };
}

/** Builds the alive claim for a record. */
export function aliveClaim(record: MemberRecord): AliveMessage {
  return {
    type: 'alive',
    incarnation: record.incarnation,
    node: record.name,
    address: record.addressBytes,
    port: record.address.port,
    metadata: record.metadata,
    versions: record.versions,
    startId: record.startId,
  };
}

/** Calls a hook. If it throws, counts and logs the error and returns `fallback`. */
export function callHook<T>(context: MemberContext, name: string, hook: () => T, fallback: T): T {
  try {
    return hook();
  } catch (error) {
    context.counters.add('hooks.failed');
    context.ports.logger.error({ hook: name, error }, 'a hook threw');
    return fallback;
  }
}

/**
 * Returns the value if it is a Uint8Array.
 *
 * @throws StateError with `ERR_ARGUMENT_INVALID`; inside {@link callHook} that counts as a failed hook
 */
export function requireBytes(value: unknown, what: string): Uint8Array {
  if (value instanceof Uint8Array) return value;
  throw new StateError('ERR_ARGUMENT_INVALID', `${what} must be a Uint8Array`, {
    type: typeof value,
  });
}

/** The base of the suspicion formula when probing is off. */
const DEFAULT_PROBE_INTERVAL_MS = 1000;

import type { Clock, CodecError, Logger, Memory, Random } from '../../runtime/index.ts';
import {
  Counters,
  isInternalError,
  silentLogger,
  SliceScheduler,
  Waiters,
} from '../../runtime/index.ts';
import type { TablesOptions } from '../config.ts';
import { NetworkStates } from '../network-states.ts';
import { Failures } from './failures.ts';
import { Lifecycle } from './lifecycle.ts';
import { Operations } from './operations.ts';
import { JoinPackets } from './peers/join-packets.ts';
import type { Membership } from './peers/membership.ts';
import { LimitWarnings } from '../store/limit-warnings.ts';
import { TableWarnings } from '../warnings.ts';
import { ReloadLeaks } from './watch/reload-leaks.ts';

/** Why an inbound event or message was dropped. */
export type DropReason =
  | 'malformed'
  | 'type'
  | 'kind'
  | 'name'
  | 'value'
  | 'time'
  | 'nodeUnknown'
  | 'notAttached'
  | 'ownerUnknown'
  | 'ownerLeaving'
  | 'stale'
  | 'limit'
  | 'waiting'
  | 'depth';

/** What the engine needs from its environment. A simulation passes its own versions. */
export interface EnginePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger?: Logger;
  readonly memory?: Memory;
  /** Receives errors thrown by listeners. */
  readonly onListenerThrow?: ((error: unknown) => void) | undefined;
}

/** The services that a node offers to the components of its table layer. They hold no replicated state. */
export interface NodeServices {
  readonly localName: string;
  readonly options: TablesOptions;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly failures: Failures;
  readonly membership: Membership;
  readonly joinPackets: JoinPackets;
  readonly life: Lifecycle;
  /** What the components keep for each network. */
  readonly networks: NetworkStates;
  readonly slices: SliceScheduler;
  readonly waiters: Waiters;
  readonly counters: Counters;
  readonly operations: Operations;
  /** Reports each limit that is reached. */
  readonly limits: LimitWarnings;
  readonly warn: TableWarnings;
  readonly reloadLeaks: ReloadLeaks;
  /** Counts a dropped event or message. */
  readonly drop: (reason: DropReason) => void;
  /**
   * Counts an event or message that could not be decoded. Malformed input and bugs in the decoder are counted
   * separately, and a bug is also logged.
   */
  readonly dropUndecoded: (error: CodecError) => void;
}

/** Creates the services of one node. */
export function nodeServices(
  ports: EnginePorts,
  membership: Membership,
  options: TablesOptions,
): NodeServices {
  const { clock, random, logger = silentLogger, onListenerThrow } = ports;
  const counters = new Counters();
  const operations = new Operations(clock);
  const networks = new NetworkStates();
  const warn = new TableWarnings(clock, (...warning) => membership.warn(...warning), networks);
  return {
    localName: membership.localName,
    options,
    clock,
    random,
    logger,
    failures: new Failures({ clock, counters, logger, operations, warn, onListenerThrow }),
    membership,
    joinPackets: new JoinPackets(clock, membership),
    life: new Lifecycle(clock),
    networks,
    slices: new SliceScheduler(clock),
    waiters: new Waiters(clock),
    counters,
    operations,
    limits: new LimitWarnings(options.limits, warn),
    warn,
    reloadLeaks: new ReloadLeaks(warn),
    drop: (reason) => counters.add(`tables.dropped.${reason}`),
    dropUndecoded: (error) => {
      if (!isInternalError(error)) return counters.add('tables.dropped.malformed');
      counters.add('tables.dropped.internal');
      logger.error({ error }, 'tables: a decoder threw');
    },
  };
}

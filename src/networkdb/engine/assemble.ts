import type { Clock, Logger, Random } from '../../runtime/index.ts';
import { Counters } from '../../runtime/index.ts';
import { Broadcasts } from '../gossip/broadcasts.ts';
import type { MessagesLost } from '../channels/channels.ts';
import { Channels } from '../channels/channels.ts';
import { BulkSync } from '../sync/bulk-sync.ts';
import { TableComparison } from '../sync/comparison.ts';
import { Collisions } from '../go/equal-times.ts';
import type { WriteConflict } from '../events/conflicts.ts';
import { Conflicts } from '../events/conflicts.ts';
import { EarlyEvents } from '../events/pending-events.ts';
import { RestartFilter } from '../events/restart-filter.ts';
import { OwnerNotices } from '../go/owner-notices.ts';
import { StaleStateRefuter } from '../events/refutations.ts';
import { GoPeers } from '../go/go-peers.ts';
import { TableGossip } from '../gossip/gossip.ts';
import type { HandlerParts } from '../events/handlers.ts';
import { Inbound } from '../events/inbound.ts';
import type { Membership } from '../config/ports.ts';
import type { TablesOptions } from '../config/config.ts';
import { LargeEventSender } from '../gossip/large-events.ts';
import { Publisher } from '../gossip/publisher.ts';
import { Reaper } from '../sync/reaper.ts';
import { Reassertions } from '../go/reassertions.ts';
import { Ring } from '../gossip/ring.ts';
import type { LimitReached } from '../store/limits.ts';
import { Slices } from '../store/slices.ts';
import { StreamSpread } from '../gossip/stream-gossip.ts';
import { Reinstatement } from '../sync/reinstatement.ts';
import { SyncRounds } from '../sync/sync-rounds.ts';
import { TablePacing } from '../gossip/table-pacing.ts';
import { TableState } from './table-state.ts';
import { Writer } from '../events/writer.ts';

/*
 * Creates and connects the parts of the engine. The state does not depend on the other parts. It
 * notifies them through hooks, which form the only cycle here.
 */

/** Ports of the engine. */
export interface EnginePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger?: Logger;
  /** Receives errors thrown by listeners. */
  readonly onListenerThrow?: ((error: unknown) => void) | undefined;
}

/** The components of one engine. */
export interface EngineParts {
  readonly state: TableState;
  readonly slices: Slices;
  readonly broadcasts: Broadcasts;
  readonly streams: StreamSpread;
  readonly channels: Channels;
  readonly gossip: TableGossip;
  readonly oversize: LargeEventSender;
  readonly publisher: Publisher;
  readonly bulkSync: BulkSync;
  readonly comparison: TableComparison;
  readonly rounds: SyncRounds;
  readonly reaper: Reaper;
  readonly early: EarlyEvents;
  readonly restartFilter: RestartFilter;
  readonly refuter: StaleStateRefuter;
  readonly rewrites: Reassertions;
  readonly handlers: HandlerParts;
  readonly inbound: Inbound;
  readonly writer: Writer;
}

/** Callbacks from the parts to the engine. */
export interface PartsHooks {
  readonly conflict: (conflict: WriteConflict) => void;
  readonly warn: HandlerParts['warn'];
  readonly limitReached: LimitReached;
  readonly messagesLost: (loss: MessagesLost) => void;
}

/** Creates the parts without starting them. */
export function buildParts(
  { clock, random }: EnginePorts,
  membership: Membership,
  options: TablesOptions,
  hooks: PartsHooks,
): EngineParts {
  const counters = new Counters();
  const { localName } = membership;
  const state = new TableState(
    { localName, options, counters, clock },
    {
      participantAdded: (network, node) => {
        gossip.newsQueued();
        oversize.participantAdded(network, node);
        rounds.participantAdded(network, node);
      },
      retired: () => {
        reaper.sweep();
      },
      inSlices: (steps) => {
        slices.start(steps, () => undefined);
      },
      limitReached: hooks.limitReached,
    },
  );
  const slices = new Slices(clock);
  const pacer = new TablePacing(clock, options.maxBytesPerSecond, (peer) =>
    state.nodes.isForeign(peer),
  );
  const broadcasts = new Broadcasts(state);
  const ring = new Ring(state.attachments, state.nodes, state.localName);
  const sending = { clock, random, membership, state, broadcasts, ring, pacer };
  const streams = new StreamSpread({ ...sending, slices });
  const gossip: TableGossip = new TableGossip({
    ...sending,
    streams,
    isApplyingStream: () => inbound.isApplyingStream,
  });
  const oversize = new LargeEventSender({
    ...sending,
    sendOwnEntries: (peer, network) => {
      bulkSync.tell({ peer, networks: [network], owners: [localName] }, () => undefined);
    },
  });
  const publisher = new Publisher({ ...sending, gossip, oversize });
  const bulkSync = new BulkSync({ clock, membership, state, slices });
  const comparison = new TableComparison({ clock, random, membership, state, slices, bulkSync });
  const rounds = new SyncRounds({
    clock,
    random,
    state,
    bulkSync,
    comparison,
    goPeers: new GoPeers({ clock, state, bulkSync }),
    whenMerged: (run) => {
      inbound.whenMerged(run);
    },
  });
  const reinstatement = new Reinstatement({
    state,
    returned: ({ name }) => {
      rounds.nodeReturned(name);
      handlers.replay(early.takeAttachments(name));
      bulkSync.nodeJoined(name);
    },
  });
  const reaper = new Reaper({ clock, random, state, broadcasts, slices, reinstatement });
  const early = new EarlyEvents(clock, options.limits, counters, (limit, node) => {
    state.limits.reached(limit, { node });
  });
  const restartFilter = new RestartFilter(clock, state);
  const refuter = new StaleStateRefuter({ clock, state, publisher, slices });
  const rewrites = new Reassertions({ clock, state, publisher });
  const notices = new OwnerNotices({ clock, state, membership, publisher, pacer });
  const collisions = new Collisions({ random, state, publisher, rewrites, notices });
  const conflicts = new Conflicts((conflict) => {
    counters.add('tables.writeConflicts');
    hooks.conflict(conflict);
  });
  const handlers: HandlerParts = {
    state,
    publisher,
    early,
    refuter,
    conflicts,
    collisions,
    rewrites,
    notices,
    comparison,
    replay: (events) => {
      inbound.replay(events);
    },
    warn: hooks.warn,
  };
  const inbound = new Inbound({
    handlers,
    restartFilter,
    slices,
    bulkSync,
    comparison,
    streamApplied: () => {
      gossip.newsQueued();
    },
  });
  const writer = new Writer({ state, publisher });
  const channels = new Channels({ clock, random, membership, state, lost: hooks.messagesLost });
  return {
    state,
    slices,
    broadcasts,
    streams,
    channels,
    gossip,
    oversize,
    publisher,
    bulkSync,
    comparison,
    rounds,
    reaper,
    early,
    restartFilter,
    refuter,
    rewrites,
    handlers,
    inbound,
    writer,
  };
}

import type { LimitUse } from '../../memberlist/index.ts';
import type { Broadcasts } from '../gossip/broadcasts.ts';
import type { BulkSync } from '../sync/bulk-sync.ts';
import type { EarlyEvents } from '../events/pending-events.ts';
import type { Inbound } from '../events/inbound.ts';
import type { LargeEventSender } from '../gossip/large-events.ts';
import type { TableComparison } from '../sync/comparison.ts';
import type { MemberLag } from '../sync/lag.ts';
import type { PeerSyncStats } from '../sync/sync-stats.ts';
import type { Reassertions } from '../go/reassertions.ts';
import type { TableLimits } from '../config/config.ts';
import type { SliceCounts, Slices } from '../store/slices.ts';
import type { TableState } from './table-state.ts';

/** Sizes and counters of the tables of one node. */
export interface TableStats {
  /** Entries held: live, hidden and tombstones. */
  readonly entries: number;
  readonly tombstones: number;
  /** Entries of failed nodes. */
  readonly hidden: number;
  /** Usage of each of the `limits` except `maxValueBytes`. Raise a limit before it is reached. */
  readonly limits: Readonly<Record<CountedLimit, LimitUse>>;
  /** Entry counts and queue lengths for each joined network. */
  readonly networks: Readonly<Record<string, NetworkStats>>;
  readonly nodes: Readonly<Record<'active' | 'failed' | 'left', number>>;
  /** Messages queued for sending or retransmission. */
  readonly queued: {
    readonly own: number;
    readonly relay: number;
    readonly cluster: number;
    readonly oversize: number;
  };
  /** Events waiting for the attachment or node that they depend on. */
  readonly earlyEvents: number;
  /** Local entries waiting to be rewritten because Go nodes hold a different write with the same time. */
  readonly waitingRewrites: number;
  readonly watchers: number;
  /** Received bytes that wait to be applied. */
  readonly waitingBytes: number;
  /** Bulk syncs that wait for their answer. */
  readonly pendingSyncs: number;
  /** Bulk sync results by peer name, for the 1,024 most recent peers. */
  readonly peerSyncs: Readonly<Record<string, PeerSyncStats>>;
  /**
   * How far each member is behind this node, by name. A member is listed from its first check until it
   * fails or leaves. Go members and members on the first release are never checked.
   */
  readonly lag: Readonly<Record<string, MemberLag>>;
  readonly slices: SliceCounts;
  readonly clocks: { readonly table: number; readonly network: number };
  /** Event counts since startup, by name. */
  readonly counters: Readonly<Record<string, number>>;
}

/** The limits that apply to a running total. */
export type CountedLimit = Exclude<keyof TableLimits, 'maxValueBytes'>;

/** One network in {@link TableStats}. */
export interface NetworkStats {
  readonly entries: number;
  /** Members, ourselves included. */
  readonly peers: number;
  readonly own: number;
  readonly relay: number;
}

/** Where the figures come from. */
export interface StatsSources {
  readonly state: TableState;
  readonly broadcasts: Broadcasts;
  readonly oversize: LargeEventSender;
  readonly early: EarlyEvents;
  readonly rewrites: Reassertions;
  readonly inbound: Inbound;
  readonly bulkSync: BulkSync;
  readonly comparison: TableComparison;
  readonly slices: Slices;
}

/** Reads all figures at once. */
export function collectStats(sources: StatsSources): TableStats {
  const { state, broadcasts } = sources;
  const networks = Object.fromEntries(
    state.attachments.joinedNetworks().map((network) => [
      network,
      {
        entries: state.store.sizeOf(network),
        peers: state.attachments.participantCount(network),
        own: broadcasts.tableLength(network, 'own'),
        relay: broadcasts.tableLength(network, 'relay'),
      },
    ]),
  );
  return {
    ...state.store.counts(),
    limits: limitsOf(sources),
    networks,
    nodes: {
      active: state.nodes.activeCount,
      failed: state.nodes.failedCount,
      left: state.nodes.size - state.nodes.activeCount - state.nodes.failedCount,
    },
    queued: { ...broadcasts.lengths(), oversize: sources.oversize.length },
    earlyEvents: sources.early.size,
    waitingRewrites: sources.rewrites.waitingCount,
    watchers: state.watches.size,
    waitingBytes: sources.inbound.waitingBytes,
    pendingSyncs: sources.bulkSync.pendingCount,
    peerSyncs: sources.bulkSync.peerSyncs.snapshot(),
    lag: sources.comparison.lag.snapshot(),
    slices: sources.slices.counts(),
    clocks: { table: state.tableClock.time, network: state.networkClock.time },
    counters: state.counters.snapshot(),
  };
}

function limitsOf(sources: StatsSources): TableStats['limits'] {
  const { state, broadcasts, bulkSync, early, inbound, oversize } = sources;
  const { attachments, nodes, store } = state;
  const used: Readonly<Record<CountedLimit, number>> = {
    maxEntries: store.occupied,
    maxTombstones: store.tombstoneCount,
    maxNetworks: attachments.peerNetworkCount,
    maxNetworksPerNode: Math.max(attachments.joinedCount, attachments.mostNetworks()),
    maxNodes: nodes.size,
    maxQueuedEvents: Math.max(broadcasts.longest(), oversize.length),
    maxEarlyEventsPerOwner: early.mostOfOneNode(),
    maxEarlyEvents: early.size,
    maxWaitingBytes: inbound.waitingBytes,
    maxWaitingAnswers: bulkSync.waitingAnswers,
  };
  const { limits } = state.options;
  const entries = Object.entries(used) as [CountedLimit, number][];
  const uses = entries.map(([name, count]) => [name, { used: count, allowed: limits[name] }]);
  return Object.fromEntries(uses) as TableStats['limits'];
}

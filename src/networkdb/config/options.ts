/*
 * The table engine's options with all defaults filled in. `config.ts` produces them.
 */

/** How to handle an event too large for a packet. */
export type OversizePolicy = 'reliable' | 'bulk-only' | 'reject';

/** Caps on everything that a peer can grow. At a cap, new items are rejected and counted. */
export interface TableLimits {
  /**
   * Stored entries, excluding tombstones. Local writes are never rejected.
   *
   * @defaultValue 1000000
   */
  readonly maxEntries: number;
  /**
   * Stored tombstones, including local ones. At the cap, the next one to expire is evicted. Set it to the
   * number of deletes in the whole cluster within `tables.reapEntryMs`, or deleted entries may come back.
   *
   * @defaultValue 1000000
   */
  readonly maxTombstones: number;
  /**
   * Distinct networks across all peers.
   *
   * @defaultValue 16384
   */
  readonly maxNetworks: number;
  /**
   * Networks that one peer can be on. The same number of recently left networks is also remembered.
   *
   * @defaultValue 4096
   */
  readonly maxNetworksPerNode: number;
  /**
   * Nodes remembered, failed and left ones included.
   *
   * @defaultValue 16384
   */
  readonly maxNodes: number;
  /**
   * Bytes in one value, local or received.
   *
   * @defaultValue 1048576
   */
  readonly maxValueBytes: number;
  /**
   * Events waiting in one queue. The most often sent are dropped first.
   *
   * @defaultValue 65536
   */
  readonly maxQueuedEvents: number;
  /**
   * Events buffered for one node whose attachment has not arrived.
   *
   * @defaultValue 256
   */
  readonly maxEarlyEventsPerOwner: number;
  /**
   * Events buffered for all such nodes.
   *
   * @defaultValue 1000
   */
  readonly maxEarlyEvents: number;
  /**
   * Bytes of received bulk syncs and streams that wait to be applied.
   *
   * @defaultValue 134217728
   */
  readonly maxWaitingBytes: number;
  /**
   * Peers whose bulk-sync requests wait for our answer.
   *
   * @defaultValue 1024
   */
  readonly maxWaitingAnswers: number;
}

/** Options of the table engine. */
export interface TablesOptions {
  /** Milliseconds between retransmissions. */
  readonly gossipIntervalMs: number;
  /** Number of random peers per send. */
  readonly gossipNodes: number;
  /** An event is sent `retransmitMult * ceil(log10(nodes + 1))` times. */
  readonly retransmitMult: number;
  /** Bytes of table events per second, across all peers. */
  readonly maxBytesPerSecond: number;
  /** Milliseconds between bulk syncs with peers that cannot compare tables, or false to disable. */
  readonly bulkSyncIntervalMs: number | false;
  /** Milliseconds to wait for each chunk of a bulk sync reply before trying another peer. */
  readonly bulkSyncTimeoutMs: number;
  /** Milliseconds between two rounds of the reaper. */
  readonly reapPeriodMs: number;
  /** Milliseconds that a tombstone, or the entry of a failed node, is kept. */
  readonly reapEntryMs: number;
  readonly oversize: OversizePolicy;
  /** The file that stores network-owned entries, or null. */
  readonly file: string | null;
  /** Whether local names may contain a slash. Go nodes split paths at slashes and would truncate the name. */
  readonly allowSlash: boolean;
  readonly limits: TableLimits;
}

/** Defaults; intervals are those of Go's NetworkDB. */
export const DEFAULT_TABLES_OPTIONS: TablesOptions = Object.freeze({
  gossipIntervalMs: 200,
  gossipNodes: 3,
  retransmitMult: 4,
  maxBytesPerSecond: 4_000_000,
  bulkSyncIntervalMs: 30_000,
  bulkSyncTimeoutMs: 30_000,
  reapPeriodMs: 5_000,
  reapEntryMs: 1_800_000,
  oversize: 'reliable',
  file: null,
  allowSlash: true,
  limits: Object.freeze({
    maxEntries: 1_000_000,
    maxTombstones: 1_000_000,
    maxNetworks: 16_384,
    maxNetworksPerNode: 4_096,
    maxNodes: 16_384,
    maxValueBytes: 1_048_576,
    maxQueuedEvents: 65_536,
    maxEarlyEventsPerOwner: 256,
    maxEarlyEvents: 1_000,
    maxWaitingBytes: 134_217_728,
    maxWaitingAnswers: 1_024,
  }),
});

/** Milliseconds that a failed or left node is remembered. */
export const NODE_RETENTION_MS = 86_400_000;

/** Longest tombstone retention that a peer can request, in milliseconds. */
export const MAX_RESIDUAL_MS = 86_400_000;

/** How long a left attachment is remembered: longer than any entry it could let back in. */
export function attachmentRetentionMs(options: TablesOptions): number {
  return options.reapEntryMs + 5 * options.reapPeriodMs;
}

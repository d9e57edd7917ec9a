import type {
  MemberlistConfig,
  MemberlistLimits,
  MemberlistOptions,
} from '../../memberlist/index.ts';
import { MEMBERLIST_OPTION_KEYS, readMemberlistOptions } from '../../memberlist/index.ts';
import { Validator } from '../../runtime/index.ts';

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

/** Replication and retention of tables. */
export interface TableTimings {
  /**
   * Milliseconds between bulk syncs with a random peer that cannot compare tables (Go, or the first release).
   * Other peers compare tables on every probe, or at this interval if no probe is answered by packet.
   * `false` does not affect the comparisons on probes.
   *
   * @defaultValue as `pushPull.intervalMs` of the profile
   */
  readonly bulkSyncIntervalMs: number | false;
  /**
   * Milliseconds to wait for a peer's half of a bulk sync before trying the next peer. Each further chunk
   * (256 KiB to 4 MiB) restarts the timeout.
   *
   * @defaultValue 30000
   */
  readonly bulkSyncTimeoutMs: number;
  /**
   * Milliseconds between two rounds of the reaper.
   *
   * @defaultValue 5000
   */
  readonly reapPeriodMs: number;
  /**
   * Milliseconds to keep a tombstone or a failed member's entry. Set it longer than any partition that
   * deletes must survive.
   *
   * @defaultValue 1800000
   */
  readonly reapEntryMs: number;
  /**
   * How to handle an event too large for a packet: `reliable` sends it over streams, `bulk-only`
   * leaves it to the bulk sync (as Go does), `reject` rejects the write.
   *
   * @defaultValue 'reliable'
   */
  readonly oversize: OversizePolicy;
  /**
   * Path of a file that preserves tables with the lifetime `network` when the whole cluster stops. Each
   * process needs its own file, which is created if missing. Changes are written within a second.
   *
   * @defaultValue null: the entries last as long as any member of the network runs
   */
  readonly file: string | null;
}

/** Options of a {@link NetworkDB}: the membership options plus the table options. */
export interface NetworkDBOptions extends Omit<MemberlistOptions, 'limits'> {
  readonly tables?: Partial<TableTimings>;
  readonly limits?: Partial<MemberlistLimits & TableLimits>;
}

/** Options with every default filled in; frozen. */
export interface NetworkDBConfig {
  readonly memberlist: MemberlistConfig;
  readonly tables: TablesOptions;
}

const OPTION_KEYS = [...MEMBERLIST_OPTION_KEYS, 'tables'];
const TABLE_KEYS = [
  'bulkSyncIntervalMs',
  'bulkSyncTimeoutMs',
  'reapPeriodMs',
  'reapEntryMs',
  'oversize',
  'file',
] as const;

/**
 * Fills in defaults, checks everything and freezes the result.
 *
 * @throws ConfigError with `ERR_CONFIG_INVALID`, listing every problem at once
 */
export function resolveNetworkDBConfig(options: NetworkDBOptions): NetworkDBConfig {
  const validator = new Validator();
  if (!validator.knownKeys('', options, OPTION_KEYS)) {
    if (typeof options !== 'object' || (options as unknown) === null) validator.throwIfAny();
  }
  validator.knownKeys('tables', options.tables, TABLE_KEYS);
  const split = splitLimits(options.limits);
  const memberlist = readMemberlistOptions({ ...options, limits: split.memberlist }, validator);
  const tables = resolveTables(options, memberlist, split.tables);
  checkTables(tables, validator);
  const { intervalMs } = memberlist.gossip;
  validator.check(intervalMs !== false, 'gossip.intervalMs', intervalMs, 'on: tables need gossip');
  validator.throwIfAny();
  return Object.freeze({ memberlist, tables });
}

function resolveTables(
  options: NetworkDBOptions,
  memberlist: MemberlistConfig,
  limits: Partial<TableLimits>,
): TablesOptions {
  const { gossip, pushPull } = memberlist;
  return Object.freeze({
    ...DEFAULT_TABLES_OPTIONS,
    bulkSyncIntervalMs: pushPull.intervalMs,
    ...options.tables,
    gossipIntervalMs: gossip.intervalMs === false ? 1 : gossip.intervalMs,
    gossipNodes: gossip.nodes,
    retransmitMult: gossip.retransmitMult,
    maxBytesPerSecond: gossip.maxBytesPerSecond,
    allowSlash: memberlist.wire !== 'memberlist',
    limits: Object.freeze({ ...DEFAULT_TABLES_OPTIONS.limits, ...limits }),
  });
}

function checkTables(tables: TablesOptions, validator: Validator): void {
  validator.durationOrOff('tables.bulkSyncIntervalMs', tables.bulkSyncIntervalMs);
  validator.duration('tables.bulkSyncTimeoutMs', tables.bulkSyncTimeoutMs);
  validator.oneOf('tables.oversize', tables.oversize, ['reliable', 'bulk-only', 'reject']);
  const { file } = tables;
  const isPath = file === null || (typeof file === 'string' && file !== '');
  validator.check(isPath, 'tables.file', file, 'a path, or null for none');
  const isReapPeriod = validator.duration('tables.reapPeriodMs', tables.reapPeriodMs);
  const isReapEntry = validator.duration('tables.reapEntryMs', tables.reapEntryMs);
  if (isReapPeriod && isReapEntry) {
    const holds = tables.reapEntryMs >= 2 * tables.reapPeriodMs;
    const rule = 'at least twice tables.reapPeriodMs';
    validator.check(holds, 'tables.reapEntryMs', tables.reapEntryMs, rule);
  }
  for (const [name, value] of Object.entries(tables.limits)) {
    validator.integer(`limits.${name}`, value, 1);
  }
}

/** Splits the limits by layer. Unknown names go to the membership layer, which rejects them. */
function splitLimits(limits: NetworkDBOptions['limits']): {
  readonly memberlist: Partial<MemberlistLimits>;
  readonly tables: Partial<TableLimits>;
} {
  const given: unknown = limits ?? {};
  if (typeof given !== 'object' || given === null) {
    return { memberlist: given as Partial<MemberlistLimits>, tables: {} };
  }
  const entries = Object.entries(given).filter(([, value]) => value !== undefined);
  const isTableLimit = ([name]: [string, unknown]): boolean =>
    name in DEFAULT_TABLES_OPTIONS.limits;
  return {
    memberlist: Object.fromEntries(entries.filter((entry) => !isTableLimit(entry))),
    tables: Object.fromEntries(entries.filter(isTableLimit)),
  };
}

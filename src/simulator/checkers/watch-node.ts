import type { Keyspace } from '../../codec/index.ts';
import { bytesOf } from '../../codec/index.ts';
import type {
  NetworkDB,
  NetworkDBConfig,
  NetworkDBOptions,
  OwnerGroup,
  StoredEntry,
} from '../../networkdb/index.ts';
import {
  isBatchRecord,
  inspect,
  isExpiring,
  isLasting,
  isReplicated,
  networkOf,
  resolveNetworkDBConfig,
} from '../../networkdb/index.ts';
import type { AttachmentFact, ExpiringFact, Fact, LastingFact, SizeFact } from './facts.ts';
import { Growth } from './growth.ts';
import type { ChecksumSampler } from './checksums.ts';

/*
 * The only source of facts about running nodes: every change to a record or entry as it happens, and
 * sizes on request.
 */

/** Reports a node's current state, then every change. */
export function watchNode(
  db: NetworkDB,
  life: string,
  o: {
    readonly now: () => number;
    /** The node's own clock. */
    readonly ownNow: () => number;
    readonly config: NetworkDBConfig;
    readonly checksums: ChecksumSampler;
    readonly report: (fact: Fact) => void;
  },
): void {
  const { now, ownNow, config, checksums, report } = o;
  const { name, host, port } = db.localMember;
  const endpoint = endpointText({ host, port });
  const growth = new Growth(name, config.tables.limits);
  const { reapEntryMs: keepsMs, reapPeriodMs: tickMs } = config.tables;
  const { maxNodes } = config.tables.limits;
  report({ kind: 'start', atMs: now(), life, name, endpoint, keepsMs, tickMs, maxNodes });
  const at = (): { atMs: number; ownMs: number; life: string } => {
    return { atMs: now(), ownMs: ownNow(), life };
  };
  const attachment = (
    node: string,
    network: string,
    attached: {
      readonly time: number;
      readonly isLeaving: boolean;
      readonly keeps?: unknown;
    } | null,
  ): Omit<AttachmentFact, 'isOwn'> => {
    const { time, isLeaving } = attached ?? { time: 0, isLeaving: false };
    const isKeeper = attached?.keeps !== undefined;
    const state = attached === null ? 'forgotten' : isLeaving || isKeeper ? 'left' : 'joined';
    return {
      kind: 'attachment',
      ...at(),
      node,
      network,
      state,
      time,
      ...(isKeeper && { isKeeper }),
    };
  };
  const lasting = (entry: StoredEntry, isForgotten: boolean): LastingFact => {
    const network = networkOf(entry.keyspace);
    return { kind: 'lasting', atMs: now(), life, ...entryOf(entry), network, isForgotten };
  };
  const expiring = (entry: StoredEntry): ExpiringFact => {
    const more = { deadline: entry.deadline ?? 0, isOwn: entry.owner === name };
    return {
      kind: 'expiring',
      ...at(),
      ...entryOf(entry),
      network: networkOf(entry.keyspace),
      ...more,
      held: () => {
        const stored = checksums.store?.get(entry.keyspace, entry.table, entry.key);
        if (stored === undefined || !isReplicated(stored.group)) return 'nothing';
        // Any other replacement is reported as a newer fact.
        return stored === entry ? 'all' : 'stub';
      },
    };
  };
  // The checkers' rules are those of entries that stay. Of expiring ones, only the spread, checksums and sizes are checked.
  const reportOn = (keyspace: Keyspace, fact: Fact): void => {
    if (!isExpiring(keyspace)) report(fact);
  };
  const dismissed = new Set<string>();
  inspect(db).watchState({
    record: (record, what) => {
      checksums.recordChanged(record);
      const node = { atMs: now(), life, node: record.name };
      if (what === 'forgotten') return report({ kind: 'memberForgotten', ...node });
      const { state, incarnation, address, isLocal } = record;
      const about = { state, incarnation, endpoint: endpointText(address), isOwn: isLocal };
      report({ kind: 'member', ...node, ...about });
    },
    attachments: {
      announced: (network, attached) => {
        report({ ...attachment(name, network, attached), isOwn: true });
      },
      leaving: (time) => {
        report({ kind: 'farewell', atMs: now(), life, node: name, time });
      },
      dismissed: (node) => void dismissed.add(node),
      attachment: (node, network, attached) => {
        const fact = { ...attachment(node, network, attached), isOwn: false };
        report(fact);
        for (const size of growth.attached(fact, fact)) report(size);
      },
      node: (record, what) => {
        const { name: node, address } = record;
        const time = record.time ?? 0;
        const state = what === 'forgotten' ? what : record.state;
        const about = { endpoint: endpointText(address), isDismissed: dismissed.delete(node) };
        report({ kind: 'node', ...at(), node, state, time, ...about });
      },
    },
    store: {
      attached: (store) => {
        checksums.store = store;
      },
      stored: (entry, isNew, occupied) => {
        checksums.changed(entry.keyspace);
        const isHidden = entry.group.state === 'hidden';
        // The record of a batch does not end by the date. What must spread is its writes.
        if (isExpiring(entry.keyspace)) {
          if (!isBatchRecord(entry)) report(expiring(entry));
        } else if (isLasting(entry.keyspace)) report(lasting(entry, false));
        else report({ kind: 'entry', atMs: now(), life, ...entryOf(entry), isHidden });
        for (const size of growth.stored(at(), entry, isNew, occupied)) report(size);
      },
      removed: (entry) => {
        checksums.changed(entry.keyspace);
        if (isLasting(entry.keyspace)) reportOn(entry.keyspace, lasting(entry, true));
        else reportOn(entry.keyspace, { kind: 'entryForgotten', ...at(), ...entryOf(entry) });
      },
      groupChanged: ({ keyspace: network, owner, state, entries }: OwnerGroup) => {
        checksums.changed(network);
        if (state !== 'kept' && !isLasting(network))
          reportOn(network, { kind: 'owner', ...at(), network, owner, state });
        // These entries were kept in a file while the node was off the network.
        else if (state === 'present' || state === 'kept')
          for (const entry of entries)
            if (!isBatchRecord(entry))
              report(isExpiring(network) ? expiring(entry) : lasting(entry, false));
      },
    },
  });
}

/** Returns the capped sizes (docs/reference/limits.md) that `stats()` exposes. */
export function sizesOf(
  db: NetworkDB,
  at: { readonly life: string; readonly atMs: number },
  { memberlist, tables }: NetworkDBConfig,
): readonly SizeFact[] {
  const { membership, tables: held } = db.stats();
  const { maxQueuedBroadcasts, maxMembers } = memberlist.limits;
  const { limits } = tables;
  const networks = Object.values(held.networks);
  const size = (sort: SizeFact['sort'], what: string, count: number, cap: number): SizeFact => {
    return { kind: 'size', ...at, sort, what, size: count, cap };
  };
  const largest = (of: (network: (typeof networks)[number]) => number): number =>
    Math.max(0, ...networks.map(of));
  // A queue cannot drain without peers.
  const spreads = membership.members > 1 ? 'queue' : 'kept';
  const publishes = networks.some(({ peers }) => peers < 2) ? 'kept' : 'queue';
  const { entries, tombstones, hidden, nodes, queued, earlyEvents, waitingBytes } = held;
  const longestQueue = held.limits.maxQueuedEvents.used;
  return [
    size(spreads, 'membership broadcasts', membership.queuedBroadcasts, maxQueuedBroadcasts),
    size(spreads, 'user broadcasts', membership.queuedUserBroadcasts, maxQueuedBroadcasts),
    size('held', 'member records', membership.knownNodes, maxMembers),
    size('kept', 'events in one queue', longestQueue, limits.maxQueuedEvents),
    // Local events use two queues, for straight packets and for gossip. Relayed events use two as well.
    size(
      publishes,
      'own events',
      largest(({ own }) => own),
      2 * limits.maxQueuedEvents,
    ),
    size(
      publishes,
      'relayed events',
      largest(({ relay }) => relay),
      2 * limits.maxQueuedEvents,
    ),
    size(spreads, 'cluster events', queued.cluster, 2 * limits.maxQueuedEvents),
    // Syncs keep delivering entries of departed owners.
    size('kept', 'early events', earlyEvents, limits.maxEarlyEvents),
    size('queue', 'bytes to apply', waitingBytes, limits.maxWaitingBytes),
    size('kept', 'keys to rewrite', held.waitingRewrites, MAX_REWRITES),
    size('kept', 'peers counted', Object.keys(held.peerSyncs).length, MAX_PEER_SYNCS),
    // Local writes are never rejected, so there is no cap here. `growth.ts` checks the cap on remote ones.
    size('held', 'live entries', entries - tombstones - hidden, Infinity),
    size('kept', 'tombstones', tombstones, Infinity),
    size('held', 'nodes', nodes.active + nodes.failed + nodes.left, limits.maxNodes),
  ];
}

/** Maximum keys waiting to be rewritten in a cluster with Go members. */
const MAX_REWRITES = 4_096;
/** Maximum peers with their own bulk sync counters. */
const MAX_PEER_SYNCS = 1_024;

/** Resolves the options with defaults, leaving out the process's runtime. */
export function configOf(options: NetworkDBOptions): NetworkDBConfig {
  return resolveNetworkDBConfig({ ...options, runtime: {} });
}

function entryOf({ keyspace: network, table, key, owner, time, isDeleted, value }: StoredEntry): {
  readonly network: string;
  readonly table: string;
  readonly key: string;
  readonly owner: string;
  readonly time: number;
  readonly isDeleted: boolean;
  readonly value: Uint8Array;
} {
  return { network, table, key, owner, time, isDeleted, value: bytesOf(value) };
}

/** Formats an endpoint for use in facts. */
export function endpointText({
  host,
  port,
}: {
  readonly host: string;
  readonly port: number;
}): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

import type { NetworkDBOptions } from '../../../src/networkdb/index.ts';
import type { Workload } from '../service/caller.ts';
import { FEATURES, ADDED_FEATURES } from '../service/caller.ts';
import { KEY_FILE, TABLES_FILE } from './disk.ts';
import type { Settings } from './settings.ts';

/* Turns the settings of a run into the options of its nodes and the workload of their services. */

export const SYNC_TIMEOUT_MS = 10_000;

/** Some names are prefixes of others, on purpose. */
const NETWORKS = ['prod', 'pro', 'prod2'];

/** Limits low enough for runs to reach them. */
const TIGHT = {
  maxQueuedBroadcasts: 64,
  maxQueuedEvents: 1,
  maxEarlyEvents: 4,
  maxEarlyEventsPerOwner: 2,
  maxInboundStreams: 3,
} as const;

export function networksOf({ networks }: Settings): readonly string[] {
  return NETWORKS.slice(0, networks);
}

/** @param hasFile - whether the node saves its tables */
export function optionsOf(
  settings: Settings,
  o: { readonly keys: readonly Uint8Array[]; readonly hasFile: boolean },
): NetworkDBOptions {
  const { wire, profile, label, compression, retransmitMult, faults } = settings;
  const { pushPullMs, bulkSyncMs, bootstrapMs, reapEntryMs, hasDisk, hasKeyFile } = settings;
  const { keys, hasFile } = o;
  const keyFile = hasKeyFile ? { keyFile: KEY_FILE } : {};
  return {
    wire,
    profile,
    label,
    ...(compression === null ? {} : { compression }),
    gossip: { retransmitMult },
    pushPull: { intervalMs: pushPullMs },
    tables: {
      ...{ bulkSyncIntervalMs: bulkSyncMs, bulkSyncTimeoutMs: SYNC_TIMEOUT_MS, reapEntryMs },
      route: settings.route,
      batchMs: settings.batchMs,
      ...(hasFile ? { file: TABLES_FILE } : {}),
    },
    rejoin: { bootstrapIntervalMs: bootstrapMs, ...(hasDisk ? { peersFile: '/peers' } : {}) },
    ...(keys.length > 0 ? { encryption: { keys, ...keyFile } } : {}),
    ...(faults.includes('tight') ? { limits: TIGHT } : {}),
  };
}

export function workloadOf(settings: Settings): Workload {
  const { faults, tables, keys, isPrompt, isForgetting, nodes } = settings;
  // A value that a leaver overwrote on some nodes returns only with a bulk sync, which a prompt run lacks.
  const hasLeavers = faults.some((fault) => ['exit', 'leave', 'deploy', 'rekey'].includes(fault));
  // After a partition that outlasts `reapEntryMs`, an entry that another member deleted may return.
  const sharesKeys = isPrompt ? !hasLeavers : !isForgetting;
  return {
    features: [...FEATURES, ...ADDED_FEATURES].filter((feature) => faults.includes(feature)),
    tables: ['t0', 't1'].slice(0, tables),
    keys,
    sharesKeys,
    majorityOf: nodes,
    hasLargeValues: faults.includes('large'),
  };
}

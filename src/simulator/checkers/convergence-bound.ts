import type { NetworkDBConfig } from '../../networkdb/index.ts';

/** What the bound depends on besides the configuration. */
export interface RingSize {
  /** Number of running nodes. */
  readonly nodes: number;
  /** Nodes that are gone and may still be on record. */
  readonly gone: number;
}

/** The terms of the bound by name, for reports. */
export type BoundTerms = Readonly<Record<string, number>>;

/**
 * The terms whose sum is {@link convergenceBoundMs}, in milliseconds, by name.
 *
 * @param config - the configuration of the slowest node
 */
export function convergenceTerms(config: NetworkDBConfig, { nodes, gone }: RingSize): BoundTerms {
  const { probe, suspicion, awareness, pushPull, rejoin, limits, wire } = config.memberlist;
  const { bulkSyncIntervalMs, bulkSyncTimeoutMs } = config.tables;
  const probeMs = probe.intervalMs === false ? 1_000 : probe.intervalMs;
  const records = nodes + gone;
  const scale = Math.max(1, Math.log10(records));
  const exchangeMs = (pushPull.intervalMs || 0) + (bulkSyncIntervalMs || 0);
  const factor = suspicion.secondChance && wire === 'protobuf' ? MAX_SUSPICION_FACTOR : 1;
  const looks = suspicion.secondChance ? MAX_FINAL_PROBES : 0;
  const shortestMs = factor * suspicion.mult * scale * probeMs;
  const healthMs = (awareness.maxMult * (awareness.maxMult + 1) * probeMs) / 2;
  return {
    health: healthMs,
    detection: 2 * nodes * probeMs,
    suspicion: (suspicion.maxTimeoutMult + looks) * shortestMs + 2 * looks * probe.timeoutMs,
    takeOver: wire === 'memberlist' ? TAKE_OVER_MS : 0,
    reconnect: MAX_PAUSE_TICKS * (1 + gone) * (rejoin.reconnectIntervalMs || 0),
    bootstrap: 2 * (rejoin.bootstrapIntervalMs || 0),
    return: RETURN_MS,
    exchanges: EXCHANGES * exchangeMs,
    hanging: limits.streamTimeoutMs + bulkSyncTimeoutMs,
    unheard: gone > 0 ? UNHEARD_MS : 0,
    spreading: SPREADING_MS,
  };
}

/** Virtual milliseconds of calm after which all running nodes must agree on members and tables. */
export function convergenceBoundMs(config: NetworkDBConfig, size: RingSize): number {
  return Object.values(convergenceTerms(config, size)).reduce((sum, ms) => sum + ms, 0);
}

/** Maximum suspicion timeout multiplier for a member that was wrongly declared dead. */
const MAX_SUSPICION_FACTOR = 9;
/** How often a suspect's reply can extend its suspicion by the minimum timeout. */
const MAX_FINAL_PROBES = 2;
/** On the memberlist wire, a dead member's name can move to another address after this delay. */
const TAKE_OVER_MS = 30_000;
/** The longest pause between attempts to reconnect to lost members, in ticks. */
const MAX_PAUSE_TICKS = 20;
/** The longest random delay before syncing tables with a returning member. */
const RETURN_MS = 5_000;
/** Rounds of periodic sync needed for one member's state to reach all others. */
const EXCHANGES = 3;
/** Delay before an owner rewrites an entry that lost to a failed owner it never knew. */
const UNHEARD_MS = 30_000;
/** Time to retransmit the last updates. */
const SPREADING_MS = 5_000;

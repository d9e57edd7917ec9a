import type { NodeState } from '../../codec/index.ts';
import type { MemberlistLimits } from '../config/tuning.ts';
import type { MemberContext } from '../member-context.ts';

/** The result of a member's `stats()`. */
export interface MemberlistStats {
  readonly members: number;
  /** Member records, including those of members that failed or left. */
  readonly knownNodes: number;
  /** Record counts by state. They add up to {@link MemberlistStats.knownNodes}. */
  readonly states: Readonly<Record<NodeState, number>>;
  /** The current suspects, each with its accusers. */
  readonly suspects: Readonly<Record<string, readonly string[]>>;
  /** 0 is healthy. */
  readonly healthScore: number;
  /** Membership claims queued for gossip. */
  readonly queuedBroadcasts: number;
  /** Messages from `broadcast()` queued for gossip. */
  readonly queuedUserBroadcasts: number;
  /** Total milliseconds of event loop stalls since startup, counting stalls of 100 ms or more. */
  readonly stalledMs: number;
  /** The longest of those stalls in milliseconds; 0 when there was none. */
  readonly longestStallMs: number;
  /** Current usage of each cumulative limit in `limits`. */
  readonly limits: Readonly<Record<CountedMemberLimit, LimitUse>>;
  /** Every counter by its dotted name. */
  readonly counters: Readonly<Record<string, number>>;
}

/** The cumulative limits. The others apply to a single message or call. */
export type CountedMemberLimit =
  | 'maxMembers'
  | 'maxQueuedBroadcasts'
  | 'maxInboundStreams'
  | 'maxConcurrentPushPulls'
  | 'maxRelayedProbes'
  | 'maxWaitingUserMessages';

/** The usage of one limit. */
export interface LimitUse {
  /** For a per-node or per-queue limit, the highest usage. */
  readonly used: number;
  readonly allowed: number;
}

/** The components that contribute to the stats. */
export interface StatsContext extends MemberContext {
  readonly claims: { accusersOf(name: string): readonly string[] };
  readonly server: { readonly openCount: number };
  readonly pushPull: { readonly servedCount: number };
  readonly answers: { readonly relayedCount: number };
  readonly inbound: { readonly waitingUserMessages: number };
}

/** Returns the current sizes and counters. */
export function collectStats(context: StatsContext): MemberlistStats {
  const { awareness, loopHealth, newcomers, queue, table, userQueue } = context;
  return {
    members: table.memberCount(),
    knownNodes: table.size,
    states: table.countStates(),
    suspects: suspectsOf(context),
    healthScore: awareness.score,
    queuedBroadcasts: queue.length + newcomers.length,
    queuedUserBroadcasts: userQueue.length,
    stalledMs: loopHealth.lostMs,
    longestStallMs: loopHealth.stalls.longestMs,
    limits: limitsOf(context),
    counters: allCounters(context),
  };
}

function suspectsOf({ claims, table }: StatsContext): MemberlistStats['suspects'] {
  if (table.countStates().suspect === 0) return {};
  const suspects = table.all().filter(({ state }) => state === 'suspect');
  return Object.fromEntries(suspects.map(({ name }) => [name, claims.accusersOf(name)]));
}

/** Returns the current usage of each limit. */
export function limitsOf(context: StatsContext): MemberlistStats['limits'] {
  const { answers, config, inbound, newcomers, pushPull, queue, server, table, userQueue } =
    context;
  const use = (limit: keyof MemberlistLimits, used: number): LimitUse => {
    return { used, allowed: config.limits[limit] };
  };
  const queued = Math.max(queue.length + newcomers.length, userQueue.length);
  return {
    maxMembers: use('maxMembers', table.size),
    maxQueuedBroadcasts: use('maxQueuedBroadcasts', queued),
    maxInboundStreams: use('maxInboundStreams', server.openCount),
    maxConcurrentPushPulls: use('maxConcurrentPushPulls', pushPull.servedCount),
    maxRelayedProbes: use('maxRelayedProbes', answers.relayedCount),
    maxWaitingUserMessages: use('maxWaitingUserMessages', inbound.waitingUserMessages),
  };
}

/** Returns all counters, sorted by name. Transport counters get the prefix `transport.`. */
function allCounters({ counters, ports }: MemberContext): Record<string, number> {
  const ofTransport = Object.entries(ports.transport.counters?.() ?? {});
  const entries = [
    ...Object.entries(counters.snapshot()),
    ...ofTransport.map(([name, count]): [string, number] => [`transport.${name}`, count]),
  ];
  return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
}

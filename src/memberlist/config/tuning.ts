import type { WireName } from '../../codec/index.ts';
import { wireStreamLimits } from '../../codec/index.ts';
import type { Rule, Validator } from '../../runtime/index.ts';
import { rule, synchronous } from '../../runtime/index.ts';

/*
 * The groups of options that tune the protocol. The numbers of the profiles are those that memberlist publishes.
 */

/** Timing presets for different kinds of network. */
export type Profile = 'lan' | 'wan' | 'local';

/** Failure detection (SWIM section 3, Lifeguard section IV-A). */
export interface ProbeOptions {
  /**
   * Milliseconds between probes; each probe checks one member. A shorter interval detects failures sooner
   * but sends more packets. `false` turns probing off.
   *
   * @defaultValue lan 1000, wan 5000, local 1000
   */
  readonly intervalMs: number | false;
  /**
   * Milliseconds to wait for a direct ack. Must be below `intervalMs`; aim for the 99th percentile round-trip time.
   * Keep `intervalMs` at least two round trips above it. The indirect probes begin only after this timeout, the ping
   * over TCP after a quarter of it, and both must answer within the interval. So raising it alone causes more suspicions.
   *
   * @remarks Too short a timeout causes needless indirect probes.
   * @defaultValue lan 500, wan 3000, local 200; half of `intervalMs` if you lower that to this value or below
   */
  readonly timeoutMs: number;
  /**
   * Number of members asked to probe indirectly when a direct probe times out. A higher number is better
   * at telling a broken path from a dead member, but sends more packets.
   *
   * @defaultValue lan 3, wan 3, local 1
   */
  readonly indirectChecks: number;
  /**
   * Also probe over a stream, so that a blocked UDP port does not look like a dead node. A function is called
   * with the member's name each time; if it throws, the result counts as true.
   *
   * @defaultValue true
   */
  readonly streamFallback: boolean | ((nodeName: string) => boolean);
  /**
   * Ask the members that probe on this node's behalf to report back (a nack) if the target does not answer them either.
   *
   * @remarks This node then takes itself for unhealthy only if those reports are missing too. When this is off, each
   * failed probe adds 1 to its health score.
   * @defaultValue true
   */
  readonly nacks: boolean;
}

export function probeRule(profile: Profile): Rule<ProbeOptions> {
  const usualTimeoutMs = { lan: 500, wan: 3000, local: 200 }[profile];
  const rules = {
    intervalMs: rule.durationOrOff({ lan: 1000, wan: 5000, local: 1000 }[profile]),
    timeoutMs: rule.duration(usualTimeoutMs),
    indirectChecks: rule.integer({ lan: 3, wan: 3, local: 1 }[profile], 0, 64),
    streamFallback: streamFallbackRule,
    nacks: rule.boolean(true),
  };
  const checkTogether = ({ intervalMs, timeoutMs }: ProbeOptions, validator: Validator): void => {
    if (intervalMs === false || !validator.passed('probe.intervalMs', 'probe.timeoutMs')) return;
    const text = `below probe.intervalMs, which is ${intervalMs}`;
    validator.check(timeoutMs < intervalMs, 'probe.timeoutMs', timeoutMs, text);
  };
  return (given, path, validator) => {
    const intervalMs = rule.isGroup(given) ? given['intervalMs'] : undefined;
    const isLowered = typeof intervalMs === 'number' && intervalMs <= usualTimeoutMs;
    const timeoutMs = isLowered ? rule.duration(intervalMs / 2) : rules.timeoutMs;
    return rule.group<ProbeOptions>({ ...rules, timeoutMs }, checkTogether)(given, path, validator);
  };
}

/** Suspicion timeouts (Lifeguard section IV-B). */
export interface SuspicionOptions {
  /**
   * Probe intervals that a suspect has to answer before it counts as failed. Above ten members, the time is
   * multiplied by log10(members). Higher means fewer false alarms but slower detection.
   *
   * @defaultValue lan 4, wan 6, local 3
   */
  readonly mult: number;
  /**
   * If no other member confirms a suspicion, the time that `mult` gives the suspect is multiplied by this number. Each
   * confirmation shortens it again. With 1, confirmations make no difference.
   *
   * @defaultValue 6
   */
  readonly maxTimeoutMult: number;
  /**
   * Include the suspicion in pings to a suspect, so that it refutes at once (Lifeguard section IV-C).
   *
   * @remarks When this is off, suspects rely on gossip, and more slow members are declared dead.
   * @defaultValue true
   */
  readonly buddySystem: boolean;
  /**
   * Protect live members on bad paths. When this is off, a member on a bad path keeps failing and returning, and one
   * that returns from a partition can make healthy members fail.
   *
   * @remarks Missed refutations and accusations are repeated, and a suspect is pinged before it is declared dead. If a
   * peer declares a member dead, this node believes it only once it has itself suspected that member for half of
   * `probe.timeoutMs`. A member wrongly declared dead gets up to nine times the timeout next time (except on the
   * memberlist wire, which cannot tell that from a restart).
   * @defaultValue true
   */
  readonly secondChance: boolean;
}

export function suspicionRule(profile: Profile): Rule<SuspicionOptions> {
  return rule.group({
    mult: rule.integer({ lan: 4, wan: 6, local: 3 }[profile], 1, 100),
    maxTimeoutMult: rule.integer(6, 1, 100),
    buddySystem: rule.boolean(true),
    secondChance: rule.boolean(true),
  });
}

/** Local health (Lifeguard section IV-A). */
export interface AwarenessOptions {
  /**
   * An unhealthy member stretches its probe interval by up to this factor; 1 turns that off.
   *
   * @defaultValue 8
   */
  readonly maxMult: number;
  /**
   * Monitor the event loop. A stall extends the probes and suspicions that are running.
   *
   * @remarks A stall of at least one probe timeout also counts against this node's health.
   * @defaultValue true
   */
  readonly loopHealth: boolean;
}

export const awarenessRule: Rule<AwarenessOptions> = rule.group({
  maxMult: rule.integer(8, 1, 100),
  loopHealth: rule.boolean(true),
});

/** Gossip of membership changes. */
export interface GossipOptions {
  /**
   * Milliseconds between gossip rounds. New updates and writes do not wait for a round, so this sets how soon a lost
   * one is sent again. Only a `Memberlist` takes `false`.
   *
   * @remarks Tables need the rounds, so `NetworkDB` and `joinCluster()` refuse `false`. A `Memberlist` then sends each
   * update once.
   * @defaultValue lan 200, wan 500, local 100
   */
  readonly intervalMs: number | false;
  /**
   * Send news about members after a 2 ms batching delay. When this is off, joins, failures and changed tags wait for
   * the next round, as in Go. Use the same setting on all members. It does not delay table writes; `tables.batchMs`
   * does.
   *
   * @remarks Members then learn of a failure hundreds of milliseconds later, and a thousand nodes starting together
   * need five times the gossip.
   * @defaultValue true
   */
  readonly prompt: boolean;
  /**
   * Number of members to gossip to in each round. A higher number spreads updates faster but sends more packets.
   *
   * @defaultValue lan 3, wan 4, local 3
   */
  readonly nodes: number;
  /**
   * Milliseconds for which dead members still receive gossip, so that they can refute.
   *
   * @remarks Their records are kept for the same time.
   * @defaultValue lan 30000, wan 60000, local 15000
   */
  readonly toTheDeadMs: number;
  /**
   * A message is sent mult x ceil(log10(members + 1)) times. Higher values tolerate more loss but send more packets.
   *
   * @defaultValue lan 4, wan 4, local 2
   */
  readonly retransmitMult: number;
  /**
   * Limit on outgoing gossip in bytes per second. Writes that travel over links are limited only if you set this
   * option. Otherwise each receiver sets the pace.
   *
   * @remarks Membership updates and table events have separate budgets, so that a flood of writes cannot delay a
   * failure report.
   * @defaultValue 4000000
   */
  readonly maxBytesPerSecond: number;
  /**
   * Fraction of gossip packets, 0 to 0.9, in which application broadcasts take priority over queued membership claims.
   *
   * @remarks A higher share keeps broadcasts flowing while thousands of nodes join or fail, but slows the claims by a
   * factor of up to 1 / (1 - share). At 0, claims can starve broadcasts.
   * @defaultValue 0.25
   */
  readonly userBroadcastShare: number;
}

/** @param hasTables - whether the member carries tables, and so cannot turn the rounds off */
export function gossipRule(profile: Profile, hasTables: boolean): Rule<GossipOptions> {
  const intervalMs = { lan: 200, wan: 500, local: 100 }[profile];
  const checkIsOn: Rule<boolean> = (given, path, validator) =>
    validator.check(given !== false, path, given, 'enabled, because tables need gossip') &&
    validator.duration(path, given);
  const isShare = (given: unknown) => typeof given === 'number' && given >= 0 && given <= 0.9;
  return rule.group({
    intervalMs: hasTables ? rule.checked(intervalMs, checkIsOn) : rule.durationOrOff(intervalMs),
    prompt: rule.boolean(true),
    nodes: rule.integer({ lan: 3, wan: 4, local: 3 }[profile], 1, 64),
    toTheDeadMs: rule.duration({ lan: 30_000, wan: 60_000, local: 15_000 }[profile]),
    retransmitMult: rule.integer({ lan: 4, wan: 4, local: 2 }[profile], 1, 100),
    maxBytesPerSecond: rule.integer(4_000_000, 10_000),
    userBroadcastShare: rule.where(0.25, 'a number from 0 to 0.9', isShare),
  });
}

/** Full exchange of member records. */
export interface PushPullOptions {
  /**
   * Milliseconds between exchanges with up to 32 members; the interval grows in larger clusters. `false` turns
   * exchanges off, and lost gossip about members is then never repaired. This value is also the default of
   * `tables.bulkSyncIntervalMs`.
   *
   * @defaultValue lan 30000, wan 60000, local 15000
   */
  readonly intervalMs: number | false;
}

export function pushPullRule(profile: Profile): Rule<PushPullOptions> {
  return rule.group({
    intervalMs: rule.durationOrOff({ lan: 30_000, wan: 60_000, local: 15_000 }[profile]),
  });
}

/** Reconnecting to lost members. */
export interface RejoinOptions {
  /**
   * Milliseconds between attempts to reconnect to failed members, backing off to 20 times this value. `false` turns
   * reconnecting off, so the sides of a partition find each other again only through their seeds.
   *
   * @remarks After an attempt that gets no answer, the next waits at least twice `probe.timeoutMs`.
   * @defaultValue 1000
   */
  readonly reconnectIntervalMs: number | false;
  /**
   * Milliseconds between checks of the seeds that the last `join` was given. Seeds that are not members are contacted
   * again. `false` turns off the checks and those retries.
   *
   * @remarks Each check ends the one before it, so leave time for a lookup and a connection. A `join` that has failed
   * is retried sooner: after a second, and then with backoff up to this interval.
   * @defaultValue 60000
   */
  readonly bootstrapIntervalMs: number | false;
  /**
   * File that stores the last known members, so that a restarted process finds its cluster even when
   * its seeds have moved. Each process needs a file of its own. `null` for none.
   *
   * @defaultValue null
   */
  readonly peersFile: string | null;
}

export const rejoinRule: Rule<RejoinOptions> = rule.group({
  reconnectIntervalMs: rule.durationOrOff(1000),
  bootstrapIntervalMs: rule.durationOrOff(60_000),
  peersFile: rule.optionalFile(),
});

/**
 * How host names in join targets are resolved. Ignored if `runtime.resolver` is set.
 *
 * Lookups use the system resolver: `/etc/hosts`, the search list and DNS.
 *
 * @remarks memberlist tcpLookupIP and DNSConfigPath
 */
export interface DnsOptions {
  /**
   * If a lookup times out or returns three or more addresses, also query the first name server in `configPath` over TCP.
   * A UDP response is limited to one packet, so it is incomplete for a name with hundreds of members.
   *
   * @defaultValue true
   */
  readonly tcp?: boolean;
  /** Another name for `tcp`. @defaultValue true */
  readonly tcpFirst: boolean;
  /**
   * The resolv.conf that names the server, optionally with a port (`nameserver 10.0.0.2:5353`). If this is
   * not the system's file, its server is also queried for names that the system cannot resolve.
   *
   * @defaultValue '/etc/resolv.conf'
   */
  readonly configPath: string;
  /**
   * Timeout in milliseconds for TCP queries; must be below `timeoutMs`.
   *
   * @defaultValue 2000
   */
  readonly tcpTimeoutMs: number;
  /**
   * Milliseconds for a lookup, of which the last `tcpTimeoutMs` are for TCP queries. Unless you lower it, a silent
   * system resolver gets 3 s more.
   *
   * @remarks It gets them if TCP finds nothing, because it may ask a second name server only after 5 s. The lookup then
   * fails with `ERR_NAME_LOOKUP`.
   * @defaultValue 5000
   */
  readonly timeoutMs: number;
  /**
   * Milliseconds that DNS caches may keep an answer. A member whose seeds may be out of date looks for its cluster
   * this long before it starts without the others.
   *
   * @defaultValue 40000
   */
  readonly cacheMs?: number;
}

export type DnsConfig = Omit<DnsOptions, 'tcpFirst'>;

export const dnsRule: Rule<DnsConfig> = (given, path, validator) => {
  const rules = {
    tcp: rule.boolean(true),
    configPath: rule.where('/etc/resolv.conf', 'a path', rule.isPath),
    tcpTimeoutMs: rule.duration(2000),
    timeoutMs: rule.duration(5000),
    cacheMs: rule.duration(40_000),
  };
  const read = rule.group<DnsConfig>(rules, ({ tcp, tcpTimeoutMs, timeoutMs }) => {
    if (tcp === false || !validator.passed('dns.tcp', 'dns.tcpTimeoutMs', 'dns.timeoutMs')) return;
    const text = `below dns.timeoutMs, which is ${timeoutMs}`;
    validator.check(tcpTimeoutMs < timeoutMs, 'dns.tcpTimeoutMs', tcpTimeoutMs, text);
  });
  return read(renameTcpFirst(given), path, validator);
};

function renameTcpFirst(dns: unknown): unknown {
  if (!rule.isGroup(dns)) return dns;
  const { tcpFirst, tcp = tcpFirst, ...others } = dns;
  return { tcp, ...others };
}

/** Limits on the memory and work that peers can demand. `docs/reference/limits.md` says what happens at each. */
export interface MemberlistLimits {
  /**
   * The most members that this node knows.
   *
   * @remarks At the limit, those that have failed or left are forgotten to make room.
   * @defaultValue 65536
   */
  readonly maxMembers: number;
  /**
   * Bytes of metadata accepted from a peer. A claim with more is dropped.
   *
   * @defaultValue 65536
   */
  readonly maxMetadataBytes: number;
  /**
   * Broadcasts waiting to be gossiped.
   *
   * @defaultValue 131072
   */
  readonly maxQueuedBroadcasts: number;
  /**
   * Streams that peers may hold open at once, for joins, syncs and handshakes.
   *
   * @remarks Established links and queries do not count.
   * @defaultValue 512
   */
  readonly maxInboundStreams: number;
  /**
   * Connections of links that peers may hold open at once.
   *
   * @defaultValue 4096
   */
  readonly maxInboundLinks: number;
  /**
   * Push/pulls served at once.
   *
   * @defaultValue 127
   */
  readonly maxConcurrentPushPulls: number;
  /**
   * Bytes of one user message over a stream; at most the default. Tables travel in such messages too. With large tables,
   * give all members the same limit, of at least 512 KiB and twice the largest value.
   *
   * @defaultValue 67108864, on the memberlist wire 20971520
   */
  readonly maxStreamMessageBytes: number;
  /**
   * Connect timeout and idle timeout of a stream, in milliseconds.
   *
   * @defaultValue lan 10000, wan 30000, local 1000
   */
  readonly streamTimeoutMs: number;
  /**
   * Probes relayed for others at once.
   *
   * @defaultValue 1024
   */
  readonly maxRelayedProbes: number;
  /**
   * User messages from packets that are queued because more arrived than one turn of the event loop
   * delivers. When the queue is full, the oldest is dropped.
   *
   * @defaultValue 1024
   */
  readonly maxWaitingUserMessages: number;
}

export function limitsRule(profile: Profile, wire: WireName): Rule<MemberlistLimits> {
  const { maxUserMessageBytes } = wireStreamLimits(wire);
  return rule.group({
    maxMembers: rule.integer(65_536, 2),
    maxMetadataBytes: rule.integer(65_536, 512, 65_536),
    maxQueuedBroadcasts: rule.integer(131_072, 64),
    maxInboundStreams: rule.integer(512, 1, 65_536),
    maxInboundLinks: rule.integer(4_096, 1, 65_536),
    maxConcurrentPushPulls: rule.integer(127, 1, 65_536),
    maxStreamMessageBytes: rule.integer(maxUserMessageBytes, 65_536, maxUserMessageBytes),
    streamTimeoutMs: rule.duration({ lan: 10_000, wan: 30_000, local: 1000 }[profile]),
    maxRelayedProbes: rule.integer(1024, 1, 65_536),
    maxWaitingUserMessages: rule.integer(1024, 64, 1_048_576),
  });
}

function streamFallbackRule(
  given: unknown = true,
  path: string,
  validator: Validator,
): ProbeOptions['streamFallback'] {
  if (typeof given === 'function') return synchronous(path, given as (nodeName: string) => boolean);
  const text = 'true, false, or a function that returns a boolean for a node name';
  validator.check(typeof given === 'boolean', path, given, text);
  return given === true;
}

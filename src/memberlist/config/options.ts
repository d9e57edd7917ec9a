import type { WireName } from '../../codec/index.ts';
import type {
  Clock,
  Entropy,
  FileStore,
  Logger,
  Random,
  Resolver,
  Transport,
} from '../../runtime/index.ts';

/** Timing presets for different kinds of network. */
export type Profile = 'lan' | 'wan' | 'local';

export type { WireName } from '../../codec/index.ts';

/** Overrides for the system services an instance uses, as in the simulator. Unknown fields are rejected. */
export interface RuntimeOptions {
  readonly clock?: Clock;
  readonly random?: Random;
  readonly entropy?: Entropy;
  readonly transport?: Transport;
  readonly resolver?: Resolver;
  readonly files?: FileStore;
  readonly logger?: Logger;
  /** Receives errors thrown by listeners, which are also logged. Used to fail a simulation. @internal */
  readonly onListenerThrow?: ((error: unknown) => void) | undefined;
}

/** Options for a member. Every field is optional. */
export interface MemberlistOptions {
  /**
   * Node name, unique in the cluster: 1 to 255 bytes of UTF-8, without control characters or surrounding whitespace.
   * Default: twelve random hex digits.
   */
  readonly nodeName?: string;
  /**
   * IP address to listen on. `0.0.0.0` is all of IPv4, `::` all of both families. Default `0.0.0.0`; `::` if an IPv6
   * address is advertised or the machine's only routable addresses are IPv6.
   */
  readonly bindAddress?: string;
  /** Port for packets and streams; 0 picks a free one. Default 7946. */
  readonly bindPort?: number;
  /**
   * IP address advertised to peers, in a family that `bindAddress` listens on. Default: the bound address, or a private
   * address of this machine.
   */
  readonly advertiseAddress?: string;
  /** Port advertised to peers. Default: the bound port. */
  readonly advertisePort?: number;
  /**
   * Wire format, which also determines the cipher. A running cluster cannot change it. Use `memberlist` to
   * join clusters of Go memberlist nodes. Default `protobuf`.
   */
  readonly wire?: WireName;
  /**
   * Protocol version that this node speaks, 1 to 5; relevant on the memberlist wire. Below 2, peers' advertised
   * ports are ignored and encrypted payloads are padded, as old Go nodes expect. Default 2.
   */
  readonly protocolVersion?: number;
  /**
   * Application protocol versions, advertised to peers and checked at every push/pull. Members whose ranges do not
   * overlap exchange nothing, so raise `max` everywhere before raising `current`. Default all 0, which checks nothing.
   */
  readonly delegateVersion?: DelegateVersion;
  /**
   * Compress streams, and on the memberlist wire also packets, when that makes them smaller. This saves
   * bandwidth with many members or large tables, but costs CPU time, and sizes can leak information about
   * the content. Compressed input is always accepted. Default true.
   */
  readonly compression?: boolean;
  /** Tag that separates clusters sharing a network; up to 255 bytes, sent unencrypted. Default none. */
  readonly label?: string;
  /**
   * Set this if a proxy strips the label from incoming traffic. Unlabelled packets and streams are then
   * accepted, and labelled ones are rejected. Outgoing traffic still carries the label. Default false.
   */
  readonly skipInboundLabelCheck?: boolean;
  /**
   * Require a node name with every destination: `name/host:port` in `join`, `name` with `host` and `port` in
   * messages, and a name in every ping. Without one, a call fails with `ERR_NODE_NAME_REQUIRED` and a
   * peer's request is silently dropped. Default false.
   */
  readonly requireNodeNames?: boolean;
  /**
   * The first incarnation is this number plus one; 0 to 4294901758. With Unix time in seconds, a restarted
   * process outranks all claims about its previous run and need not refute them. If the clock was set
   * back, the only cost is a refutation. Default 0.
   */
  readonly initialIncarnation?: number;
  /**
   * CIDR blocks (`10.0.0.0/8`) from which members are accepted. Alive claims about or from other addresses are
   * ignored. IPv4 addresses match only IPv4 blocks. A list that is too narrow hides members that peers can
   * see. This does not replace encryption, since source addresses can be forged. Default: all.
   */
  readonly allowedNetworks?: readonly string[];
  /**
   * Maximum UDP payload, 512 to 65507 bytes. Larger packets carry more gossip, but one lost fragment loses
   * the whole packet. Packets shrink automatically if the path to a member has a smaller MTU.
   * Default 1400: fits any Ethernet path.
   */
  readonly maxPacketBytes?: number;
  /**
   * Maximum bytes in a packet sent with `sendBestEffort`, `maxPacketBytes` to 65507. Packets above the path
   * MTU are fragmented and lost more often. Default: same as `maxPacketBytes`.
   */
  readonly maxDirectPacketBytes?: number;
  /**
   * Delivery order of queued user messages from packets: oldest first (`fifo`) or newest first (`lifo`, as
   * in Go). Messages queue only when more arrive than one turn of the event loop delivers.
   * Default `fifo`.
   */
  readonly userMessageOrder?: 'fifo' | 'lifo';
  /** Timing preset; individual options override it. Default `lan`. */
  readonly profile?: Profile;
  readonly encryption?: EncryptionOptions;
  readonly probe?: Partial<ProbeOptions>;
  readonly suspicion?: Partial<SuspicionOptions>;
  readonly awareness?: Partial<AwarenessOptions>;
  readonly gossip?: Partial<GossipOptions>;
  readonly pushPull?: Partial<PushPullOptions>;
  readonly rejoin?: Partial<RejoinOptions>;
  readonly dns?: Partial<DnsOptions>;
  readonly limits?: Partial<MemberlistLimits>;
  readonly runtime?: RuntimeOptions;
}

/** Application protocol versions, each 0 to 255. */
export interface DelegateVersion {
  readonly min: number;
  readonly max: number;
  /** The version in use, from `min` to `max`. */
  readonly current: number;
}

/** Encryption of all traffic. */
export interface EncryptionOptions {
  /**
   * Keys of 32 bytes (16, 24 or 32 on the memberlist wire). The first encrypts; all of them decrypt. A string is
   * `hex:…` or `base64:…`; the prefix is optional if only one encoding gives a key. Required unless `keyFile` exists.
   */
  readonly keys?: readonly (Uint8Array | string)[];
  /**
   * File that stores the cluster's keys, one per line, primary key first. It is created at startup if missing
   * and rewritten after each change. Once it exists, it takes precedence over `keys`.
   * It is polled every 2 s for external changes: see "Keys" in `docs/operations.md`. `null` for none.
   *
   * @defaultValue null
   */
  readonly keyFile?: string | null;
  /**
   * Milliseconds between automatic key rotations (see `rotateKey()`); at least a minute. Any member with
   * this option may start a rotation. `false` for never.
   *
   * @defaultValue false
   */
  readonly rotateEveryMs?: number | false;
  /** Reject unencrypted traffic. Use `false` only while migrating a running cluster to encryption. Default true. */
  readonly verifyIncoming?: boolean;
  /** Encrypt outgoing traffic. Use `false` only while migrating a running cluster to encryption. Default true. */
  readonly verifyOutgoing?: boolean;
  /**
   * File that logs each key as a line of hex, at startup and when it is added, for decrypting captured
   * traffic. A file that other users can read is rejected, since it would expose all traffic. `null` for none.
   *
   * @defaultValue null
   */
  readonly keyLogFile?: string | null;
}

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
   * Milliseconds to wait for a direct ack. Must be below `intervalMs`; aim for the 99th percentile round-trip
   * time. Too short a timeout causes needless indirect probes.
   *
   * @defaultValue lan 500, wan 3000, local 200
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
   * Ask indirect probers to send a nack when they get no ack either. Missing nacks, rather than the failed
   * probe, then count against this node's health. When this is off, each failed probe counts 1.
   *
   * @defaultValue true
   */
  readonly nacks: boolean;
}

/** Suspicion timeouts (Lifeguard section IV-B). */
export interface SuspicionOptions {
  /**
   * Minimum timeout = mult x log10(members) x probe interval. Higher means fewer false alarms but slower detection.
   *
   * @defaultValue lan 4, wan 6, local 3
   */
  readonly mult: number;
  /**
   * Maximum timeout, as a multiple of the minimum. Confirmations shorten it. With 1, the minimum always applies.
   *
   * @defaultValue 6
   */
  readonly maxTimeoutMult: number;
  /**
   * Include the suspicion in pings to a suspect, so that it refutes at once (Lifeguard section IV-C). When
   * this is off, suspects rely on gossip, and more slow members are declared dead.
   *
   * @defaultValue true
   */
  readonly buddySystem: boolean;
  /**
   * Protect live members on bad links. Missed refutations and accusations are repeated, and a suspect is pinged
   * before it is declared dead. A member wrongly declared dead gets up to nine times the timeout next time
   * (except on the memberlist wire, which cannot tell that from a restart). When this is off, a member on a
   * bad link keeps failing and returning.
   *
   * @defaultValue true
   */
  readonly secondChance: boolean;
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
   * Monitor the event loop. A stall extends all suspicion timeouts and voids the probe in progress. A stall
   * of at least one probe timeout also counts against this node's health.
   *
   * @defaultValue true
   */
  readonly loopHealth: boolean;
}

/** Gossip of membership changes. */
export interface GossipOptions {
  /**
   * Milliseconds between gossip rounds. New updates do not wait for a round. `false` turns rounds off, and
   * each update is then sent only once.
   *
   * @defaultValue lan 200, wan 500, local 100
   */
  readonly intervalMs: number | false;
  /**
   * Send new updates after a 2 ms batching delay. When this is off, all updates, including joins, wait for the
   * next round, as in Go. Members then learn of a failure hundreds of milliseconds later, and a thousand nodes
   * starting together need five times the gossip. Use the same setting on all members.
   *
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
   * Milliseconds for which dead members still receive gossip, so that they can refute. Their records are
   * kept for the same time.
   *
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
   * Limit on outgoing gossip in bytes per second. Membership updates and table events have separate
   * budgets, so that a flood of writes cannot delay news of a failure.
   *
   * @defaultValue 4000000
   */
  readonly maxBytesPerSecond: number;
  /**
   * Fraction of gossip packets, 0 to 0.9, in which application broadcasts take priority over queued membership
   * claims. A higher share keeps broadcasts flowing while thousands of nodes join or fail, but slows the
   * claims by a factor of up to 1 / (1 - share). At 0, claims can starve broadcasts.
   *
   * @defaultValue 0.25
   */
  readonly userBroadcastShare: number;
}

/** Full exchange of member records. */
export interface PushPullOptions {
  /**
   * Milliseconds between exchanges with up to 32 members; the interval grows in larger clusters. `false` turns
   * exchanges off, and lost gossip is then never repaired.
   *
   * @defaultValue lan 30000, wan 60000, local 15000
   */
  readonly intervalMs: number | false;
}

/** Reconnecting to lost members. */
export interface RejoinOptions {
  /**
   * Milliseconds between attempts to reconnect to failed members, backing off to 20 times this value.
   * `false` turns reconnecting off, so the sides of a partition stay apart.
   *
   * @defaultValue 1000
   */
  readonly reconnectIntervalMs: number | false;
  /**
   * Milliseconds between checks of the last `join`'s targets. Targets that are not members are
   * contacted again. `false` turns the checks off.
   *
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

/**
 * How host names in join targets are resolved. Ignored if `runtime.resolver` is set.
 *
 * Lookups use the system resolver: `/etc/hosts`, the search list and DNS.
 *
 * @remarks memberlist tcpLookupIP and DNSConfigPath
 */
export interface DnsOptions {
  /**
   * If a lookup returns three or more addresses, also query the first name server in `configPath` over TCP.
   * A UDP response is limited to one packet, so it is incomplete for a name with hundreds of members.
   *
   * @defaultValue true
   */
  readonly tcp: boolean;
  /** The former name of `tcp`. */
  readonly tcpFirst?: boolean;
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
   * Total milliseconds before a lookup fails with `ERR_NAME_LOOKUP`. The system's own timeout is
   * often half a minute.
   *
   * @defaultValue 5000
   */
  readonly timeoutMs: number;
}

/** Limits on the memory and work that peers can demand. `docs/limits.md` says what happens at each. */
export interface MemberlistLimits {
  /**
   * Member records, including those of members that failed or left.
   *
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
   * Streams that peers may hold open at once.
   *
   * @defaultValue 512
   */
  readonly maxInboundStreams: number;
  /**
   * Push/pulls served at once.
   *
   * @defaultValue 127
   */
  readonly maxConcurrentPushPulls: number;
  /**
   * Bytes of one user message over a stream; at most the default.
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

/** Options with every default filled in; frozen. */
export interface MemberlistConfig {
  readonly nodeName: string | null;
  /** If null, it is chosen at startup from the machine's interfaces. */
  readonly bindAddress: string | null;
  readonly bindPort: number;
  readonly advertiseAddress: string | null;
  readonly advertisePort: number | null;
  readonly wire: WireName;
  readonly protocolVersion: number;
  readonly delegateVersion: DelegateVersion;
  readonly compression: boolean;
  readonly label: Uint8Array;
  readonly skipInboundLabelCheck: boolean;
  readonly requireNodeNames: boolean;
  readonly initialIncarnation: number;
  readonly allowedNetworks: readonly string[] | null;
  readonly maxPacketBytes: number;
  readonly maxDirectPacketBytes: number;
  readonly userMessageOrder: 'fifo' | 'lifo';
  readonly encryption: Required<EncryptionOptions> & { readonly keys: readonly Uint8Array[] };
  readonly probe: ProbeOptions;
  readonly suspicion: SuspicionOptions;
  readonly awareness: AwarenessOptions;
  readonly gossip: GossipOptions;
  readonly pushPull: PushPullOptions;
  readonly rejoin: RejoinOptions;
  readonly dns: DnsOptions;
  readonly limits: MemberlistLimits;
}

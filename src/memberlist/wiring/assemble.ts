import type { AliveMessage, PacketMessage } from '../../codec/index.ts';
import {
  createWire,
  Keyring,
  NO_BYTES,
  wireKeyLengths,
  wireStreamLimits,
} from '../../codec/index.ts';
import type { Address, GossipError, Logger, Timer } from '../../runtime/index.ts';
import { Counters, quietLogger, StateError, WarningThrottle } from '../../runtime/index.ts';
import { AllowedNetworks } from '../config/allowed-networks.ts';
import { AckTable, PADDING_SEQ } from '../probe/acks.ts';
import { Awareness } from '../probe/awareness.ts';
import { BroadcastQueue, retransmitLimit } from '../gossip/broadcast-queue.ts';
import { localVersions } from '../config/compatibility.ts';
import type { MemberContext, Ports } from '../member-context.ts';
import { aliveClaim, callHook, probeIntervalMs, requireBytes } from '../member-context.ts';
import type { MemberlistDelegates } from '../events/delegates.ts';
import { MemberEvents } from '../events/events.ts';
import { Gossip } from '../gossip/gossip.ts';
import { Inbound } from '../gossip/inbound.ts';
import { watchReachability } from '../events/reachability.ts';
import { Warnings } from '../events/warnings.ts';
import { ClusterKeys } from '../keys/rotation/cluster-keys.ts';
import type { SavedKeys } from '../keys/rotation/key-file.ts';
import { KeyLog } from '../keys/key-log.ts';
import { KeyUse } from '../keys/key-use.ts';
import { KeyWear } from '../keys/key-wear.ts';
import { ReplayGuard, RingTime } from '../keys/replay-guard.ts';
import { EncryptionCheck } from '../keys/encryption-check.ts';
import { LoopHealth, observedClock } from '../probe/loop-health.ts';
import type { MemberFacts } from '../members/member.ts';
import { MemberRecord } from '../members/member.ts';
import { MemberTable } from '../members/member-table.ts';
import { Messages } from '../gossip/user-messages.ts';
import { Neighbours } from '../members/neighbours.ts';
import { Newcomers } from '../gossip/newcomers.ts';
import type { MemberlistConfig } from '../config/config.ts';
import { MAX_INCARNATION } from '../members/precedence.ts';
import { randomNodeName } from '../config/node-name.ts';
import { chooseBindHost, isWildcard, OwnAddress } from '../config/own-address.ts';
import { PacketSender } from '../gossip/packet-sender.ts';
import { PathSize } from '../gossip/path-size.ts';
import { limitsOf } from '../events/stats.ts';
import { ProbeAnswers } from '../probe/probe-answers.ts';
import { Prober } from '../probe/probe.ts';
import { createStreamPing } from '../probe/stream-ping.ts';
import { PushPull } from '../exchange/push-pull.ts';
import { Rejoin } from '../exchange/rejoin.ts';
import { ClaimHandler } from '../claims/claims.ts';
import { createAnswerer } from '../questions/answerer.ts';
import { Questions } from '../questions/questions.ts';
import { StandingStreams } from '../streams/standing-streams.ts';
import { StreamClient } from '../streams/stream-client.ts';
import { StreamServer } from '../streams/stream-server.ts';
import { UdpBlocked } from '../probe/udp-blocked.ts';

/** All components of one member. */
export interface Parts {
  readonly context: MemberContext;
  readonly keyring: Keyring;
  readonly keyUse: KeyUse;
  readonly keyLog: KeyLog | null;
  readonly clusterKeys: ClusterKeys;
  readonly encryptionCheck: EncryptionCheck;
  readonly ownAddress: OwnAddress;
  readonly acks: AckTable;
  readonly sender: PacketSender;
  readonly messages: Messages;
  readonly claims: ClaimHandler;
  readonly gossip: Gossip;
  readonly prober: Prober;
  readonly answers: ProbeAnswers;
  readonly pushPull: PushPull;
  readonly rejoin: Rejoin;
  readonly client: StreamClient;
  readonly standing: StandingStreams;
  readonly questions: Questions;
  readonly server: StreamServer;
  readonly inbound: Inbound;
}

/**
 * Builds a member's components and connects them:
 *
 * ```
 *   transport ─▶ inbound ─▶ probe-answers, acks, claims ─▶ queue ─▶ gossip ─▶ packet-sender
 *            └─▶ stream-server ─▶ push-pull ─▶ claims        prober ──────────▶┘
 * ```
 */
export function assemble(
  config: MemberlistConfig,
  ports: Ports,
  delegates: MemberlistDelegates,
  savedKeys: SavedKeys | null = null,
): Parts {
  const wear = new KeyWear({
    memberCount: () => context.table.memberCount(),
    onWorn: (key, estimate) => {
      context.warn.keyWorn(key.fingerprint, estimate.sealedMessages, estimate.members);
    },
  });
  const keyring = new Keyring(
    savedKeys?.content.ring.map(({ bytes }) => bytes) ?? config.encryption.keys,
    wireKeyLengths(config.wire),
    config.wire === 'memberlist'
      ? (key, sealedMessages) => {
          wear.sealed(key, sealedMessages);
        }
      : null,
  );
  const context: MemberContext = createContext(config, ports, delegates, keyring);
  const keyUse = new KeyUse(context.table);
  const { keyLogFile } = config.encryption;
  const keyLog = keyLogFile === null ? null : new KeyLog(context, keyLogFile);
  const clusterKeys = new ClusterKeys(context, keyring, keyLog, savedKeys);
  const acks = new AckTable(context.ports);
  const sender = new PacketSender(context);
  const client = new StreamClient(context, (to, done) => clusterKeys.ask(to, done));
  const standing = new StandingStreams(context, client, {
    ringKeys: () => keyring.entries(),
    questions: () => questions,
    broke: (node) => {
      prober.probeSoon(node);
    },
  });
  const streamPing = createStreamPing(context, client);
  const gossip = new Gossip(context, sender);
  const spreading = { ...context, sender };
  const claims: ClaimHandler = new ClaimHandler(spreading, {
    verifyEndpoint: (node, done) => {
      prober.ping(node, config.probe.timeoutMs, (roundTripMs) => {
        done(roundTripMs !== null);
      });
    },
    isRefusing: (record) => prober.isRefusing(record),
    pingSuspect: (record, answered) => prober.pingSuspect(record, answered),
    sendDirect: (claim, to) => {
      sender.sendTogether(to, [claim]);
    },
    nudge: () => {
      gossip.nudge();
    },
    nudgeNewcomers: () => {
      gossip.nudgeNewcomers();
    },
  });
  const encryptionCheck = new EncryptionCheck(context, keyring);
  const ownAddress = new OwnAddress(context, () => {
    claims.announce(context.local.metadata);
    encryptionCheck.run();
  });
  const prober: Prober = new Prober(context, sender, acks, {
    suspect: ({ name: node }, incarnation) => {
      claims.suspect({ type: 'suspect', incarnation, node, from: context.local.name });
    },
    streamPing,
    answered: (record, isDirect) => {
      claims.answered(record);
      if (isDirect) pathSize.answered(record);
    },
    answeredByStream: (record) => {
      udpBlocked.suspected(record);
    },
    unanswered: (record) => {
      pathSize.unanswered(record);
      ownAddress.review();
    },
    reaped: ({ name }) => {
      ports.logger.debug({ node: name }, 'removed an expired member record');
    },
  });
  const pathSize = new PathSize(
    context,
    sender,
    ({ name, address: endpoint }, packetBytes, done) => {
      const answer = (roundTripMs: number | null): void => {
        done(roundTripMs !== null);
      };
      prober.ping({ name, endpoint }, config.probe.timeoutMs, answer, packetBytes);
    },
  );
  const udpBlocked = new UdpBlocked(context, {
    ping: ({ name, address: endpoint }, timeoutMs, done) => {
      prober.ping({ name, endpoint }, timeoutMs, (roundTripMs) => {
        done(roundTripMs !== null);
      });
    },
    streamPing: ({ name, address: endpoint }, timeoutMs, done) => {
      streamPing({ name, endpoint }, timeoutMs, (outcome) => {
        done(outcome === 'answered');
      });
    },
  });
  const answers = new ProbeAnswers(context, sender, acks, streamPing);
  const pushPull = new PushPull(context, client, {
    merge: (nodes, pathOf) => claims.merge(nodes, pathOf),
    spread: (name) => {
      claims.spreadKnown(name);
    },
  });
  const rejoin = new Rejoin(context, {
    currentAddress: (endpoint) => ownAddress.currentAddress(endpoint),
    exchange: (to, done) => pushPull.exchange(to, true, done),
    ping: (member, done) => {
      streamPing(member, 2 * config.probe.timeoutMs, (outcome) => {
        if (outcome !== 'answered') ownAddress.review();
        done(outcome === 'answered');
      });
    },
  });
  const server = new StreamServer(context, clusterKeys, (request, stream) => {
    switch (request.type) {
      case 'pushPull':
        return pushPull.serve(request, stream);
      case 'ping':
        if (request.node !== '' && request.node !== context.local.name) return null;
        return { type: 'ack', seq: request.seq, payload: NO_BYTES };
      case 'user': {
        const deliver = (): void => delegates.user?.onUserMessage?.(request.payload);
        callHook(context, 'onUserMessage', deliver, undefined);
        return null;
      }
      case 'standing':
        return standing.serve(request, stream);
      case 'ack':
      case 'error':
        context.counters.add('streams.rejected.ERR_CODEC_UNSUPPORTED');
        stream.destroy();
        return null;
    }
  });
  const questions: Questions = new Questions(
    context,
    () => keyring.size > 0,
    createAnswerer(context, {
      keys: () => keyring.list(),
      clusterKeys,
      accusersOf: (name) => claims.accusersOf(name),
      limits: () => limitsOf({ context, server, pushPull, answers, inbound }),
      sender,
      prober,
      streamPing,
    }),
  );
  const isAllowed = (host: string): boolean => {
    const holds = context.allowedNetworks.allows(host);
    if (holds) return true;
    context.counters.add('claims.refused.admission');
    context.ports.logger.debug({ host }, 'a claim came from outside the allowed networks');
    return false;
  };
  const onAnswer = (): void => {
    context.reachability.answered();
  };
  const inbound: Inbound = new Inbound(context, {
    onKeyMessage: (datagram, from) => {
      clusterKeys.receive(datagram, from);
    },
    onRefused: (from, refusal) => clusterKeys.refused('packets', from, refusal),
    onKeyUsed: (from, fingerprint, message) => {
      // Most packets are pings and acks, whose handlers look up the sender's record anyway.
      if (message?.type === 'ping') {
        keyUse.received(from, fingerprint, context.table.get(message.sourceNode));
      } else if (message?.type === 'ack') {
        keyUse.received(from, fingerprint, prober.targetOf(message.seq));
      } else keyUse.received(from, fingerprint);
    },
    onMessage: (message, from) => {
      route(message, from, { claims, answers, acks, pathSize, isAllowed, onAnswer });
    },
  });
  return {
    context,
    keyring,
    keyUse,
    keyLog,
    clusterKeys,
    encryptionCheck,
    ownAddress,
    acks,
    sender,
    messages: new Messages(context, sender, client),
    claims,
    gossip,
    prober,
    answers,
    pushPull,
    rejoin,
    client,
    standing,
    questions,
    server,
    inbound,
  };
}

/** Binds the sockets and starts receiving. @param done - called with the bound address */
export function listen(
  { context, inbound, server }: Parts,
  done: (error: GossipError | null, bound: Address) => void,
): void {
  const { advertiseAddress, bindAddress, bindPort, limits } = context.config;
  const { transport } = context.ports;
  transport.listen(
    {
      bindAddress: bindAddress ?? chooseBindHost(advertiseAddress, transport.interfaceAddresses()),
      bindPort,
      limits: {
        maxInboundStreams: limits.maxInboundStreams,
        maxStreamBytes: maxStreamBytes(context.config),
        streamIdleMs: limits.streamTimeoutMs,
        dialTimeoutMs: limits.streamTimeoutMs,
      },
    },
    {
      onPacket: (bytes, from) => {
        inbound.onPacket(bytes, from);
      },
      onStream: (connection) => server.accept(connection),
    },
    done,
  );
}

/**
 * Chooses the advertised address, announces this member and starts all tickers.
 *
 * @returns the timer of the startup warnings, which wait until the caller can attach a listener
 */
export function startParts(parts: Parts, bound: Address): Timer {
  const { clusterKeys, context, gossip, ownAddress, prober, pushPull, rejoin, claims } = parts;
  const { config, local, ports } = context;
  const { host, concern } = ownAddress.choose(bound);
  ports.logger.debug({ bound, advertised: local.address }, 'listening');
  claims.announce(localMetadata(parts));
  for (const part of [gossip, prober, pushPull, rejoin, clusterKeys]) part.start();
  parts.keyLog?.note(parts.keyring.entries().map(({ bytes }) => bytes));
  return ports.clock.afterPendingInput(() => {
    const isChosen = isWildcard(bound.host) && config.advertiseAddress === null;
    if (concern === 'loopback' && isChosen) context.warn.loopback(host);
    parts.encryptionCheck.run();
  });
}

/** Stops all tickers, streams and timers. Resolves once the sockets are closed. */
export async function stopParts(parts: Parts): Promise<void> {
  const { context, acks, answers, client, gossip, inbound, prober } = parts;
  const { clusterKeys, pushPull, rejoin, claims, encryptionCheck, server } = parts;
  const keysSaved = new Promise<void>((resolve) => {
    clusterKeys.stop(resolve);
  });
  inbound.stop();
  parts.sender.stop();
  gossip.stop();
  prober.stop();
  pushPull.stop();
  rejoin.stop();
  answers.stop();
  encryptionCheck.stop();
  client.stop();
  parts.questions.stop();
  parts.standing.stop();
  server.stop();
  claims.close();
  acks.clear();
  await new Promise<void>((resolve) => {
    context.ports.transport.close(resolve);
  });
  await keysSaved;
  context.events.listeners.clear();
  context.queue.clear();
  context.newcomers.clear();
  context.userQueue.clear();
}

/** Maximum bytes per inbound stream. A push/pull must fit even if the user message limit is low. */
function maxStreamBytes({ limits, wire }: MemberlistConfig): number {
  const recordBytes = wire === 'memberlist' ? wireStreamLimits(wire).maxMessageBytes : 0;
  return Math.max(limits.maxStreamMessageBytes, recordBytes) + STREAM_FRAMING_BYTES;
}

function createContext(
  config: MemberlistConfig,
  ports: Ports,
  delegates: MemberlistDelegates,
  keyring: Keyring,
): MemberContext {
  const counters = new Counters();
  const table = new MemberTable(ports.random);
  const { label, encryption } = config;
  const { verifyIncoming, verifyOutgoing } = encryption;
  const time = new RingTime(ports.clock, (from, aheadMs) => {
    context.warn.clockBehind(from, aheadMs);
  });
  const logger = quietLogger(ports.logger, ports.clock);
  const awareness = new Awareness(config.awareness.maxMult);
  const loopHealth = watchLoop(config, { awareness, counters, logger });
  const local = localRecord(config, ports);
  const neighbours = new Neighbours(table, local.name);
  const newQueue = (): BroadcastQueue =>
    new BroadcastQueue({
      nodeCount: () => table.size,
      retransmitMult: config.gossip.retransmitMult,
      maxQueued: config.limits.maxQueuedBroadcasts,
      onError: (error) => {
        counters.add('hooks.failed');
        logger.error({ error }, 'a broadcast callback threw');
      },
    });
  const context: MemberContext = {
    ports: watchedPorts({ ...ports, logger }, config, loopHealth),
    config,
    wire: createWire(config.wire, {
      keyring,
      label,
      skipInboundLabelCheck: config.skipInboundLabelCheck,
      entropy: time.dated(ports.entropy),
      verifyIncoming,
      verifyOutgoing,
      compression: config.compression,
      protocolVersion: config.protocolVersion,
    }),
    counters,
    table,
    queue: newQueue(),
    neighbours,
    newcomers: new Newcomers(
      () => neighbours.both(),
      () => retransmitLimit(config.gossip.retransmitMult, table.size),
    ),
    userQueue: newQueue(),
    awareness,
    loopHealth,
    warn: new Warnings(ports.clock, (...warning) => context.events.warn(...warning)),
    throttle: new WarningThrottle(ports.clock),
    reachability: watchReachability(() => context, { config, ports }),
    replays: new ReplayGuard(ports.clock, time),
    events: new MemberEvents({
      observer: delegates.observer ?? {},
      counters,
      logger,
      warnings: ports.logger,
      onThrow: ports.onListenerThrow,
    }),
    delegates,
    allowedNetworks: new AllowedNetworks(config.allowedNetworks),
    keyring,
    local,
  };
  return context;
}

/** A stall of at least one probe timeout worsens local health, at most once per probe interval. */
function watchLoop(
  config: MemberlistConfig,
  o: { readonly awareness: Awareness; readonly counters: Counters; readonly logger: Logger },
): LoopHealth {
  let blamedAt = -Infinity;
  return new LoopHealth((stallMs, now) => {
    o.counters.add('loop.stalls');
    o.logger.warn({ stallMs }, 'the event loop stalled');
    if (stallMs < config.probe.timeoutMs || now - blamedAt < probeIntervalMs(config)) return;
    blamedAt = now;
    o.awareness.apply(1);
  });
}

function watchedPorts(ports: Ports, config: MemberlistConfig, loopHealth: LoopHealth): Ports {
  if (!config.awareness.loopHealth) return ports;
  return { ...ports, clock: observedClock(ports.clock, loopHealth) };
}

function localRecord(config: MemberlistConfig, ports: Ports): MemberRecord {
  // The memberlist wire has no field for a start id.
  const startId = new Uint8Array(config.wire === 'memberlist' ? 0 : START_ID_BYTES);
  ports.entropy.fill(startId);
  const facts: MemberFacts = {
    name: config.nodeName ?? randomNodeName(ports.entropy),
    isLocal: true,
    addressBytes: NO_BYTES,
    address: { host: '0.0.0.0', port: 0 },
    metadata: NO_BYTES,
    versions: localVersions(config),
    startId,
    retiredStartId: NO_BYTES,
  };
  return new MemberRecord(facts, config.initialIncarnation, 'alive', ports.clock.now());
}

function route(
  message: PacketMessage,
  from: Address,
  to: {
    readonly claims: ClaimHandler;
    readonly answers: ProbeAnswers;
    readonly acks: AckTable;
    readonly pathSize: PathSize;
    readonly isAllowed: (host: string) => boolean;
    readonly onAnswer: () => void;
  },
): void {
  switch (message.type) {
    case 'ping':
      return to.answers.onPing(message, from);
    case 'indirectPing':
      return to.answers.onIndirectPing(message, from);
    case 'ack':
      if (message.seq === PADDING_SEQ) to.pathSize.onPadding(message.payload.length, from);
      else if (to.acks.ack(message.seq, message.payload)) to.onAnswer();
      return;
    case 'nack':
      to.acks.nack(message.seq);
      return;
    case 'alive':
      if (to.isAllowed(from.host)) to.claims.alive(message satisfies AliveMessage, from);
      return;
    case 'suspect':
      return to.claims.suspect(message);
    case 'dead':
      return to.claims.dead(message);
  }
}

/**
 * Returns a copy of the delegate's metadata.
 *
 * @throws StateError with `ERR_VALUE_TOO_LARGE` above 512 bytes, or when the announcement would not fit
 * into a packet
 */
export function localMetadata({ context, sender }: Parts): Uint8Array {
  const given: unknown = context.delegates.user?.localMetadata?.() ?? NO_BYTES;
  const metadata = requireBytes(given, 'localMetadata');
  const sizeBytes = metadata.length;
  const bare = { ...aliveClaim(context.local), metadata: NO_BYTES, incarnation: MAX_INCARNATION };
  const bareBytes = context.wire.encodePacketMessage(bare).length + METADATA_HEADER_BYTES;
  const limitBytes = Math.min(MAX_OWN_METADATA_BYTES, sender.maxBroadcastBytes - bareBytes);
  // On a Buffer, `slice` would return a view of memory that the delegate may reuse.
  if (sizeBytes <= limitBytes) return new Uint8Array(metadata);
  const text = `metadata of ${sizeBytes} bytes is above ${limitBytes}`;
  throw new StateError('ERR_VALUE_TOO_LARGE', text, { sizeBytes, limitBytes });
}

/**
 * A start id is compared only with the name's current and previous ids, so 32 bits collide once in two
 * billion restarts. A node that moved is then treated as a name conflict until its old record is reaped.
 */
const START_ID_BYTES = 4;
const MAX_OWN_METADATA_BYTES = 512;
/** Tag and length in front of the metadata. */
const METADATA_HEADER_BYTES = 3;
const STREAM_FRAMING_BYTES = 1024 * 1024;

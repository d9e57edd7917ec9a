import type { StreamMessage } from '../../codec/index.ts';
import { NO_BYTES, wireStreamLimits } from '../../codec/index.ts';
import type { Address, GossipError, Timer } from '../../runtime/index.ts';
import { StateError } from '../../runtime/index.ts';
import type { MemberlistDelegates } from '../events/delegates.ts';
import { Gossip } from '../gossip/gossip.ts';
import { Inbound } from '../gossip/inbound.ts';
import { ClusterKeys } from '../keys/rotation/cluster-keys.ts';
import type { SavedKeys } from '../keys/rotation/key-file.ts';
import { KeyLog } from '../keys/key-log.ts';
import { KeyUse } from '../keys/key-use.ts';
import { EncryptionCheck } from '../keys/encryption-check.ts';
import { aliveClaim } from '../members/member.ts';
import { Messages } from '../gossip/user-messages.ts';
import type { MemberlistConfig } from '../config/config.ts';
import { MAX_INCARNATION } from '../members/precedence.ts';
import { chooseBindHost, isWildcard, OwnAddress } from '../config/own-address.ts';
import { PacketSender } from '../gossip/packet-sender.ts';
import { PathSize } from '../gossip/path-size.ts';
import { limitsOf } from '../events/stats.ts';
import { ProbeAnswers } from '../probe/probe-answers.ts';
import { Prober } from '../probe/probe.ts';
import { PushPull } from '../exchange/push-pull.ts';
import { Rejoin } from '../exchange/rejoin.ts';
import { ClaimHandler } from '../claims/claims.ts';
import { createAnswerer } from '../questions/answerer.ts';
import { Questions } from '../questions/questions.ts';
import { StandingStreams } from '../streams/standing-streams.ts';
import { StreamClient } from '../streams/stream-client.ts';
import { StreamServer } from '../streams/stream-server.ts';
import { callHook, MemberContext, requireBytes } from '../member-context.ts';
import { Pinger } from '../probe/pinger.ts';
import type { Ports } from './ports.ts';
import type { ServedStream } from '../streams/stream-server.ts';

/**
 * All components of one member, and their start and stop.
 *
 * ```
 *   transport ─▶ inbound ─▶ probe-answers, acks, claims ─▶ queue ─▶ gossip ─▶ packet-sender
 *            └─▶ stream-server ─▶ push-pull ─▶ claims        prober ──────────▶┘
 * ```
 *
 * Each component gets this object as its context. Its constructor may use only the shared state, because other
 * components may not exist yet.
 */
export class Parts extends MemberContext {
  readonly context: MemberContext = this;
  readonly sender: PacketSender = new PacketSender(this);
  readonly pinger: Pinger = new Pinger(this);
  readonly gossip: Gossip = new Gossip(this);
  readonly claims: ClaimHandler = new ClaimHandler(this);
  readonly prober: Prober = new Prober(this);
  readonly answers: ProbeAnswers = new ProbeAnswers(this);
  readonly pathSize: PathSize = new PathSize(this);
  readonly pushPull: PushPull = new PushPull(this);
  readonly rejoin: Rejoin = new Rejoin(this);
  readonly inbound: Inbound = new Inbound(this);
  readonly keyUse: KeyUse = new KeyUse(this.table);
  readonly encryptionCheck: EncryptionCheck = new EncryptionCheck(this, this.keyring);
  readonly ownAddress: OwnAddress = new OwnAddress(this, () => {
    this.claims.announce(this.local.metadata);
    this.encryptionCheck.run();
  });
  readonly client: StreamClient = new StreamClient(this, (to, done) =>
    this.clusterKeys.ask(to, done),
  );
  readonly messages: Messages = new Messages(this, this.sender, this.client);
  readonly standing: StandingStreams = new StandingStreams(this, this.client, {
    ringKeys: () => this.keyring.entries(),
    questions: () => this.questions,
    broke: (node) => this.prober.probeSoon(node),
  });
  readonly keyLog: KeyLog | null;
  readonly clusterKeys: ClusterKeys;
  readonly server: StreamServer;
  readonly questions: Questions;
  #startupWarnings: Timer | null = null;

  constructor(
    config: MemberlistConfig,
    ports: Ports,
    delegates: MemberlistDelegates,
    savedKeys: SavedKeys | null = null,
  ) {
    const { keys, keyLogFile } = config.encryption;
    super(config, ports, delegates, savedKeys?.content.ring.map(({ bytes }) => bytes) ?? keys);
    this.keyLog = keyLogFile === null ? null : new KeyLog(this, keyLogFile);
    this.clusterKeys = new ClusterKeys(this, this.keyring, this.keyLog, savedKeys);
    this.server = new StreamServer(this, this.clusterKeys, this.#serve.bind(this));
    const answerer = createAnswerer(this, {
      keys: () => this.keyring.list(),
      clusterKeys: this.clusterKeys,
      accusersOf: (name) => this.claims.accusersOf(name),
      limits: () => limitsOf(this),
      sender: this.sender,
      pinger: this.pinger,
    });
    this.questions = new Questions(this, () => this.keyring.size > 0, answerer);
  }

  /** Binds the sockets and starts receiving. @param done - called with the bound address */
  listen(done: (error: GossipError | null, bound: Address) => void): void {
    const { config, inbound, server } = this;
    const { advertiseAddress, bindPort } = config;
    const { transport } = this.ports;
    const bindAddress =
      config.bindAddress ?? chooseBindHost(advertiseAddress, transport.interfaceAddresses());
    const limits = {
      maxInboundStreams: config.limits.maxInboundStreams,
      maxStreamBytes: maxStreamBytes(config),
      streamIdleMs: config.limits.streamTimeoutMs,
      dialTimeoutMs: config.limits.streamTimeoutMs,
    };
    const onPacket = inbound.onPacket.bind(inbound);
    const onStream = server.accept.bind(server);
    transport.listen({ bindAddress, bindPort, limits }, { onPacket, onStream }, done);
  }

  /** Chooses the advertised address, announces this member and starts all tickers. */
  start(bound: Address): void {
    const { clusterKeys, config, gossip, local, ports, prober, pushPull, rejoin } = this;
    const { host, concern } = this.ownAddress.choose(bound);
    ports.logger.debug({ bound, advertised: local.address }, 'listening');
    this.claims.announce(this.localMetadata());
    for (const part of [gossip, prober, pushPull, rejoin, clusterKeys]) part.start();
    this.keyLog?.note(this.keyring.entries().map(({ bytes }) => bytes));
    // These warnings wait until the caller can attach a listener.
    this.#startupWarnings = ports.clock.afterPendingInput(() => {
      const isChosen = isWildcard(bound.host) && config.advertiseAddress === null;
      if (concern === 'loopback' && isChosen) this.warn.loopback(host);
      this.encryptionCheck.run();
    });
  }

  /** Stops all tickers, streams and timers. Resolves once the sockets are closed. */
  async stop(): Promise<void> {
    const { answers, gossip, inbound, prober, pushPull, rejoin, sender } = this;
    this.#startupWarnings?.cancel();
    const keysSaved = new Promise<void>((resolve) => this.clusterKeys.stop(resolve));
    for (const part of [inbound, sender, gossip, prober, pushPull, rejoin, answers]) part.stop();
    this.encryptionCheck.stop();
    for (const part of [this.client, this.questions, this.standing, this.server]) part.stop();
    this.claims.close();
    this.pinger.acks.clear();
    await new Promise<void>((resolve) => this.ports.transport.close(resolve));
    await keysSaved;
    this.events.listeners.clear();
    for (const queue of [this.queue, this.newcomers, this.userQueue]) queue.clear();
  }

  /**
   * Returns a copy of the delegate's metadata.
   *
   * @throws StateError with `ERR_VALUE_TOO_LARGE` above 512 bytes, or when the announcement would not fit
   * into a packet
   */
  localMetadata(): Uint8Array {
    const given: unknown = this.delegates.user?.localMetadata?.() ?? NO_BYTES;
    const metadata = requireBytes(given, 'localMetadata');
    const sizeBytes = metadata.length;
    const bare = { ...aliveClaim(this.local), metadata: NO_BYTES, incarnation: MAX_INCARNATION };
    const bareBytes = this.wire.encodePacketMessage(bare).length + METADATA_HEADER_BYTES;
    const limitBytes = Math.min(MAX_OWN_METADATA_BYTES, this.sender.maxBroadcastBytes - bareBytes);
    // On a Buffer, `slice` would return a view of memory that the delegate may reuse.
    if (sizeBytes <= limitBytes) return new Uint8Array(metadata);
    const text = `metadata of ${sizeBytes} bytes is above ${limitBytes}`;
    throw new StateError('ERR_VALUE_TOO_LARGE', text, { sizeBytes, limitBytes });
  }

  /** Routes a stream's request. @returns the reply, or null for none */
  #serve(request: StreamMessage, stream: ServedStream): StreamMessage | null {
    switch (request.type) {
      case 'pushPull':
        return this.pushPull.serve(request, stream);
      case 'ping':
        if (request.node !== '' && request.node !== this.local.name) return null;
        return { type: 'ack', seq: request.seq, payload: NO_BYTES };
      case 'user': {
        const deliver = (): void => this.delegates.user?.onUserMessage?.(request.payload);
        callHook(this, 'onUserMessage', deliver, undefined);
        return null;
      }
      case 'standing':
        return this.standing.serve(request, stream);
      case 'ack':
      case 'error':
        this.counters.add('streams.rejected.ERR_CODEC_UNSUPPORTED');
        stream.destroy();
        return null;
    }
  }
}

/** Maximum bytes per inbound stream. A push/pull must fit even if the user message limit is low. */
function maxStreamBytes({ limits, wire }: MemberlistConfig): number {
  const recordBytes = wire === 'memberlist' ? wireStreamLimits(wire).maxMessageBytes : 0;
  return Math.max(limits.maxStreamMessageBytes, recordBytes) + STREAM_FRAMING_BYTES;
}

const MAX_OWN_METADATA_BYTES = 512;
/** Tag and length in front of the metadata. */
const METADATA_HEADER_BYTES = 3;
const STREAM_FRAMING_BYTES = 1024 * 1024;

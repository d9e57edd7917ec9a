import type {
  IndirectPingMessage,
  MessageSource,
  PacketMessage,
  PingMessage,
  SuspectMessage,
} from '../../codec/index.ts';
import { NO_BYTES } from '../../codec/index.ts';
import type { Address, Timer } from '../../runtime/index.ts';
import { isReachableHost, sameAddress } from '../../runtime/index.ts';
import type { AckTable } from './acks.ts';
import type { StreamPing } from './stream-ping.ts';
import { wantsStreamPing } from './stream-ping.ts';
import { STREAM_PING_SHARE } from './probe.ts';
import type { MemberContext } from '../member-context.ts';
import { callHook, peerPort, pingSource, requireBytes } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import { endpointOf, isMember, sameBytes } from '../members/member.ts';
import type { PacketSender } from '../gossip/packet-sender.ts';

/** An indirect probe that we are running for a peer. */
interface Relay {
  nackTimer: Timer | null;
}

/**
 * Answers pings and runs indirect probes for peers.
 *
 * A nack is sent at 80% of the probe timeout, so that it arrives before the requester's probe ends.
 * Go sends it at the timeout, which is too late to count.
 *
 * @remarks SWIM section 4.1 (ping-req); Lifeguard section IV-A (nack)
 */
export class ProbeAnswers {
  readonly #context: MemberContext;
  readonly #sender: PacketSender;
  readonly #acks: AckTable;
  readonly #streamPing: StreamPing;
  readonly #relays = new Set<Relay>();

  constructor(
    context: MemberContext,
    sender: PacketSender,
    acks: AckTable,
    streamPing: StreamPing,
  ) {
    this.#context = context;
    this.#streamPing = streamPing;
    this.#sender = sender;
    this.#acks = acks;
  }

  stop(): void {
    for (const relay of this.#relays) relay.nackTimer?.cancel();
    this.#relays.clear();
  }

  /** Answers a ping with an ack. */
  onPing(ping: PingMessage, from: Address): void {
    const { local, counters } = this.#context;
    if (ping.node !== '' && ping.node !== local.name) {
      counters.add('pings.wrongName');
      const fields = { node: ping.node, ...from };
      this.#context.ports.logger.warn(fields, 'a probe was meant for another name');
      return;
    }
    if (this.#lacksName(ping.sourceNode)) return counters.add('pings.unnamed');
    counters.add('pings.answered');
    if (ping.sourceNode !== local.name) this.#context.reachability.reached('packets');
    const { ping: delegate } = this.#context.delegates;
    const payload =
      delegate?.ackPayload === undefined
        ? NO_BYTES
        : callHook(
            this.#context,
            'ackPayload',
            () => requireBytes(delegate.ackPayload?.(ping.sourceNode) ?? NO_BYTES, 'ackPayload'),
            NO_BYTES,
          );
    const ack = {
      type: 'ack',
      seq: ping.seq,
      payload: payload.length <= MAX_ACK_PAYLOAD_BYTES ? payload : NO_BYTES,
    } as const;
    // The sender's endpoint usually matches its record, which saves decoding the address.
    const record = this.#context.table.get(ping.sourceNode);
    const isKnownSource = record !== undefined && matchesSource(ping, record);
    if (isKnownSource && isReachableHost(record.address.host)) {
      this.#sender.sendWithGossip(record.address, ack);
    } else this.#send(ping.sourceNode, answerTo(ping, from), ack);
  }

  /** The number of indirect probes in progress. */
  get relayedCount(): number {
    return this.#relays.size;
  }

  /** Pings the target on the requester's behalf. */
  onIndirectPing(request: IndirectPingMessage, from: Address): void {
    const { config, counters, local, ports } = this.#context;
    if (this.#lacksName(request.sourceNode)) return counters.add('pings.unnamed');
    const target = endpointOf(request.target, peerPort(this.#context, request.port));
    if (target === null || !isReachableHost(target.host)) return counters.add('pings.badTarget');
    const { maxRelayedProbes } = config.limits;
    if (this.#relays.size >= maxRelayedProbes) {
      counters.add('pings.relayLimit');
      return this.#context.warn.relaysFull(maxRelayedProbes);
    }
    counters.add('pings.relayed');
    const requester = answerTo(request, from);
    const { timeoutMs } = config.probe;
    const relay: Relay = { nackTimer: null };
    this.#relays.add(relay);
    if (request.wantsNack) {
      relay.nackTimer = ports.clock.schedule(timeoutMs * NACK_FRACTION, () => {
        relay.nackTimer = ports.clock.afterPendingInput(() => {
          this.#send(request.sourceNode, requester, { type: 'nack', seq: request.seq });
        });
      });
    }
    const finish = (): void => {
      relay.nackTimer?.cancel();
      this.#relays.delete(relay);
    };
    const seq = this.#acks.register(timeoutMs, {
      onAck: () => {
        finish();
        const ack = { type: 'ack', seq: request.seq, payload: NO_BYTES } as const;
        this.#send(request.sourceNode, requester, ack);
      },
      onExpire: finish,
      late: {
        afterMs: STREAM_PING_SHARE * timeoutMs,
        run: () => {
          this.#onAckOverdue(request.node, target, (accusation) => {
            if (this.#relays.has(relay)) this.#send(request.sourceNode, requester, accusation);
          });
        },
      },
    });
    this.#send(request.node, target, {
      type: 'ping',
      seq,
      node: request.node,
      ...pingSource(local),
    });
  }

  /**
   * Handles a silent target. If it refuses our connection or we consider it dead, tells the requester at once.
   */
  #onAckOverdue(
    name: string,
    endpoint: Address,
    accuse: (accusation: SuspectMessage) => void,
  ): void {
    const { config, local, table } = this.#context;
    const record = table.get(name);
    // A peer must not be able to make us dial an arbitrary address.
    if (record === undefined || !sameAddress(record.address, endpoint)) return;
    const { incarnation } = record;
    const accusation = { type: 'suspect', incarnation, node: name, from: local.name } as const;
    if (record.state === 'dead') return accuse(accusation);
    if (!isMember(record) || !wantsStreamPing(this.#context, record)) return;
    this.#streamPing({ name, endpoint }, config.probe.timeoutMs, (outcome) => {
      if (outcome === 'refused') accuse(accusation);
    });
  }

  #lacksName(name: string): boolean {
    return name === '' && this.#context.config.requireNodeNames;
  }

  /**
   * Sends to an address taken from a message. Gossip is piggybacked only if the named member is at that
   * address. Other replies stay as small as the request, so that we cannot be used to amplify a flood.
   */
  #send(name: string, to: Address, message: PacketMessage): void {
    const record = this.#context.table.get(name);
    const isKnown = record !== undefined && sameAddress(record.address, to);
    if (isKnown) this.#sender.sendWithGossip(to, message);
    else this.#sender.sendTogether(to, [message]);
  }
}

/** Whether the source endpoint in a message matches the sender's record. */
function matchesSource(source: MessageSource, { address, addressBytes }: MemberRecord): boolean {
  const isPort = source.sourcePort !== 0 && source.sourcePort === address.port;
  return isPort && sameBytes(source.sourceAddress, addressBytes);
}

/** Returns the reply address: the sender's advertised endpoint if usable, otherwise the packet's source. */
function answerTo(source: MessageSource, from: Address): Address {
  const given = endpointOf(source.sourceAddress, source.sourcePort);
  return given !== null && isReachableHost(given.host) ? given : from;
}

/** A larger payload would crowd out piggybacked gossip. */
const MAX_ACK_PAYLOAD_BYTES = 256;
const NACK_FRACTION = 0.8;

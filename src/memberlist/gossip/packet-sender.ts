import type { PacketMessage, PacketOptions } from '../../codec/index.ts';
import {
  COMPOUND_HEADER_BYTES,
  COMPOUND_PART_BYTES,
  encodeCompound,
  MAX_COMPOUND_PARTS,
  MESSAGE_TYPE,
  NO_BYTES,
} from '../../codec/index.ts';
import type { Address, GossipError } from '../../runtime/index.ts';
import { StateError } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import { callHook, NEWEST_PEER, requireBytes } from '../member-context.ts';
import { PADDING_SEQ } from '../probe/acks.ts';
import { EndpointIndex } from '../members/endpoint-index.ts';
import { warnOfOversize } from '../events/warnings.ts';

/** Reports whether a packet was handed to the network. Null does not mean that it arrived. */
export type SendCallback = (error: GossipError | null) => void;

/**
 * Packs messages into packets that fit the path size (`context.path`), including all overhead.
 *
 * ```
 *   [label] [seal | checksum] [compound count, lengths] message [news …]
 * ```
 *
 * Gossip is piggybacked in the spare space of probe packets.
 *
 * @remarks SWIM section 4.1, infection-style dissemination; memberlist sendMsg
 */
export class PacketSender {
  readonly #context: MemberContext;
  readonly #endpoints: EndpointIndex;
  /** At 1 or more, user broadcasts get priority in the next packet. */
  #userCredit = 0;
  readonly #userShare: number;
  /** The queues were empty at the last check, and nothing has been queued since. */
  #isQuiet = false;

  constructor(context: MemberContext) {
    this.#context = context;
    this.#userShare = context.config.gossip.userBroadcastShare;
    this.#endpoints = new EndpointIndex(context.table);
  }

  /**
   * Returns the bytes available for messages in one packet, before compound overhead.
   *
   * @param to - the destination; omit it for a size that suits any peer
   */
  roomBytes(to?: Address): number {
    return this.#context.path.packetBytes - this.overheadBytes(to);
  }

  /** Returns the maximum envelope overhead, which depends on the destination's protocol version. */
  overheadBytes(to?: Address): number {
    return this.#context.wire.packets.overheadBytes(
      to === undefined ? NEWEST_PEER : this.#optionsFor(to),
    );
  }

  /** Sends one message and piggybacks as much gossip as fits. */
  sendWithGossip(to: Address, message: PacketMessage, done?: SendCallback): void {
    const encoded = this.#context.wire.encodePacketMessage(message);
    if (!this.mayHaveBroadcasts()) {
      this.#giveCredit(0);
      this.#sendGroup(to, [encoded], done);
      return;
    }
    const room = this.roomBytes(to) - COMPOUND_HEADER_BYTES - COMPOUND_PART_BYTES - encoded.length;
    this.sendParts(to, [encoded, ...this.takeBroadcasts(room, false)], done);
  }

  /** Sends messages together, without piggybacked gossip. */
  sendTogether(to: Address, messages: readonly PacketMessage[], done?: SendCallback): void {
    const parts = messages.map((message) => this.#context.wire.encodePacketMessage(message));
    this.sendParts(to, parts, done);
  }

  /**
   * Sends encoded messages in as few packets as possible.
   *
   * @param done - called for the packet that holds the first message
   * @returns bytes handed to the network
   */
  sendParts(to: Address, parts: readonly Uint8Array[], done?: SendCallback): number {
    let sentBytes = 0;
    let onSent = done;
    for (const group of this.#groups(parts, this.roomBytes(to) - COMPOUND_HEADER_BYTES)) {
      sentBytes += this.#sendGroup(to, group, onSent);
      onSent = undefined;
    }
    return sentBytes;
  }

  /**
   * Sends one message padded to `packetBytes`, ignoring the current size limit. The padding is an unsolicited ack.
   */
  sendPadded(to: Address, message: PacketMessage, packetBytes: number): void {
    const encoded = this.#context.wire.encodePacketMessage(message);
    const fixedBytes = this.overheadBytes(to) + COMPOUND_HEADER_BYTES + 2 * COMPOUND_PART_BYTES;
    const padding = this.#padding(packetBytes - fixedBytes - encoded.length);
    this.sendAlone([to], encodeCompound([encoded, padding]));
  }

  /** Builds a message of the given length that every member ignores. */
  #padding(lengthBytes: number): Uint8Array {
    const ackOf = (payloadBytes: number): Uint8Array => {
      const payload = incompressible(Math.max(0, payloadBytes));
      return this.#context.wire.encodePacketMessage({ type: 'ack', seq: PADDING_SEQ, payload });
    };
    const headerBytes = ackOf(lengthBytes).length - lengthBytes;
    return ackOf(lengthBytes - headerBytes);
  }

  /**
   * Sends the same encoded messages to several peers. If they fit in one packet, it is sealed only once.
   *
   * @returns bytes handed to the network
   */
  sendPartsToAll(to: readonly Address[], parts: readonly Uint8Array[]): number {
    const [only = NO_BYTES] = parts;
    const isOnePacket = parts.length <= MAX_COMPOUND_PARTS;
    const message = parts.length === 1 || !isOnePacket ? only : encodeCompound(parts);
    if (isOnePacket && message.length <= this.roomBytes()) return this.sendAlone(to, message);
    return to.reduce((sentBytes, each) => sentBytes + this.sendParts(each, parts), 0);
  }

  /**
   * Sends one encoded message in a packet of its own, whatever its size. Sealing costs more than sending,
   * so recipients of the same bytes share one sealed packet.
   *
   * @param done - called once per packet
   * @returns bytes handed to the network
   */
  sendAlone(to: readonly Address[], message: Uint8Array, done?: SendCallback): number {
    const { wire } = this.#context;
    const sealed = to.length === 1 ? null : new Map<number | undefined, Uint8Array>();
    let sentBytes = 0;
    for (const address of to) {
      const options = this.#optionsFor(address);
      const known = sealed?.get(options.peerMaxVersion);
      const datagram = known ?? wire.packets.seal(message, options);
      if (known === undefined) sealed?.set(options.peerMaxVersion, datagram);
      sentBytes += datagram.length;
      this.#sendDatagram(address, datagram, done);
    }
    return sentBytes;
  }

  #sendDatagram(to: Address, datagram: Uint8Array, done?: SendCallback): void {
    const { counters, ports } = this.#context;
    counters.add('packets.sent');
    counters.add('packets.sentBytes', datagram.length);
    ports.transport.sendPacket(to, datagram, (error) => {
      if (error !== null) {
        counters.add('packets.sendFailed');
        ports.logger.warn({ ...to, error }, 'a packet was not sent');
      }
      done?.(error);
    });
  }

  /** Returns the envelope options. They depend on the recipient only on the memberlist wire. */
  #optionsFor(to: Address): PacketOptions {
    if (this.#context.config.wire !== 'memberlist') return NO_OPTIONS;
    const peerMaxVersion = this.#endpoints.find(to)?.versions[1];
    return peerMaxVersion === undefined ? NO_OPTIONS : { peerMaxVersion };
  }

  #sendGroup(to: Address, group: readonly Uint8Array[], done?: SendCallback): number {
    const [only = NO_BYTES] = group;
    const message = group.length === 1 ? only : encodeCompound(group);
    const roomBytes = this.roomBytes(to);
    if (message.length <= roomBytes) {
      const datagram = this.#context.wire.packets.seal(message, this.#optionsFor(to));
      this.#sendDatagram(to, datagram, done);
      return datagram.length;
    }
    const sizeBytes = message.length;
    const text = `a message of ${sizeBytes} bytes does not fit into a packet`;
    this.#context.counters.add('packets.oversized');
    this.#context.ports.clock.afterPendingInput(() => {
      done?.(new StateError('ERR_PACKET_TOO_LARGE', text, { sizeBytes, limitBytes: roomBytes }));
    });
    return 0;
  }

  /** Splits messages, in order, into groups that each fit in one packet. */
  #groups(parts: readonly Uint8Array[], roomBytes: number): Uint8Array[][] {
    const groups: Uint8Array[][] = [];
    let group: Uint8Array[] = [];
    let usedBytes = 0;
    for (const part of parts) {
      const neededBytes = part.length + COMPOUND_PART_BYTES;
      const isFull = group.length === MAX_COMPOUND_PARTS || usedBytes + neededBytes > roomBytes;
      if (group.length > 0 && isFull) {
        groups.push(group);
        group = [];
        usedBytes = 0;
      }
      group.push(part);
      usedBytes += neededBytes;
    }
    if (group.length > 0) groups.push(group);
    return groups;
  }

  /** Whether there may be gossip to send. This check makes gossip nearly free in an idle cluster. */
  mayHaveBroadcasts(): boolean {
    if (this.#isQuiet) return false;
    const { queue, userQueue, delegates } = this.#context;
    if (queue.length > 0 || userQueue.length > 0) return true;
    const { user } = delegates;
    const mayOffer = (): boolean => user?.hasBroadcasts?.() !== false;
    this.#isQuiet =
      user?.getBroadcasts === undefined ||
      !callHook(this.#context, 'hasBroadcasts', mayOffer, true);
    return !this.#isQuiet;
  }

  /** Must be called whenever this layer or a higher one queues gossip. */
  broadcastQueued(): void {
    this.#isQuiet = false;
  }

  /**
   * Takes gossip for one packet: membership claims first, then user broadcasts. The order is reversed in
   * a share of packets (`gossip.userBroadcastShare`), so that neither starves the other. Priority applies
   * to a whole packet, so that large messages also get a turn.
   *
   * Each item taken counts as sent once.
   *
   * @param limitBytes - room for messages and their compound lengths
   * @param freshOnly - take only messages that were never sent
   */
  takeBroadcasts(limitBytes: number, freshOnly: boolean): Uint8Array[] {
    if (limitBytes <= COMPOUND_PART_BYTES) return [];
    const { queue } = this.#context;
    const isUsersTurn = this.#userCredit >= 1;
    const first = isUsersTurn ? this.#takeUserBroadcasts(limitBytes, freshOnly) : [];
    const room = limitBytes - costOf(first, COMPOUND_PART_BYTES);
    const claims = freshOnly
      ? queue.takeFresh(COMPOUND_PART_BYTES, room)
      : queue.getBroadcasts(COMPOUND_PART_BYTES, room);
    this.#giveCredit(first.length > 0 ? 1 : 0);
    if (isUsersTurn) return [...claims, ...first];
    const left = room - costOf(claims, COMPOUND_PART_BYTES);
    return [...claims, ...this.#takeUserBroadcasts(left, freshOnly)];
  }

  /** Adds one packet's share to the user broadcast credit and deducts `spent`. */
  #giveCredit(spent: number): void {
    const share = this.#userShare;
    this.#userCredit = Math.min(1 + share, this.#userCredit + share - spent);
  }

  /** Takes queued user broadcasts, then the delegate's, and prefixes each with its type byte. */
  #takeUserBroadcasts(roomBytes: number, freshOnly: boolean): Uint8Array[] {
    if (roomBytes <= USER_PART_BYTES) return [];
    const { userQueue, delegates } = this.#context;
    const queued = freshOnly
      ? userQueue.takeFresh(USER_PART_BYTES, roomBytes)
      : userQueue.getBroadcasts(USER_PART_BYTES, roomBytes);
    const left = roomBytes - costOf(queued, USER_PART_BYTES);
    const user = delegates.user;
    if (user?.getBroadcasts === undefined || left <= USER_PART_BYTES)
      return queued.map(asUserMessage);
    const offered = callHook(
      this.#context,
      'getBroadcasts',
      () => listOfBytes(user.getBroadcasts?.(USER_PART_BYTES, left, freshOnly) ?? []),
      [],
    );
    return [...queued, ...this.#fitting(offered, left)].map(asUserMessage);
  }

  /** Keeps only the messages that fit, in case the delegate exceeded its limit. */
  #fitting(offered: readonly Uint8Array[], room: number): Uint8Array[] {
    let left = room;
    const fitting = offered.filter((message) => {
      const needed = message.length + USER_PART_BYTES;
      if (needed > left) return false;
      left -= needed;
      return true;
    });
    if (fitting.length < offered.length) {
      this.#context.counters.add('hooks.oversizedBroadcasts', offered.length - fitting.length);
      const sizeBytes = offered.reduce((sum, message) => sum + message.length + USER_PART_BYTES, 0);
      const text = 'the delegate returned broadcasts beyond its byte limit; they were dropped';
      warnOfOversize(this.#context, 'getBroadcasts', text, { sizeBytes, limitBytes: room });
    }
    return fitting;
  }
}

/** @throws StateError with `ERR_ARGUMENT_INVALID` unless the value is an array of Uint8Array */
function listOfBytes(offered: readonly Uint8Array[]): readonly Uint8Array[] {
  if (!Array.isArray(offered)) {
    throw new StateError(
      'ERR_ARGUMENT_INVALID',
      'getBroadcasts must return an array of Uint8Array',
    );
  }
  return offered.map((message) => requireBytes(message, 'each message from getBroadcasts'));
}

/** Prefixes a payload with the user message type byte. */
export function asUserMessage(payload: Uint8Array): Uint8Array {
  const message = new Uint8Array(payload.length + 1);
  message[0] = MESSAGE_TYPE.user;
  message.set(payload, 1);
  return message;
}

/** Returns deterministic bytes that do not compress. */
function incompressible(length: number): Uint8Array {
  let state = 1;
  return Uint8Array.from({ length }, () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return state >>> 24;
  });
}

/** Returns the total size of messages inside a compound. */
function costOf(messages: readonly Uint8Array[], overheadBytes: number): number {
  return messages.reduce((sum, { length }) => sum + length + overheadBytes, 0);
}

/** Cost of a user message in a compound: its length bytes and its type byte. */
const USER_PART_BYTES = COMPOUND_PART_BYTES + 1;
const NO_OPTIONS: PacketOptions = {};

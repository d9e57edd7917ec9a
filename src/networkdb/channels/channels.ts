import type { ChannelGreeting } from '../../codec/index.ts';
import {
  BatchWriter,
  decodeChannelGreeting,
  encodeChannelGreeting,
  pieceBatches,
  PROCESS_ID_BYTES,
} from '../../codec/index.ts';
import type { StandingAcceptor } from '../../memberlist/index.ts';
import type { Clock, Random, WaitOptions } from '../../runtime/index.ts';
import { StateError, Waiters } from '../../runtime/index.ts';
import type { Membership } from '../config/ports.ts';
import { FEATURE } from '../store/capabilities.ts';
import type { TableState } from '../engine/table-state.ts';
import type { ChannelReader } from './channel-feed.ts';
import type { Arrival } from './inbox.ts';
import { Inbox } from './inbox.ts';
import type { Batch, LossReason } from './outbox.ts';
import { Outbox } from './outbox.ts';

/*
 * Messages between members, beside the tables: nothing is kept, and whoever is there gets them.
 *
 *   publish ─▶ one batch for all ─▶ outbox for each member ══ stream ══▶ inbox ─▶ feeds ─▶ readers
 *
 * What is sent within a turn of the loop to the same members, on the same channel, goes as one batch. It is encoded once.
 */

/** Messages from one member to another were lost, on any of their channels. */
export interface MessagesLost {
  readonly from: string;
  readonly to: string;
  /**
   * Why. To the sender: `silent`, the receiver confirmed nothing for 10 s; `gone`, it failed or left; `full`, 64 MiB waited for
   * it; `closed`, this node was closed first. To the receiver: `missed`, the sender had given it up for one of these reasons.
   */
  readonly reason: LossReason | 'missed';
}

/** A channel as the hub knows it. */
export interface ChannelPlace {
  readonly network: string;
  readonly channel: string;
  /** Both names as they stand in batches. */
  readonly bytes: Uint8Array;
}

/** Whom a message went to, and whom it could not. */
export interface Recipients {
  readonly outboxes: readonly Outbox[];
  /** Members that have no channels. */
  readonly without: readonly string[];
}

/** What the hub needs. */
export interface ChannelsParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly membership: Membership;
  readonly state: TableState;
  readonly lost: (loss: MessagesLost) => void;
}

interface Gathering extends Recipients {
  readonly place: ChannelPlace;
  readonly to: string | null;
  /** The list that the recipients came from. The network gets a new list whenever a member changes. */
  readonly participants: readonly string[];
  readonly writer: BatchWriter;
}

/** See the head of the file. */
export class Channels {
  readonly #parts: ChannelsParts;
  readonly #waiters: Waiters;
  readonly #outboxes = new Map<string, Outbox>();
  readonly #inboxes = new Map<string, Inbox>();
  readonly #feeds = new Map<string, Map<string, Set<ChannelReader>>>();
  #process: Uint8Array | null = null;
  #sessions = 0;
  #gathering: Gathering | null = null;
  /** Whether what is gathered will go out by itself. */
  #isDue = false;
  #wroteAt = -Infinity;
  /** Whether the last batch was of many messages. */
  #isFlood = false;
  #isStopped = false;

  constructor(parts: ChannelsParts) {
    this.#parts = parts;
    this.#waiters = new Waiters(parts.clock);
  }

  /**
   * Sends a message to one member, or to all others of the network.
   *
   * @throws StateError `ERR_CHANNEL_LIMIT`, `ERR_MEMBER_UNKNOWN`, `ERR_MESSAGE_TOO_LARGE`; nothing was sent
   */
  send(place: ChannelPlace, to: string | null, message: Uint8Array): Recipients {
    this.#checkSize(message);
    const gathering = this.#gatheringFor(place, to);
    if (!gathering.writer.fits(message)) this.#flush();
    if (gathering.writer.fits(message)) {
      gathering.writer.add(message);
      this.#flushSoon();
    } else push(gathering.outboxes, pieceBatches(place.bytes, message));
    return gathering;
  }

  /**
   * Waits until all of them take more.
   *
   * @throws StateError `ERR_SESSION_LOST` with the members that lost theirs meanwhile; the signal's reason
   */
  async untilRoom(outboxes: readonly Outbox[], wait: WaitOptions): Promise<void> {
    const members: string[] = [];
    for (const outbox of outboxes) {
      if (outbox.hasRoom) continue;
      let forget = (): void => undefined;
      const waiter = this.#waiters.create<boolean>(
        `room for messages to ${outbox.member}`,
        wait,
        () => {
          forget();
        },
      );
      if (waiter.isOpen) forget = outbox.whenRoom((hasRoom) => waiter.resolve(hasRoom));
      if (!(await waiter.promise)) members.push(outbox.member);
    }
    if (members.length === 0) return;
    const text = `messages to ${members.join(', ')} were lost: nothing was confirmed for too long`;
    throw new StateError('ERR_SESSION_LOST', text, { members });
  }

  /** Confirms what has arrived, and waits until everything that was sent has too or is lost, for a second at most. */
  async drained(): Promise<void> {
    for (const inbox of this.#inboxes.values()) inbox.confirm();
    this.#flush();
    const arriving = [...this.#outboxes.values()].map(async (outbox) => {
      const wait = { timeoutMs: DRAIN_MS };
      const waiter = this.#waiters.create<unknown>('the arrival of messages', wait);
      const forget = outbox.whenEmpty((hasArrived) => {
        waiter.resolve(hasArrived);
      });
      await waiter.promise.finally(forget);
    });
    await Promise.allSettled(arriving);
  }

  /** Messages of a channel go to this feed too from now on. */
  attach({ network, channel }: ChannelPlace, feed: ChannelReader): void {
    const channels = this.#feeds.get(network) ?? new Map<string, Set<ChannelReader>>();
    this.#feeds.set(network, channels);
    channels.set(channel, (channels.get(channel) ?? new Set()).add(feed));
  }

  /** And no more. */
  detach({ network, channel }: ChannelPlace, feed: ChannelReader): void {
    const channels = this.#feeds.get(network);
    const feeds = channels?.get(channel);
    feeds?.delete(feed);
    if (feeds?.size === 0) channels?.delete(channel);
    if (channels?.size === 0) this.#feeds.delete(network);
  }

  /** A reader has room again. */
  resume(): void {
    for (const inbox of this.#inboxes.values()) inbox.resume();
  }

  /** A member wants to send. */
  readonly accept: StandingAcceptor = (bytes, stream) => {
    const greeting = decodeChannelGreeting(bytes);
    if (this.#isStopped || greeting.to !== this.#parts.membership.localName) return null;
    return this.#inboxOf(greeting)?.accept(greeting, stream) ?? null;
  };

  /** A member has failed or left. */
  memberGone(name: string): void {
    this.#outboxes.get(name)?.memberGone();
  }

  /** A member is there, for the first time or again. */
  memberBack(name: string): void {
    this.#outboxes.get(name)?.memberBack();
  }

  /** Ends every stream, feed and wait. */
  stop(error: StateError): void {
    this.#isStopped = true;
    for (const outbox of this.#outboxes.values()) outbox.stop();
    for (const inbox of this.#inboxes.values()) inbox.close();
    for (const channels of [...this.#feeds.values()]) {
      for (const feeds of [...channels.values()]) for (const feed of [...feeds]) feed.end();
    }
    this.#waiters.failAll(error);
  }

  /** The simulated process is dead: promises are rejected, and nothing else happens. */
  abandon(death: StateError): void {
    this.#waiters.abandonAll(death);
  }

  #checkSize({ length: sizeBytes }: Uint8Array): void {
    const limitBytes = this.#parts.membership.maxStreamMessageBytes;
    if (sizeBytes <= limitBytes) return;
    const text = `a message of ${sizeBytes} bytes is above the cap of ${limitBytes}`;
    throw new StateError('ERR_MESSAGE_TOO_LARGE', text, { sizeBytes, limitBytes });
  }

  /**
   * After a rest, what the caller sends without a pause goes out as soon as it pauses, so that a single message waits for
   * nothing. What follows at once goes out together at the end of the turn. Of many messages the next turns bring more, and
   * are waited for: a write to each member costs more than a hundred messages.
   */
  #flushSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    const hasRested = !this.#isFlood && this.#parts.clock.now() - this.#wroteAt >= REST_MS;
    if (hasRested) void Promise.resolve().then(() => this.#flushDue());
    else this.#awaitTurn(1);
  }

  #awaitTurn(turn: number): void {
    this.#parts.clock.afterPendingInput(() => {
      const bytes = this.#gathering?.writer.length ?? 0;
      const isWorthMore = bytes >= MANY_BYTES && bytes < ENOUGH_BYTES;
      if (isWorthMore && turn < MAX_TURNS) this.#awaitTurn(turn + 1);
      else this.#flushDue();
    });
  }

  #flushDue(): void {
    this.#isDue = false;
    if (!this.#isStopped) this.#flush();
  }

  #flush(): void {
    const gathering = this.#gathering;
    if (gathering === null || gathering.writer.isEmpty) return;
    this.#isFlood = gathering.writer.length >= MANY_BYTES;
    push(gathering.outboxes, [[gathering.writer.finish()]]);
    this.#wroteAt = this.#parts.clock.now();
  }

  /** Reuses the writer and recipients of the last message if this one goes the same way. */
  #gatheringFor(place: ChannelPlace, to: string | null): Gathering {
    const participants = this.#parts.state.attachments.participants(place.network);
    const last = this.#gathering;
    if (last?.participants === participants && isFor(last, place, to)) return last;
    this.#flush();
    const writer = new BatchWriter(place.bytes);
    this.#gathering = { place, to, participants, writer, ...this.#recipients(place, to) };
    return this.#gathering;
  }

  #recipients({ network }: ChannelPlace, to: string | null): Recipients {
    const { membership, state } = this.#parts;
    const names = state.attachments.participants(network);
    if (to !== null && (to === membership.localName || !names.includes(to))) {
      const text = `${to} is no other member of network ${network}`;
      throw new StateError('ERR_MEMBER_UNKNOWN', text, { node: to, network });
    }
    const others = to === null ? names.filter((name) => name !== membership.localName) : [to];
    const without = others.filter((name) => !state.nodes.announces(name, FEATURE.channels));
    const able = without.length === 0 ? others : others.filter((name) => !without.includes(name));
    this.#makeRoom(able);
    return { outboxes: able.map((name) => this.#outboxOf(name)), without };
  }

  /** @throws StateError `ERR_CHANNEL_LIMIT` */
  #makeRoom(names: readonly string[]): void {
    const added = names.filter((name) => !this.#outboxes.has(name)).length;
    for (const [name, outbox] of this.#outboxes) {
      if (this.#outboxes.size + added <= MAX_CHANNEL_STREAMS) return;
      if (outbox.isGone) this.#outboxes.delete(name);
    }
    if (this.#outboxes.size + added <= MAX_CHANNEL_STREAMS) return;
    const text = `messages go to at most ${MAX_CHANNEL_STREAMS} members`;
    throw new StateError('ERR_CHANNEL_LIMIT', text, { limit: MAX_CHANNEL_STREAMS });
  }

  #outboxOf(member: string): Outbox {
    const known = this.#outboxes.get(member);
    if (known !== undefined) return known;
    const { clock, membership, lost } = this.#parts;
    const outbox = new Outbox({
      clock,
      member,
      nextSession: () => (this.#sessions += 1),
      dial: (session, dialler) => {
        const greeting = { ...session, from: membership.localName, to: member };
        const bytes = encodeChannelGreeting({ ...greeting, process: this.#processId() });
        return membership.openStream(member, bytes, dialler);
      },
      lost: (reason) => {
        lost({ from: membership.localName, to: member, reason });
      },
    });
    this.#outboxes.set(member, outbox);
    return outbox;
  }

  #inboxOf(greeting: ChannelGreeting): Inbox | null {
    const { from } = greeting;
    const known = this.#inboxes.get(from);
    if (known === undefined && !this.#hasRoomForInbox()) return null;
    const { clock, lost, membership } = this.#parts;
    const inbox =
      known ??
      new Inbox(
        {
          clock,
          from,
          maxMessageBytes: membership.maxStreamMessageBytes,
          hasRoomFor: (messageBytes) => this.#hasRoomFor(messageBytes),
          deliver: (arrival) => this.#deliver(arrival),
          lost: () => {
            lost({ from, to: membership.localName, reason: 'missed' });
          },
        },
        greeting,
      );
    // The one that was opened last goes last.
    this.#inboxes.delete(from);
    this.#inboxes.set(from, inbox);
    return inbox;
  }

  #hasRoomForInbox(): boolean {
    let openCount = 0;
    for (const [name, inbox] of this.#inboxes) {
      if (inbox.isOpen) openCount += 1;
      else if (this.#inboxes.size >= MAX_REMEMBERED_SENDERS) this.#inboxes.delete(name);
    }
    return openCount < MAX_CHANNEL_STREAMS;
  }

  #hasRoomFor(messageBytes: number): boolean {
    let sum = messageBytes;
    for (const inbox of this.#inboxes.values()) sum += inbox.unfinishedBytes;
    return sum <= LARGEST_AT_ONCE * this.#parts.membership.maxStreamMessageBytes;
  }

  #deliver(arrival: Arrival): boolean {
    const feeds = this.#feeds.get(arrival.network)?.get(arrival.channel);
    let isFull = false;
    for (const feed of feeds ?? []) {
      feed.push(arrival);
      isFull ||= feed.isFull;
    }
    return isFull;
  }

  /** Drawn when it is first needed. */
  #processId(): Uint8Array {
    if (this.#process !== null) return this.#process;
    const words = new Uint32Array(PROCESS_ID_BYTES / 4);
    for (let i = 0; i < words.length; i += 1) words[i] = this.#parts.random.uint32();
    this.#process = new Uint8Array(words.buffer);
    return this.#process;
  }
}

function isFor(
  gathering: Gathering,
  { network, channel }: ChannelPlace,
  to: string | null,
): boolean {
  const { place } = gathering;
  return gathering.to === to && place.channel === channel && place.network === network;
}

function push(outboxes: readonly Outbox[], batches: readonly Batch[]): void {
  for (const outbox of outboxes) outbox.push(batches);
}

/** Members that one node sends to, and as many that it hears. */
export const MAX_CHANNEL_STREAMS = 128;
/** So long after a write the next message goes out at once. */
const REST_MS = 0.2;
/** Of a batch, to be worth another turn. */
const MANY_BYTES = 2_048;
/** Of a batch, to be sent at the end of the turn. */
const ENOUGH_BYTES = 32_768;
const MAX_TURNS = 4;
const DRAIN_MS = 1_000;
/** Messages of the largest size that may be arriving at once. */
const LARGEST_AT_ONCE = 4;
/** Senders of which it is remembered what has arrived. */
const MAX_REMEMBERED_SENDERS = 1_024;

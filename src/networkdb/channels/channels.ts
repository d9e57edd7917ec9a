import type { ChannelGreeting } from '../../codec/index.ts';
import {
  BatchWriter,
  decodeChannelGreeting,
  encodeChannelGreeting,
  pieceBatches,
  PROCESS_ID_BYTES,
} from '../../codec/index.ts';
import type { StandingAcceptor } from '../../memberlist/index.ts';
import type { WaitOptions } from '../../runtime/index.ts';
import { StateError } from '../../runtime/index.ts';
import { FEATURE } from '../store/capabilities.ts';
import type { TableState } from '../engine/table-state.ts';
import { tupleKey } from '../store/names.ts';
import type { MessageDecoder } from './channel-feed.ts';
import { ChannelFeed } from './channel-feed.ts';
import type { Arrival } from './inbox.ts';
import { Inbox } from './inbox.ts';
import type { Batch, LossReason } from './outbox.ts';
import { Outbox } from './outbox.ts';

/*
 * Channels deliver messages to the current members, without storing them in tables.
 *
 *   publish ─▶ one batch for all ─▶ outbox for each member ══ stream ══▶ inbox ─▶ feeds ─▶ readers
 *
 * Messages sent in one event loop turn to the same channel and members form one batch, encoded once.
 */

/** Messages from one member to another were lost, on any of their channels. */
export interface MessagesLost {
  readonly from: string;
  readonly to: string;
  /**
   * On the sender: `silent` (no acknowledgement for 10 s), `gone` (the receiver failed or left), `full` (64 MiB
   * were queued for it) or `closed` (this node closed first). On the receiver: `missed`, for any of these.
   */
  readonly reason: LossReason | 'missed';
}

/** Identifies a channel. */
export interface ChannelId {
  readonly network: string;
  readonly channel: string;
  /** Both names, encoded for batch headers. */
  readonly bytes: Uint8Array;
}

/** The recipients of a message. */
export interface Recipients {
  readonly outboxes: readonly Outbox[];
  /** Members that do not support channels. */
  readonly without: readonly string[];
}

interface PendingBatch extends Recipients {
  readonly id: ChannelId;
  readonly to: string | null;
  /** The list that the recipients came from. The network gets a new list whenever a member changes. */
  readonly participants: readonly string[];
  readonly writer: BatchWriter;
}

/** Batches outgoing messages and routes incoming ones, for all channels of a node. */
export class Channels {
  readonly #state: TableState;
  readonly #lost: (loss: MessagesLost) => void;
  readonly #outboxes = new Map<string, Outbox>();
  readonly #inboxes = new Map<string, Inbox>();
  /** By network and channel. */
  readonly #feeds = new Map<string, Set<ChannelFeed<unknown>>>();
  #process: Uint8Array | null = null;
  #sessions = 0;
  #pending: PendingBatch | null = null;
  #isFlushScheduled = false;
  #wroteAt = -Infinity;
  /** Whether the last batch was large. */
  #isBurst = false;

  constructor(state: TableState, lost: (loss: MessagesLost) => void) {
    this.#state = state;
    this.#lost = lost;
  }

  /**
   * Sends a message to one member, or to all others of the network.
   *
   * @throws StateError `ERR_CHANNEL_LIMIT`, `ERR_MEMBER_UNKNOWN`, `ERR_MESSAGE_TOO_LARGE`; nothing was sent
   */
  send(id: ChannelId, to: string | null, message: Uint8Array): Recipients {
    this.#checkSize(message);
    const pending = this.#pendingFor(id, to);
    if (!pending.writer.fits(message)) this.#flush();
    if (pending.writer.fits(message)) {
      pending.writer.add(message);
      this.#flushSoon();
    } else push(pending.outboxes, pieceBatches(id.bytes, message));
    return pending;
  }

  /**
   * Waits until every outbox has space.
   *
   * @throws StateError `ERR_SESSION_LOST` with the members whose sessions were lost; the signal's reason
   */
  async untilRoom(outboxes: readonly Outbox[], wait: WaitOptions): Promise<void> {
    const members: string[] = [];
    for (const outbox of outboxes) {
      if (outbox.hasRoom) continue;
      let cancel = (): void => undefined;
      const what = `room for messages to ${outbox.member}`;
      const waiter = this.#state.waiters.create<boolean>(what, wait, () => cancel());
      if (waiter.isOpen) cancel = outbox.whenRoom((hasRoom) => waiter.resolve(hasRoom));
      if (!(await waiter.promise)) members.push(outbox.member);
    }
    if (members.length === 0) return;
    const text = `messages to ${members.join(', ')} were lost: they were not acknowledged in time`;
    throw new StateError('ERR_SESSION_LOST', text, { members });
  }

  /** Acknowledges received batches, then waits up to a second until sent ones are acknowledged or lost. */
  async drained(): Promise<void> {
    for (const inbox of this.#inboxes.values()) inbox.confirm();
    this.#flush();
    const arriving = [...this.#outboxes.values()].map(async (outbox) => {
      const wait = { timeoutMs: DRAIN_MS };
      const waiter = this.#state.waiters.create<unknown>('the arrival of messages', wait);
      const cancel = outbox.whenEmpty((hasArrived) => {
        waiter.resolve(hasArrived);
      });
      await waiter.promise.finally(cancel);
    });
    await Promise.allSettled(arriving);
  }

  /** Creates a feed that receives a channel's messages. */
  subscribe<T>({ network, channel }: ChannelId, decode: MessageDecoder<T>): ChannelFeed<T> {
    const feed = new ChannelFeed(this.#state.clock, decode, () => {
      for (const inbox of this.#inboxes.values()) inbox.resume();
    });
    const key = tupleKey(network, channel);
    const feeds = this.#feeds.get(key) ?? new Set();
    this.#feeds.set(key, feeds.add(feed));
    feed.onEnd = () => {
      feeds.delete(feed);
      if (feeds.size === 0) this.#feeds.delete(key);
    };
    return feed;
  }

  /** Accepts a stream from a sender. */
  readonly accept: StandingAcceptor = (bytes, stream) => {
    const greeting = decodeChannelGreeting(bytes);
    if (this.#state.isClosed || greeting.to !== this.#state.membership.localName) return null;
    return this.#inboxOf(greeting)?.accept(greeting, stream) ?? null;
  };

  /** A member has failed or left. */
  memberGone(name: string): void {
    this.#outboxes.get(name)?.memberGone();
  }

  /** A member has joined or rejoined. */
  memberBack(name: string): void {
    this.#outboxes.get(name)?.memberBack();
  }

  /** Ends every stream and feed. */
  stop(): void {
    for (const outbox of this.#outboxes.values()) outbox.stop();
    for (const inbox of this.#inboxes.values()) inbox.close();
    for (const feeds of this.#feeds.values()) for (const feed of feeds) feed.end();
  }

  #checkSize({ length: sizeBytes }: Uint8Array): void {
    const limitBytes = this.#state.membership.maxStreamMessageBytes;
    if (sizeBytes <= limitBytes) return;
    const text = `a message of ${sizeBytes} bytes exceeds the limit of ${limitBytes}`;
    throw new StateError('ERR_MESSAGE_TOO_LARGE', text, { sizeBytes, limitBytes });
  }

  /**
   * After an idle period, flushes in a microtask, so that a single message is not delayed. Messages that follow
   * immediately are flushed at the end of the turn. A burst waits a few more turns to fill the batch, because
   * a write to each member costs more than a hundred messages.
   */
  #flushSoon(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    const wasIdle = !this.#isBurst && this.#state.clock.now() - this.#wroteAt >= IDLE_MS;
    if (wasIdle) void Promise.resolve().then(() => this.#flushDue());
    else this.#awaitTurn(1);
  }

  #awaitTurn(turn: number): void {
    this.#state.clock.afterPendingInput(() => {
      const bytes = this.#pending?.writer.length ?? 0;
      const shouldWait = bytes >= BURST_BYTES && bytes < FLUSH_BYTES;
      if (shouldWait && turn < MAX_TURNS) this.#awaitTurn(turn + 1);
      else this.#flushDue();
    });
  }

  #flushDue(): void {
    this.#isFlushScheduled = false;
    if (!this.#state.isClosed) this.#flush();
  }

  #flush(): void {
    const pending = this.#pending;
    if (pending === null || pending.writer.isEmpty) return;
    this.#isBurst = pending.writer.length >= BURST_BYTES;
    push(pending.outboxes, [[pending.writer.finish()]]);
    this.#wroteAt = this.#state.clock.now();
  }

  /** Reuses the writer and recipients of the last message if this one goes the same way. */
  #pendingFor(id: ChannelId, to: string | null): PendingBatch {
    const participants = this.#state.attachments.participants(id.network);
    const last = this.#pending;
    if (last?.participants === participants && isFor(last, id, to)) return last;
    this.#flush();
    const writer = new BatchWriter(id.bytes);
    this.#pending = { id, to, participants, writer, ...this.#recipients(id, to) };
    return this.#pending;
  }

  #recipients({ network }: ChannelId, to: string | null): Recipients {
    const { attachments, nodes, membership } = this.#state;
    const names = attachments.participants(network);
    if (to !== null && (to === membership.localName || !names.includes(to))) {
      const text = `${to} is not a peer in network ${network}`;
      throw new StateError('ERR_MEMBER_UNKNOWN', text, { node: to, network });
    }
    const others = to === null ? names.filter((name) => name !== membership.localName) : [to];
    const without = others.filter((name) => !nodes.announces(name, FEATURE.channels));
    const supported =
      without.length === 0 ? others : others.filter((name) => !without.includes(name));
    this.#makeRoom(supported);
    return { outboxes: supported.map((name) => this.#outboxOf(name)), without };
  }

  /** @throws StateError `ERR_CHANNEL_LIMIT` */
  #makeRoom(names: readonly string[]): void {
    const added = names.filter((name) => !this.#outboxes.has(name)).length;
    for (const [name, outbox] of this.#outboxes) {
      if (this.#outboxes.size + added <= MAX_CHANNEL_STREAMS) return;
      if (outbox.isGone) this.#outboxes.delete(name);
    }
    if (this.#outboxes.size + added <= MAX_CHANNEL_STREAMS) return;
    const text = `cannot send messages to more than ${MAX_CHANNEL_STREAMS} members`;
    throw new StateError('ERR_CHANNEL_LIMIT', text, { limit: MAX_CHANNEL_STREAMS });
  }

  #outboxOf(member: string): Outbox {
    const known = this.#outboxes.get(member);
    if (known !== undefined) return known;
    const { clock, membership } = this.#state;
    const outbox = new Outbox({
      clock,
      member,
      nextSession: () => (this.#sessions += 1),
      dial: (session, dialler) => {
        const greeting = { ...session, from: membership.localName, to: member };
        const bytes = encodeChannelGreeting({ ...greeting, process: this.#processId() });
        return membership.openStream(member, bytes, dialler);
      },
      lost: (reason) => this.#lost({ from: membership.localName, to: member, reason }),
    });
    this.#outboxes.set(member, outbox);
    return outbox;
  }

  #inboxOf(greeting: ChannelGreeting): Inbox | null {
    const { from } = greeting;
    const known = this.#inboxes.get(from);
    if (known === undefined && !this.#hasRoomForInbox()) return null;
    const { clock, membership } = this.#state;
    const inbox =
      known ??
      new Inbox(
        {
          clock,
          from,
          maxMessageBytes: membership.maxStreamMessageBytes,
          hasRoomFor: (messageBytes) => this.#hasRoomFor(messageBytes),
          deliver: (arrival) => this.#deliver(arrival),
          lost: () => this.#lost({ from, to: membership.localName, reason: 'missed' }),
        },
        greeting,
      );
    // Reinsert to keep the map in least-recently-opened order.
    this.#inboxes.delete(from);
    this.#inboxes.set(from, inbox);
    return inbox;
  }

  #hasRoomForInbox(): boolean {
    let openCount = 0;
    for (const [name, inbox] of this.#inboxes) {
      if (inbox.isOpen) openCount += 1;
      else if (this.#inboxes.size >= MAX_INBOXES) this.#inboxes.delete(name);
    }
    return openCount < MAX_CHANNEL_STREAMS;
  }

  #hasRoomFor(messageBytes: number): boolean {
    let sum = messageBytes;
    for (const inbox of this.#inboxes.values()) sum += inbox.reassemblyBytes;
    return sum <= MAX_REASSEMBLIES * this.#state.membership.maxStreamMessageBytes;
  }

  #deliver(arrival: Arrival): boolean {
    const feeds = this.#feeds.get(tupleKey(arrival.network, arrival.channel));
    let isFull = false;
    for (const feed of feeds ?? []) {
      feed.push(arrival);
      isFull ||= feed.isFull;
    }
    return isFull;
  }

  /** Generates the id on first use. */
  #processId(): Uint8Array {
    if (this.#process !== null) return this.#process;
    const words = new Uint32Array(PROCESS_ID_BYTES / 4);
    for (let i = 0; i < words.length; i += 1) words[i] = this.#state.random.uint32();
    this.#process = new Uint8Array(words.buffer);
    return this.#process;
  }
}

function isFor(pending: PendingBatch, { network, channel }: ChannelId, to: string | null): boolean {
  const { id } = pending;
  return pending.to === to && id.channel === channel && id.network === network;
}

function push(outboxes: readonly Outbox[], batches: readonly Batch[]): void {
  for (const outbox of outboxes) outbox.push(batches);
}

/** Maximum number of members that a node sends to, and that it receives from. */
export const MAX_CHANNEL_STREAMS = 128;
/** After this long without a write, the next message is sent immediately. */
const IDLE_MS = 0.2;
/** A batch of this size waits another turn for more messages. */
const BURST_BYTES = 2_048;
/** A batch of this size stops waiting. */
const FLUSH_BYTES = 32_768;
const MAX_TURNS = 4;
const DRAIN_MS = 1_000;
/** Reassembly budget, in messages of the maximum size. */
const MAX_REASSEMBLIES = 4;
/** Limit on senders whose session state is kept. */
const MAX_INBOXES = 1_024;

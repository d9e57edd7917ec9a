import { BatchWriter, pieceBatches, PROCESS_ID_BYTES } from '../../codec/index.ts';
import { randomBelow, StateError } from '../../runtime/index.ts';
import type { Uses } from '../context.ts';
import { FEATURE } from '../peers/capabilities.ts';
import { Inbox, MAX_CHANNEL_STREAMS } from './inbox.ts';
import type { Batch, LossReason, SessionId } from './outbox.ts';
import { Outbox } from './outbox.ts';

/*
 * Channels deliver messages to the current members, without storing them in tables.
 *
 *   publish ─▶ one batch for all ─▶ outbox for each member ══ stream ══▶ inbox ─▶ feeds ─▶ readers
 *
 * Messages sent in one event loop turn to the same channel and members form one batch, encoded once.
 */

type Context = Uses<
  'attachments' | 'clock' | 'life' | 'localName' | 'membership' | 'nodes' | 'random' | 'waiters'
>;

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

/** Batches the outgoing messages of all channels of a node. */
export class Channels {
  readonly inbox: Inbox;
  /** By member. */
  readonly outboxes: Map<string, Outbox> = new Map();
  readonly #state: Context;
  readonly #lost: (loss: MessagesLost) => void;
  #process: Uint8Array | null = null;
  #sessions = 0;
  #pending: PendingBatch | null = null;
  #isFlushScheduled = false;
  #wroteAt = -Infinity;
  /** Whether the last batch was large. */
  #isBurst = false;

  constructor(state: Context, lost: (loss: MessagesLost) => void) {
    this.#state = state;
    this.#lost = lost;
    this.inbox = new Inbox(state, (from) => lost({ from, to: state.localName, reason: 'missed' }));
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

  /** Acknowledges received batches, then waits up to a second until sent ones are acknowledged or lost. */
  async drained(): Promise<void> {
    this.inbox.confirm();
    this.#flush();
    const outboxes = [...this.outboxes.values()];
    await Promise.allSettled(outboxes.map((outbox) => outbox.untilEmpty({ timeoutMs: DRAIN_MS })));
  }

  /** Ends every stream and feed. */
  stop(): void {
    for (const outbox of this.outboxes.values()) outbox.stop('closed');
    this.inbox.stop();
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
    if (!this.#state.life.isClosed) this.#flush();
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
    const isSameChannel = last?.id.channel === id.channel && last.id.network === id.network;
    if (isSameChannel && last.to === to && last.participants === participants) return last;
    this.#flush();
    const writer = new BatchWriter(id.bytes);
    this.#pending = { id, to, participants, writer, ...this.#recipients(id, to) };
    return this.#pending;
  }

  #recipients({ network }: ChannelId, to: string | null): Recipients {
    const { attachments, localName, nodes } = this.#state;
    const names = attachments.participants(network);
    if (to !== null && (to === localName || !names.includes(to))) {
      const text = `${to} is not a peer in network ${network}`;
      throw new StateError('ERR_MEMBER_UNKNOWN', text, { node: to, network });
    }
    const others = to === null ? names.filter((name) => name !== localName) : [to];
    const without = others.filter((name) => !nodes.announces(name, FEATURE.channels));
    const supported = others.filter((name) => nodes.announces(name, FEATURE.channels));
    this.#makeRoom(supported);
    return { outboxes: supported.map((name) => this.#outboxOf(name)), without };
  }

  /** @throws StateError `ERR_CHANNEL_LIMIT` */
  #makeRoom(names: readonly string[]): void {
    const added = names.filter((name) => !this.outboxes.has(name)).length;
    for (const [name, outbox] of this.outboxes) {
      if (this.outboxes.size + added <= MAX_CHANNEL_STREAMS) return;
      if (outbox.isGone) this.outboxes.delete(name);
    }
    if (this.outboxes.size + added <= MAX_CHANNEL_STREAMS) return;
    const text = `cannot send messages to more than ${MAX_CHANNEL_STREAMS} members`;
    throw new StateError('ERR_CHANNEL_LIMIT', text, { limit: MAX_CHANNEL_STREAMS });
  }

  #outboxOf(to: string): Outbox {
    const { localName: from, random } = this.#state;
    const known = this.outboxes.get(to);
    if (known !== undefined) return known;
    const newSession = (): SessionId => {
      this.#process ??= new Uint8Array(PROCESS_ID_BYTES).map(() => randomBelow(random, 256));
      this.#sessions += 1;
      return { from, to, process: this.#process, session: this.#sessions };
    };
    const lost = (reason: LossReason): void => this.#lost({ from, to, reason });
    const outbox = new Outbox(this.#state, newSession, lost);
    this.outboxes.set(to, outbox);
    return outbox;
  }
}

function push(outboxes: readonly Outbox[], batches: readonly Batch[]): void {
  for (const outbox of outboxes) outbox.push(batches);
}

/** After this long without a write, the next message is sent immediately. */
const IDLE_MS = 0.2;
/** A batch of this size waits another turn for more messages. */
const BURST_BYTES = 2_048;
/** A batch of this size stops waiting. */
const FLUSH_BYTES = 32_768;
const MAX_TURNS = 4;
const DRAIN_MS = 1_000;

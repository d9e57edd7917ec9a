import type { Address, Timer } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import { hookFailed } from '../member-context.ts';

type Context = Uses<'config' | 'counters' | 'delegates' | 'ports' | 'warn'>;

interface Waiting {
  readonly payload: Uint8Array;
  readonly from: Address;
}

/**
 * Delivers user messages from packets to the delegate, in one bounded batch per turn of the event loop.
 *
 * Membership messages take microseconds and are applied on arrival. A user's hook can take any time, so
 * user messages beyond {@link TURN_MESSAGES} wait for later turns. The socket is read in between, which
 * lets probes and claims overtake a flood.
 *
 * Most turns bring only one message, and a callback at the end of each turn would be wasted on them. So counting a
 * batch, and waiting for the end of its turn, begins only after {@link UNCOUNTED_MESSAGES} messages have arrived in any
 * number of turns.
 *
 * Node reads no more packets between batches than a batch holds (32 per turn, for at most four turns). So
 * messages sent one per packet are never queued or dropped here, however busy the machine is. That is
 * also why there is no time limit: a process starved of CPU would exceed it on every message.
 *
 * Invariant: new messages never bypass a non-empty queue (though `lifo` takes them first). The queue is
 * bounded in count and bytes, and drops the oldest messages.
 *
 * @remarks memberlist handles alive claims before suspect, dead and user messages, each newest first, and
 * drops the newest when full. With a single thread, only user messages need a queue.
 */
export class UserInbox {
  readonly #context: Context;
  readonly #waiting: Waiting[] = [];
  #waitingBytes = 0;
  #turn: Timer | null = null;
  /**
   * The number of messages delivered in the current batch. If the previous batch left nothing waiting, it starts below
   * 0, so that the first {@link UNCOUNTED_MESSAGES} are not counted.
   */
  #delivered = -UNCOUNTED_MESSAGES;

  constructor(context: Context) {
    this.#context = context;
  }

  get waitingCount(): number {
    return this.#waiting.length;
  }

  /** Delivers a message, or queues it. */
  push(payload: Uint8Array, from: Address): void {
    if (this.#waiting.length === 0 && this.#hasRoom()) return this.#deliver(payload, from);
    const { config, counters, warn } = this.#context;
    const limit = config.limits.maxWaitingUserMessages;
    this.#waiting.push({ payload, from });
    this.#waitingBytes += payload.length;
    while (this.#waiting.length > limit || this.#waitingBytes > MAX_WAITING_BYTES) {
      this.#waitingBytes -= (this.#waiting.shift() as Waiting).payload.length;
      counters.add('messages.dropped');
      warn.inboxFull(limit);
    }
  }

  stop(): void {
    this.#turn?.cancel();
    this.#waiting.length = 0;
    this.#waitingBytes = 0;
  }

  #hasRoom(): boolean {
    if (this.#delivered < 0) return true;
    this.#turn ??= this.#context.ports.clock.afterPendingInput(() => this.#nextTurn());
    return this.#delivered < TURN_MESSAGES;
  }

  #nextTurn(): void {
    this.#turn = null;
    this.#delivered = this.#waiting.length > 0 ? 0 : -UNCOUNTED_MESSAGES;
    if (this.#waiting.length > 0) this.#context.counters.add('messages.slices');
    while (this.#waiting.length > 0 && this.#hasRoom()) {
      const isLifo = this.#context.config.userMessageOrder === 'lifo';
      const next = (isLifo ? this.#waiting.pop() : this.#waiting.shift()) as Waiting;
      this.#waitingBytes -= next.payload.length;
      this.#deliver(next.payload, next.from);
    }
  }

  #deliver(payload: Uint8Array, from: Address): void {
    this.#delivered += 1;
    try {
      this.#context.delegates.user?.onUserMessage?.(payload, from);
    } catch (error) {
      hookFailed(this.#context, 'onUserMessage', error);
    }
  }
}

/** User messages delivered per turn of the event loop. */
const TURN_MESSAGES = 128;
const UNCOUNTED_MESSAGES = 16;
/** Maximum queued bytes. A count is not enough, since one packet can decompress to a megabyte. */
const MAX_WAITING_BYTES = 16_777_216;

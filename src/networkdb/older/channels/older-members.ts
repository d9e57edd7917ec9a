import { olderBatches, PROCESS_ID_BYTES } from '../../../codec/index.ts';
import type { LaneId } from '../../../codec/index.ts';
import type { WaitOptions } from '../../../runtime/index.ts';
import { randomBelow } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import type { InboxEvents } from './inbox.ts';
import { Inbox } from './inbox.ts';
import type { QueueLoss, SessionId } from './send-queue.ts';
import { SendQueue } from './send-queue.ts';

/*
 * Channels with members of release 0.2, which have no links (`links/links.ts`). Each direction has a stream of its own,
 * on which all channels share one order and one flow-control window. Such members know nothing of topics, lists of
 * watches or unread messages.
 */

type Context = Uses<'clock' | 'life' | 'localName' | 'membership' | 'nodes' | 'random' | 'waiters'>;

/** The callbacks by which this module reports received and lost messages to the channels. */
export interface OlderEvents extends InboxEvents {
  lost(to: string, reason: QueueLoss): void;
}

/** Sends to and receives from members of release 0.2. */
export class OlderMembers {
  readonly inbox: Inbox;
  readonly #state: Context;
  readonly #events: OlderEvents;
  readonly #sendQueues = new Map<string, SendQueue>();
  #process: Uint8Array | null = null;
  #sessions = 0;

  constructor(state: Context, events: OlderEvents) {
    this.#state = state;
    this.#events = events;
    this.inbox = new Inbox(state, events);
  }

  /**
   * Queues the messages of one channel for each of the members.
   *
   * @param messages - the encoded messages, each with its length in front
   * @param large - if not null, one message that is too large for a batch. It is sent instead of `messages`
   */
  send(
    members: readonly string[],
    lane: LaneId,
    messages: Uint8Array,
    large: Uint8Array | null,
  ): void {
    const batches = olderBatches(lane.network, lane.name, messages, large);
    for (const member of members) this.#sendQueueOf(member).push(batches);
  }

  hasRoom(member: string): boolean {
    return this.#sendQueues.get(member)?.hasRoom ?? true;
  }

  /** Resolves to true when there is room, or to false if the queue is dropped. */
  async untilRoom(member: string, wait: WaitOptions): Promise<boolean> {
    return (await this.#sendQueues.get(member)?.untilRoom(wait)) ?? true;
  }

  async drained(wait: WaitOptions): Promise<void> {
    this.inbox.confirm();
    await Promise.allSettled([...this.#sendQueues.values()].map((each) => each.untilEmpty(wait)));
  }

  memberGone(member: string, hasLeft: boolean): void {
    this.#sendQueues.get(member)?.stop('gone');
    this.inbox.memberGone(member, hasLeft);
    // The send queue of a failed member stays, to tell it of the loss if it returns.
    for (const [name, { isGone }] of this.#sendQueues) {
      if (isGone && !this.#state.nodes.isFailed(name)) this.#sendQueues.delete(name);
    }
  }

  memberBack(member: string): void {
    this.memberUpdated(member);
    this.#sendQueues.get(member)?.memberBack();
  }

  /**
   * Drops the queue of a member that has restarted with a release that has links. The queued messages would otherwise
   * arrive after later ones that take the link.
   */
  memberUpdated(member: string): void {
    const sendQueue = this.#sendQueues.get(member);
    if (sendQueue === undefined || !isCurrent(this.#state, member)) return;
    this.#sendQueues.delete(member);
    sendQueue.stop('gone');
  }

  stop(): void {
    for (const sendQueue of this.#sendQueues.values()) sendQueue.stop('closed');
    this.inbox.stop();
  }

  #sendQueueOf(to: string): SendQueue {
    const { localName: from, random } = this.#state;
    const known = this.#sendQueues.get(to);
    if (known !== undefined) return known;
    const newSession = (): SessionId => {
      this.#process ??= new Uint8Array(PROCESS_ID_BYTES).map(() => randomBelow(random, 256));
      this.#sessions += 1;
      return { from, to, process: this.#process, session: this.#sessions };
    };
    const sendQueue = new SendQueue(this.#state, newSession, (reason) =>
      this.#events.lost(to, reason),
    );
    this.#sendQueues.set(to, sendQueue);
    return sendQueue;
  }
}

import type { CallMessage, LaneId } from '../../codec/index.ts';
import { decodeCallMessage, encodeCallMessage, LANE } from '../../codec/index.ts';
import type { Uses } from '../context.ts';
import type { LaneHandler, Parcel } from '../links/lane.ts';
import type { Links } from '../links/links.ts';
import { Callers } from './callers.ts';
import { Servers } from './servers.ts';

/*
 * Request and reply over links. A request is handled at most once, because a link never repeats an item to
 * another process, and nothing here retries.
 */

type Context = Uses<
  'attachments' | 'clock' | 'counters' | 'life' | 'localName' | 'random' | 'waiters'
>;

/** Connects a node's calls and handlers to its links. */
export class Services {
  readonly callers: Callers;
  readonly servers: Servers;
  readonly #state: Context;
  readonly #links: Links;

  constructor(state: Context, links: Links) {
    this.#state = state;
    this.#links = links;
    this.callers = new Callers(state, this.#post.bind(this));
    this.servers = new Servers(state, this.#post.bind(this));
    const handler: LaneHandler = {
      receive: (from, lane, item) => this.#receive(from, lane, decodeCallMessage(item)),
      lost: (member) => this.callers.fail(member, ({ isLost }) => isLost),
      unreachable: (member) => this.callers.fail(member, ({ isSent }) => !isSent),
      reset: (member, isRestart) => {
        if (!isRestart) return;
        this.callers.fail(member, ({ isSent }) => isSent);
        this.servers.callerGone(member);
      },
    };
    links.handle(LANE.calls, handler);
    links.handle(LANE.replies, handler);
  }

  memberGone(member: string): void {
    this.callers.fail(member, () => true);
    this.servers.callerGone(member);
  }

  #post(member: string, lane: LaneId, message: CallMessage): Parcel | null {
    const { life, localName } = this.#state;
    if (life.isClosed || life.death !== null) return null;
    if (member !== localName) return this.#links.send(member, lane, encodeCallMessage(message));
    const copy = { ...message, body: new Uint8Array(message.body) };
    this.#links.beforeFlush(() => this.#receive(member, lane, copy));
    return null;
  }

  #receive(from: string, lane: LaneId, message: CallMessage): void {
    if (this.#state.life.isClosed) return;
    if (message.kind === 'request') this.servers.request(from, lane, message);
    else if (message.kind === 'cancel') this.servers.cancel(from, message.id);
    else this.callers.answered(from, message);
  }
}

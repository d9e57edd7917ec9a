import type { CallMessage, LaneId } from '../../../codec/index.ts';
import {
  callNotice,
  decodeCallMessage,
  encodeCallMessage,
  LANE,
  laneId,
} from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { GateFor, LaneHandler, QueuedItem } from '../../links/lane.ts';
import type { Links } from '../../links/links.ts';
import { MAX_CALL_BYTES } from '../../links/links.ts';
import { RequestScheduler } from './request-scheduler.ts';
import { Balancer } from './balancer.ts';
import { decodeError, encodeError, tooLargeError } from './call-errors.ts';
import { serviceOf } from './large-replies.ts';
import type { CallPort } from './callers.ts';
import { Callers } from './callers.ts';
import { CallReconciliation } from './call-reconciliation.ts';
import type { Request } from './servers.ts';
import { Servers } from './servers.ts';

/*
 * Request and reply over links. A request is handled at most once, for two reasons. A link never resends a message to a
 * different process than the one that it was first sent to. And only a request that was refused is tried again.
 */

type Context = Uses<
  | 'attachments'
  | 'clock'
  | 'counters'
  | 'failures'
  | 'life'
  | 'localName'
  | 'membership'
  | 'networks'
  | 'nodes'
  | 'operations'
  | 'random'
  | 'waiters'
  | 'warn'
>;

/** Connects a node's calls and handlers to its links. */
export class Services {
  readonly callers: Callers;
  readonly servers: Servers;
  readonly balancer: Balancer;
  readonly #state: Context;
  readonly #links: Links;
  readonly #gateFor: GateFor;
  readonly #reconciliation: CallReconciliation;
  readonly #scheduler: RequestScheduler<Request>;

  constructor(state: Context, links: Links, gateFor: GateFor) {
    this.#state = state;
    this.#links = links;
    this.#gateFor = gateFor;
    const port: CallPort = {
      post: this.#post.bind(this),
      admits: this.#admits.bind(this),
      withdraw: links.withdraw.bind(links),
    };
    this.callers = new Callers(state, port);
    this.servers = new Servers(state, port, links);
    this.balancer = new Balancer(state, { links, callers: this.callers, servers: this.servers });
    this.#reconciliation = new CallReconciliation(state, this.#reconcile.bind(this));
    this.#scheduler = new RequestScheduler(state, (request) => this.servers.start(request));
    const handler: LaneHandler = {
      receive: (from, lane, item, headers) =>
        this.#receive(from, lane, decodeCallMessage(item), headers),
      refused: (from, lane, head) => {
        // The reconciliation ends the call even if its head is unreadable.
        this.#reconciliation.owe(from);
        this.#tooLarge(from, lane, decodeCallMessage(head));
      },
      lost: (member) => {
        this.callers.fail(member, ({ isLost }) => isLost);
        this.#reconciliation.owe(member);
      },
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

  /**
   * Fails the calls to a member that has gone, and aborts the calls from it. If it has left gracefully, the calls to it
   * first wait a moment for its last answers, which say for certain whether a call has run.
   */
  memberGone(member: string, hasLeft: boolean): void {
    const hasCalled = this.callers.failAll(member, hasLeft ? LAST_ANSWERS_MS : 0);
    if (this.servers.callerGone(member) || hasCalled) this.#reconciliation.owe(member);
    else this.#reconciliation.wake();
  }

  memberBack(): void {
    this.#reconciliation.wake();
  }

  #reconcile(member: string, mustTell: boolean): void {
    const isListed = this.#state.nodes.isActive(member) && this.#links.supports(member);
    if (!isListed && !this.#links.isOpen(member)) return;
    if (mustTell) this.#post(member, RECONCILIATION_LANE, callNotice('reconcile', 0));
    this.callers.reconcile(member);
    this.servers.reconcile(member, RECONCILIATION_LANE);
  }

  #admits(member: string, what: 'request' | 'reply', service: string): boolean {
    if (this.#links.takesCalls(member)) return true;
    this.#state.counters.add('services.dropped');
    this.#state.warn.callDropped({ member, service, limitBytes: MAX_CALL_BYTES }, what);
    return false;
  }

  #post(
    member: string,
    lane: LaneId,
    message: CallMessage,
    afterWrites = false,
    headers: Uint8Array | null = null,
  ): QueuedItem | null {
    const { life, localName } = this.#state;
    if (life.isClosed || life.death !== null) return null;
    if (member !== localName) {
      const gate = afterWrites ? this.#gateFor(lane.network, member) : null;
      return this.#links.send(member, lane, encodeCallMessage(message), gate, headers);
    }
    const copy = { ...message, body: new Uint8Array(message.body) };
    this.#links.beforeFlush(() => this.#receive(member, lane, copy, headers));
    return null;
  }

  #receive(from: string, lane: LaneId, message: CallMessage, headers: Uint8Array | null): void {
    if (this.#state.life.isClosed) return;
    const { kind, id } = message;
    if (kind === 'request') this.#queue(from, this.servers.arrived(from, lane, message, headers));
    else if (kind === 'cancel') this.#cancelled(from, lane, message);
    else if (kind === 'reconcile') this.#reconciliation.asked(from);
    else if (kind === 'waiting') this.servers.waiting(from, lane, id);
    else if (kind === 'running') this.callers.running(from, RECONCILIATION_LANE, id);
    else this.callers.answered(from, kind, message);
  }

  /** Ends the call of a request or reply that exceeds this node's limit, and tells the other side why. */
  #tooLarge(from: string, lane: LaneId, { id, kind }: CallMessage): void {
    const { counters, localName, membership, warn } = this.#state;
    const what = kind === 'request' ? kind : 'reply';
    const error = tooLargeError(what, localName, membership.maxStreamMessageBytes);
    const message = { id, timeoutMs: 0, body: encodeError(error) };
    counters.add('services.dropped');
    warn.callTooLarge({ member: from, service: serviceOf(lane) }, error.message);
    if (what === 'reply') this.callers.answered(from, 'failed', { ...message, kind: 'failed' });
    const replies = laneId(LANE.replies, lane.network, serviceOf(lane));
    this.#post(from, replies, { ...message, kind: what === 'reply' ? 'cancel' : 'unreadable' });
  }

  /** A cancellation has a body only if the caller could not take the reply. */
  #cancelled(from: string, lane: LaneId, { body, id }: CallMessage): void {
    this.servers.cancel(from, id);
    if (body.length === 0) return;
    this.#state.counters.add('services.dropped');
    this.#state.warn.callTooLarge({ member: from, service: lane.name }, decodeError(body).message);
  }

  /** Defers the start of a request, so that a cancellation right behind it takes effect first. */
  #queue(from: string, request: Request): void {
    if (from !== this.#state.localName) this.#scheduler.add(from, request);
    else this.#links.beforeFlush(() => this.servers.start(request));
  }
}

const LAST_ANSWERS_MS = 1_000;

/**
 * The lane for the reconciliation messages that need no order. Its network is the empty name, which no real one has.
 */
const RECONCILIATION_LANE = laneId(LANE.replies, '', 'reviews');

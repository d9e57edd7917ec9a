import type { LaneId } from '../../../codec/index.ts';
import { Fifo } from '../../../runtime/index.ts';
import type { Links } from '../../links/links.ts';
import { MAX_QUEUED_BYTES } from '../../links/links.ts';
import type { Uses } from '../../replica/context.ts';
import { replyLanesOf } from './large-replies.ts';

/*
 * Back-pressure for calls. While a service has a link's worth of replies queued for one caller, that caller's further
 * requests to the service wait, and its lane of requests is paused. So a service runs no faster than its replies leave.
 * The threshold is high because calls begin in order: a small call waits behind the large ones that are held back.
 *
 * An asynchronous handler adds its reply only later. If all waiting requests began as soon as there was room, their
 * replies would come in one burst. So each call that has waited takes room for a reply of the latest size until it has
 * answered, or for `RESERVED_MS` at most, so that handlers which never answer hold nobody up.
 */

type Context = Uses<'clock' | 'life'>;

type Port = Pick<Links, 'loadOf' | 'pause' | 'queuedBytes' | 'takesCalls'>;

/** A request, as far as back-pressure needs to know it. */
interface PacedRequest {
  readonly lane: LaneId;
  readonly call: { readonly from: string };
}

/** The waiting requests of one caller to one service. */
interface Backlog<Request> {
  readonly caller: string;
  readonly replyLanes: readonly LaneId[];
  readonly waiting: Fifo<Request>;
  /** The calls that have room reserved, with the times at which they began, oldest first. */
  readonly reserved: Map<Request, number>;
  /** The mean size of the queued replies, when there last were any. */
  replyBytes: number;
  resume: (() => void) | null;
}

/** How often a backlog looks for room. No link sends `MAX_QUEUED_BYTES` in this time. */
const CHECK_MS = 10;
const RESERVED_MS = 1_000;

/** Holds back the requests whose replies could not be sent yet. It keeps each caller's order. */
export class ReplyBacklogs<Request extends PacedRequest> {
  readonly #state: Context;
  readonly #links: Port;
  readonly #begin: (request: Request) => void;
  readonly #backlogs = new Map<string, Backlog<Request>>();
  #hasEnded = false;

  constructor(state: Context, links: Port, begin: (request: Request) => void) {
    this.#state = state;
    this.#links = links;
    this.#begin = begin;
  }

  /** Begins a request, now or once there is room for its reply. */
  add(request: Request): void {
    const backlog = this.#backlogOf(request) ?? this.#openIfFull(request);
    if (backlog === undefined) return this.#begin(request);
    backlog.waiting.push(request);
    // Renew the pause, because it ends with its link.
    const { resume } = backlog;
    backlog.resume = this.#links.pause(backlog.caller, request.lane);
    resume?.();
  }

  /** Call this when a request has its answer, or will get none. */
  ended(request: Request): void {
    this.#backlogOf(request)?.reserved.delete(request);
  }

  /** Holds nothing back any more. A node that stops calls this, and refuses the requests. */
  end(): void {
    this.#hasEnded = true;
    for (const [key, backlog] of [...this.#backlogs]) this.#release(key, backlog);
  }

  #backlogOf({ call, lane }: Request): Backlog<Request> | undefined {
    return this.#backlogs.size === 0 ? undefined : this.#backlogs.get(keyOf(call.from, lane));
  }

  #openIfFull({ call: { from: caller }, lane }: Request): Backlog<Request> | undefined {
    if (this.#links.queuedBytes(caller) < MAX_QUEUED_BYTES) return undefined;
    const backlog: Backlog<Request> = {
      caller,
      replyLanes: replyLanesOf(lane),
      waiting: new Fifo(),
      reserved: new Map(),
      replyBytes: 0,
      resume: null,
    };
    if (this.#hasRoom(backlog)) return undefined;
    const key = keyOf(caller, lane);
    this.#backlogs.set(key, backlog);
    this.#state.life.after(CHECK_MS, () => this.#release(key, backlog));
    return backlog;
  }

  #release(key: string, backlog: Backlog<Request>): void {
    const { clock, life } = this.#state;
    const { reserved, waiting } = backlog;
    if (this.#backlogs.get(key) !== backlog) return;
    const now = clock.now();
    for (const [request, beganAt] of reserved) {
      if (now - beganAt < RESERVED_MS) break;
      reserved.delete(request);
    }
    while (waiting.length > 0 && this.#hasRoom(backlog)) {
      const request = waiting.take() as Request;
      reserved.set(request, now);
      this.#begin(request);
    }
    if (waiting.length > 0) return void life.after(CHECK_MS, () => this.#release(key, backlog));
    this.#backlogs.delete(key);
    backlog.resume?.();
  }

  #hasRoom(backlog: Backlog<Request>): boolean {
    const { caller, replyLanes, reserved } = backlog;
    if (this.#hasEnded) return true;
    const { costBytes, count } = this.#links.loadOf(caller, replyLanes);
    if (count > 0 && !this.#links.takesCalls(caller)) return false;
    if (count > 0) backlog.replyBytes = costBytes / count;
    return costBytes + reserved.size * backlog.replyBytes < MAX_QUEUED_BYTES;
  }
}

function keyOf(caller: string, { key }: LaneId): string {
  return `${caller.length} ${caller}${key}`;
}

import type { LaneId } from '../../../codec/index.ts';
import type { Timer } from '../../../runtime/index.ts';
import { Fifo } from '../../../runtime/index.ts';
import type { Lane } from '../../links/lane.ts';
import type { Links } from '../../links/links.ts';
import type { Uses } from '../../replica/context.ts';
import { replyLanesOf } from './large-replies.ts';

/*
 * Back-pressure for calls. While a service's replies to one caller fill their lane, that caller's further requests to
 * the service wait, and its lane of requests is paused. So a service runs no faster than its replies leave.
 *
 * An asynchronous handler adds its reply only later. If all waiting requests began as soon as there was room, their
 * replies would come in one burst. So only as many run at once as would fill `BATCH_BYTES` with replies of the latest
 * size. A call counts for at most `BATCH_MS`, so that handlers which never answer hold nobody up.
 */

type Context = Uses<'life'>;

type Port = Pick<Links, 'fullLane' | 'hasRoomOnAllLanes' | 'pause' | 'untilRoom'>;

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
  /** The requests that have begun after waiting, and have no answer yet. */
  readonly batch: Set<Request>;
  batchSize: number;
  batchTimer: Timer | null;
  isAwaitingRoom: boolean;
  isReleasing: boolean;
  resume: (() => void) | null;
}

const BATCH_BYTES = 67_108_864;
const BATCH_MS = 1_000;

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
    this.#release(backlog);
  }

  /** Call this when a request has its answer, or will get none. */
  ended(request: Request): void {
    const backlog = this.#backlogOf(request);
    if (backlog?.batch.delete(request) === true) this.#release(backlog);
  }

  /** Holds nothing back any more. A node that stops calls this, and refuses the requests. */
  end(): void {
    this.#hasEnded = true;
    for (const backlog of [...this.#backlogs.values()]) this.#release(backlog);
  }

  #backlogOf({ call, lane }: Request): Backlog<Request> | undefined {
    return this.#backlogs.size === 0 ? undefined : this.#backlogs.get(keyOf(call.from, lane));
  }

  #openIfFull({ call: { from: caller }, lane }: Request): Backlog<Request> | undefined {
    if (this.#hasEnded || this.#links.hasRoomOnAllLanes(caller)) return undefined;
    const replyLanes = replyLanesOf(lane);
    if (this.#links.fullLane(caller, replyLanes) === undefined) return undefined;
    const backlog: Backlog<Request> = {
      caller,
      replyLanes,
      waiting: new Fifo(),
      batch: new Set(),
      batchSize: 1,
      batchTimer: null,
      isAwaitingRoom: false,
      isReleasing: false,
      resume: null,
    };
    this.#backlogs.set(keyOf(caller, lane), backlog);
    return backlog;
  }

  #release(backlog: Backlog<Request>): void {
    if (backlog.isReleasing) return;
    backlog.isReleasing = true;
    let last: Request | undefined;
    while (backlog.waiting.length > 0 && this.#mayBegin(backlog)) {
      last = backlog.waiting.take() as Request;
      backlog.batch.add(last);
      this.#begin(last);
    }
    backlog.isReleasing = false;
    if (last === undefined || backlog.waiting.length > 0) return;
    this.#backlogs.delete(keyOf(backlog.caller, last.lane));
    backlog.batchTimer?.cancel();
    backlog.resume?.();
  }

  /** Whether the next request may begin. If not, this arranges another `#release`. */
  #mayBegin(backlog: Backlog<Request>): boolean {
    if (this.#hasEnded) return true;
    const full = this.#links.fullLane(backlog.caller, backlog.replyLanes);
    if (full !== undefined) this.#awaitRoom(backlog, full);
    else if (backlog.batch.size < backlog.batchSize) return true;
    else this.#awaitBatch(backlog);
    return false;
  }

  #awaitRoom(backlog: Backlog<Request>, { costBytes, count, id }: Lane): void {
    backlog.batchSize = Math.ceil(BATCH_BYTES / (costBytes / count));
    if (backlog.isAwaitingRoom) return;
    backlog.isAwaitingRoom = true;
    const lookAgain = (): void => {
      backlog.isAwaitingRoom = false;
      this.#release(backlog);
    };
    // The wait rejects only when the node closes.
    this.#links.untilRoom(backlog.caller, id, {}).then(lookAgain, () => undefined);
  }

  #awaitBatch(backlog: Backlog<Request>): void {
    backlog.batchTimer ??= this.#state.life.after(BATCH_MS, () => {
      backlog.batchTimer = null;
      backlog.batch.clear();
      this.#release(backlog);
    });
  }
}

function keyOf(caller: string, { key }: LaneId): string {
  return `${caller.length} ${caller}${key}`;
}

import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';

/*
 * After a stall, a request may lie in the socket with its cancellation behind it. So a request begins only once the
 * input behind it has been read.
 *
 * Usually the read that brought it has emptied the socket, and it begins in a microtask. It waits for the event loop
 * only behind a backlog, or if the handlers before it have stalled the loop themselves.
 */

type Context = Uses<'clock' | 'life' | 'membership'>;

/** The requests of one caller that have arrived and not yet begun. */
interface CallerQueue<Request> {
  readonly requests: Request[];
  /** Whether a microtask is about to begin them. */
  isDue: boolean;
  timer: Timer | null;
}

/** Decides when the requests of other members begin. It keeps each caller's order. */
export class RequestScheduler<Request> {
  readonly #state: Context;
  readonly #begin: (request: Request) => void;
  readonly #queues = new Map<string, CallerQueue<Request>>();

  constructor(state: Context, begin: (request: Request) => void) {
    this.#state = state;
    this.#begin = begin;
  }

  /** Call this while the request's record is being delivered. */
  add(from: string, request: Request): void {
    const { clock, membership } = this.#state;
    const queue = this.#queues.get(from) ?? { requests: [], isDue: false, timer: null };
    if (queue.requests.push(request) === 1) this.#queues.set(from, queue);
    if (queue.isDue) return;
    if (!membership.hasReadAll) return this.#awaitInput(from, queue);
    const until = clock.now() + STALL_MS;
    queue.isDue = true;
    queue.timer?.cancel();
    void Promise.resolve().then(() => this.#beginSome(from, queue, until));
  }

  #awaitInput(from: string, queue: CallerQueue<Request>): void {
    if (queue.timer !== null) return;
    const { clock } = this.#state;
    const since = clock.now();
    queue.timer = clock.afterPendingInput(() => {
      // On a host whose turns are long, the handlers still get half of the time.
      const now = clock.now();
      this.#beginSome(from, queue, now + Math.max(STALL_MS, now - since));
    });
  }

  /** @param until - from then on, the input must be read again */
  #beginSome(from: string, queue: CallerQueue<Request>, until: number): void {
    const { clock, life } = this.#state;
    const { requests } = queue;
    queue.isDue = false;
    queue.timer = null;
    let at = 0;
    for (; at < requests.length && clock.now() < until; at += 1) {
      if (life.isClosed || life.death !== null) return this.#queues.clear();
      this.#begin(requests[at] as Request);
    }
    if (at === requests.length) return void this.#queues.delete(from);
    requests.splice(0, at);
    this.#awaitInput(from, queue);
  }
}

const STALL_MS = 100;

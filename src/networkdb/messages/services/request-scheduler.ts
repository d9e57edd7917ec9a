import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';

/*
 * After the event loop has stalled, the socket may hold both a request and its cancellation. So that no handler runs
 * needlessly, a request begins only once the input behind it has been read.
 *
 * Usually the read that brought the request has emptied the socket, and the request begins in a microtask. It waits for
 * the next turn only if more input is pending, or if the handlers before it have stalled the loop themselves.
 */

type Context = Uses<'clock' | 'life' | 'membership'>;

/** The requests of one caller that have arrived and not yet begun. */
interface CallerQueue<Request> {
  readonly requests: Request[];
  /** Whether a microtask is already scheduled to begin these requests. */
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

  /**
   * Call this synchronously when the request arrives, because `hasReadAll` describes the current read of the socket.
   */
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
      // Run handlers for at least as long as they have waited, so that they get half of the time on a busy host.
      const now = clock.now();
      this.#beginSome(from, queue, now + Math.max(STALL_MS, now - since));
    });
  }

  /** Begins requests until the time `until`. The rest wait until the input has been read again. */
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

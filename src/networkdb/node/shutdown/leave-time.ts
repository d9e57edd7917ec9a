import type { Timer, Waiter, WaitOptions } from '../../../runtime/index.ts';
import { printable, TimeoutError } from '../../../runtime/index.ts';
import type { Links } from '../../links/links.ts';
import type { Uses } from '../../replica/context.ts';

/*
 * The time limits of one leave. A step that sends data always gets a minimum time (`usualMs`). It then goes on as long
 * as members keep acknowledging data, up to a deadline. So a slow uplink gets the time that it needs, and a dead one
 * does not hold up the leave.
 */

type Context = Uses<'clock' | 'life' | 'waiters'>;

/** How long a step may wait. */
export interface StepLimit {
  /** The step gets this long even without progress, unless `endsAt` comes first. */
  readonly usualMs: number;
  readonly endsAt: number;
  /** When the step last made progress that the acknowledged bytes do not show. */
  readonly movedAt?: () => number;
}

const TIMEOUT_MS = 5_000;
/** Progress means that members have acknowledged this much more. Less could be mere acknowledgements and pings. */
const PROGRESS_BYTES = 16_384;
/** If there is no progress for this long, the connections count as stuck, and the step stops waiting. */
const STUCK_MS = 4_000;
const CHECK_MS = 250;

/** Measures the time and the progress of a leave. */
export class LeaveTime {
  readonly #state: Context;
  readonly #links: Pick<Links, 'acknowledgedBytes'>;
  readonly #signal: AbortSignal | undefined;
  readonly #timeoutMs: number;
  readonly #sendingMs: number;
  #startedAt: number;
  #progress: { readonly bytes: number; readonly at: number };

  /**
   * @param sendingMs - extra time for sending data, in addition to the timeout. It is 0 unless `stop()` makes the leave
   */
  constructor(
    state: Context,
    links: Pick<Links, 'acknowledgedBytes'>,
    { signal, timeoutMs = TIMEOUT_MS }: WaitOptions,
    sendingMs: number,
  ) {
    this.#state = state;
    this.#links = links;
    this.#signal = signal;
    this.#timeoutMs = timeoutMs;
    this.#sendingMs = sendingMs;
    this.#startedAt = state.clock.now();
    this.#progress = { bytes: links.acknowledgedBytes, at: -Infinity };
  }

  /**
   * Returns the options for a wait that may take a fraction of the leave's timeout. If less than the timeout is left,
   * the wait gets that fraction of what is left.
   */
  within(share: number): WaitOptions & { readonly timeoutMs: number } {
    const endsAt = this.#startedAt + this.#sendingMs + this.#timeoutMs;
    const leftMs = Math.max(0, Math.ceil(endsAt - this.#state.clock.now()));
    return { signal: this.#signal, timeoutMs: share * Math.min(leftMs, this.#timeoutMs) };
  }

  /**
   * Counts the time spent so far as at most a fraction of the timeout, so that the later steps still get their full
   * time.
   */
  countAtMost(share: number): void {
    this.#startedAt = Math.max(this.#startedAt, this.#state.clock.now() - share * this.#timeoutMs);
  }

  /** When a step must stop sending. @param share - the fraction of the timeout that may have passed by then */
  sendingEndsAt(share: number): number {
    return this.#startedAt + Math.max(this.#sendingMs, share * this.#timeoutMs);
  }

  /** Creates a waiter that rejects with `ERR_TIMEOUT` at the step's limit, or with the reason of the leave's signal. */
  waiter(what: string, limit: StepLimit, onEnd?: () => void): Waiter<undefined> {
    const { clock, life, waiters } = this.#state;
    let waitsUntil = clock.now() + limit.usualMs;
    let timer: Timer | null = null;
    const checkLater = (): void => {
      const delayMs = Math.min(CHECK_MS, Math.max(0, Math.ceil(limit.endsAt - clock.now())));
      timer = life.after(delayMs, check);
    };
    const check = (): void => {
      const now = clock.now();
      waitsUntil = Math.max(waitsUntil, (limit.movedAt?.() ?? -Infinity) + STUCK_MS);
      const isWorthWaiting = this.#hasRecentProgress() || now < waitsUntil;
      if (now < limit.endsAt && isWorthWaiting) return checkLater();
      const timeoutMs = Math.round(Math.min(now, limit.endsAt) - this.#startedAt);
      const text = `timed out after ${timeoutMs} ms waiting for ${what}`;
      waiter.reject(new TimeoutError('ERR_TIMEOUT', printable(text), { timeoutMs }));
    };
    checkLater();
    const waiter = waiters.create<undefined>(what, { signal: this.#signal }, () => {
      timer?.cancel();
      onEnd?.();
    });
    return waiter;
  }

  #hasRecentProgress(): boolean {
    const [bytes, now] = [this.#links.acknowledgedBytes, this.#state.clock.now()];
    if (bytes - this.#progress.bytes >= PROGRESS_BYTES) this.#progress = { bytes, at: now };
    return now - this.#progress.at < STUCK_MS;
  }
}

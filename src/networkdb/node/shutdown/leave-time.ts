import type { Timer, Waiter, WaitOptions } from '../../../runtime/index.ts';
import { printable, TimeoutError } from '../../../runtime/index.ts';
import type { Links } from '../../links/links.ts';
import type { Uses } from '../../replica/context.ts';
import type { Transfer } from '../../copies/index.ts';

/*
 * The time limits of one leave. A step that sends data always gets a minimum time (`usualMs`). It then goes on as long
 * as members keep acknowledging data, up to a deadline. So a slow uplink gets the time that it needs, and a dead one
 * does not hold up the leave. A hand-over of lasting entries has no deadline while entries are moving, because nothing
 * else would save them, unless the caller has set a timeout.
 */

type Context = Uses<'clock' | 'life' | 'waiters' | 'warn'>;

/** How long a step may wait. */
export interface StepLimit {
  /** The step gets this long even without progress, unless `endsAt` comes first. */
  readonly usualMs: number;
  readonly endsAt: number;
  /** When the step last made progress that the acknowledged bytes do not show. */
  readonly movedAt?: () => number;
  /** The step's lasting entries. While they move, it goes on past `endsAt`. It stops the transfer when it ends. */
  readonly transfer?: Transfer;
}

const TIMEOUT_MS = 5_000;
/** Progress means that members have acknowledged this much more. Less could be mere acknowledgements and pings. */
const PROGRESS_BYTES = 16_384;
/** If there is no progress for this long, the connections count as stuck, and the step stops waiting. */
const STUCK_MS = 4_000;
const CHECK_MS = 250;
/** By default Kubernetes kills a pod after 30 s, so a long hand-over is reported before that. */
const LONG_MS = 20_000;

/** Measures the time and the progress of a leave. */
export class LeaveTime {
  readonly #state: Context;
  readonly #links: Pick<Links, 'acknowledgedBytes'>;
  readonly #signal: AbortSignal | undefined;
  readonly #timeoutMs: number;
  readonly #sendingMs: number;
  readonly #isOpenEnded: boolean;
  readonly #calledAt: number;
  /** Moves on by the time that does not count against the later steps. */
  #startedAt: number;
  #hasWarned = false;
  #progress: { readonly bytes: number; readonly at: number };

  /**
   * @param sendingMs - extra time for sending data, in addition to the timeout. It is 0 unless `stop()` makes the leave
   */
  constructor(
    state: Context,
    links: Pick<Links, 'acknowledgedBytes'>,
    { signal, timeoutMs }: WaitOptions,
    sendingMs: number,
  ) {
    this.#state = state;
    this.#links = links;
    this.#signal = signal;
    this.#timeoutMs = timeoutMs ?? TIMEOUT_MS;
    this.#isOpenEnded = timeoutMs === undefined;
    this.#sendingMs = sendingMs;
    this.#calledAt = this.#startedAt = state.clock.now();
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
    let handsUntil = -Infinity;
    let timer: Timer | null = null;
    const slackMs = limit.endsAt - this.#startedAt;
    const checkLater = (): void => {
      const leftMs = Math.max(limit.endsAt, handsUntil) - clock.now();
      timer = life.after(Math.min(CHECK_MS, Math.max(0, Math.ceil(leftMs))), check);
    };
    const check = (): void => {
      const now = clock.now();
      const untilStalled = limit.transfer?.stallsAt() ?? -Infinity;
      waitsUntil = Math.max(waitsUntil, (limit.movedAt?.() ?? -Infinity) + STUCK_MS, untilStalled);
      if (this.#isOpenEnded) handsUntil = Math.max(handsUntil, untilStalled);
      const isWorthWaiting = this.#hasRecentProgress() || now < waitsUntil;
      if (now < limit.endsAt && isWorthWaiting) return checkLater();
      if (now < handsUntil) {
        this.#startedAt = Math.max(this.#startedAt, now - slackMs);
        this.#warnIfLong(what);
        return checkLater();
      }
      const timeoutMs = Math.round(
        Math.min(now, Math.max(limit.endsAt, handsUntil)) - this.#calledAt,
      );
      const text = `timed out after ${timeoutMs} ms waiting for ${what}. Writes that no flush has confirmed may be on no other member: start this one again if it has a tables file, or else repeat them`;
      waiter.reject(new TimeoutError('ERR_TIMEOUT', printable(text), { timeoutMs }));
    };
    checkLater();
    const waiter = waiters.create<undefined>(what, { signal: this.#signal }, () => {
      timer?.cancel();
      limit.transfer?.stop();
      onEnd?.();
    });
    return waiter;
  }

  #warnIfLong(what: string): void {
    const { clock, warn } = this.#state;
    if (this.#hasWarned || clock.now() - this.#calledAt < LONG_MS) return;
    this.#hasWarned = true;
    const text = `this member has waited ${LONG_MS / 1_000} s for ${what}, and goes on while entries are moving: if its process is killed meanwhile, the rest can be lost, so give it a longer grace period`;
    warn.featureLimit(printable(text), {});
  }

  #hasRecentProgress(): boolean {
    const [bytes, now] = [this.#links.acknowledgedBytes, this.#state.clock.now()];
    if (bytes - this.#progress.bytes >= PROGRESS_BYTES) this.#progress = { bytes, at: now };
    return now - this.#progress.at < STUCK_MS;
  }
}

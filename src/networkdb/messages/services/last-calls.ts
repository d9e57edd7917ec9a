import type { Timer, Waiter, WaitOptions } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { RunningCall } from './running-call.ts';

type Context = Uses<'clock' | 'life' | 'waiters'>;

/**
 * Makes a leaving node wait for the calls that its handlers are running. It waits for each call until the call ends,
 * the caller gives up, or the call's grace period is over.
 */
export class LastCalls {
  readonly #state: Context;
  readonly #calls: RunningCall[];
  readonly #startedAt: number;
  readonly #usualMs: number;
  readonly #waiter: Waiter<undefined>;
  #mostMs = Infinity;
  #timer: Timer | null = null;

  /** @param wait - its timeout is the default grace period, for calls whose handler was served without `graceMs` */
  constructor(
    state: Context,
    calls: RunningCall[],
    wait: WaitOptions & { readonly timeoutMs: number },
  ) {
    this.#state = state;
    this.#calls = calls;
    this.#startedAt = state.clock.now();
    this.#usualMs = wait.timeoutMs;
    this.#waiter = state.waiters.create('running calls', { signal: wait.signal });
    this.recheck();
  }

  /** Resolves when no call is left to wait for, or when the wait is aborted. Never rejects. */
  ended(): Promise<void> {
    return this.#waiter.promise.catch(() => undefined);
  }

  /** Shortens the wait: from now on, no call gets more than the default grace period. */
  hurry(): void {
    this.#mostMs = this.#usualMs;
    this.recheck();
  }

  /** Call this when a call has ended or been aborted. */
  recheck(): void {
    const { clock, life } = this.#state;
    this.#timer?.cancel();
    for (let call = this.#calls.at(-1); call !== undefined; call = this.#calls.at(-1)) {
      const graceMs = Math.min(RunningCall.graceOf(call) ?? this.#usualMs, this.#mostMs);
      const leftMs = Math.min(this.#startedAt + graceMs, call.abandonedAt) - clock.now();
      if (leftMs > 0 && !RunningCall.isFinished(call)) {
        this.#timer = life.after(Math.ceil(leftMs), () => this.recheck());
        return;
      }
      this.#calls.pop();
    }
    this.#waiter.resolve(undefined);
  }
}

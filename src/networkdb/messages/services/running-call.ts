import type { Timer } from '../../../runtime/index.ts';
import { inContext, readThrown, StateError, TimeoutError } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';

type Context = Uses<'clock' | 'life'>;

/** What a handler knows about a call besides the request. */
export interface CallContext {
  /** Name of the calling member. */
  readonly from: string;
  /**
   * Aborts when the caller cancelled, timed out, went or counts as failed, or this node closed. If the handler has
   * read it, what it returns or throws after that is discarded. The timeout counts from the request's arrival.
   */
  readonly signal: AbortSignal;
}

/**
 * A call whose handler is running, or that waits for a handler. Its signal and timer are created on demand, because
 * they cost more than the rest of the call.
 */
export class RunningCall implements CallContext {
  readonly from: string;
  readonly #state: Context;
  readonly #deadline: number;
  #controller: AbortController | null = null;
  /** Runs the signal's listeners in the handler's context. */
  #abortSignal: ((reason: Error) => void) | null = null;
  #timer: Timer | null = null;
  #reason: Error | null = null;
  #abortedAt = Infinity;
  #isFinished = false;
  #isCancelled = false;
  #graceMs: number | undefined;

  constructor(state: Context, from: string, timeoutMs: number) {
    this.from = from;
    this.#state = state;
    this.#deadline = state.clock.now() + timeoutMs;
  }

  get signal(): AbortSignal {
    if (this.#controller !== null) return this.#controller.signal;
    const { clock, life } = this.#state;
    const controller = new AbortController();
    this.#controller = controller;
    this.#abortSignal = inContext((reason: Error) => controller.abort(reason));
    if (this.#reason !== null) controller.abort(this.#reason);
    else if (!this.#isFinished) {
      const timedOut = (): void =>
        this.abort(new TimeoutError('ERR_TIMEOUT', 'the caller timed out'));
      this.#timer = life.after(this.#deadline - clock.now(), timedOut);
    }
    return this.#controller.signal;
  }

  get abandonedAt(): number {
    return Math.min(this.#deadline, this.#abortedAt);
  }

  /** Whether nobody waits for its reply any more. */
  static isAbandoned(call: RunningCall): boolean {
    return call.#reason !== null || call.#state.clock.now() > call.#deadline;
  }

  static isAborted(call: RunningCall): boolean {
    return call.#reason !== null;
  }

  /**
   * Whether the handler's result must be discarded: the caller has cancelled, or the handler has read the signal of an
   * aborted call, and so may have stopped half way.
   */
  static isOutcomeUseless(call: RunningCall): boolean {
    return call.#isCancelled || (call.#reason !== null && call.#controller !== null);
  }

  static isFinished(call: RunningCall): boolean {
    return call.#isFinished;
  }

  /** The option `graceMs` of the call's handler, which is how long a stopping node waits for the call. */
  static graceOf(call: RunningCall): number | undefined {
    return call.#graceMs;
  }

  static setGrace(call: RunningCall, graceMs: number | undefined): void {
    call.#graceMs = graceMs;
  }

  static cancel(call: RunningCall): void {
    call.#isCancelled = true;
    call.abort(abandoned('the caller cancelled the call'));
  }

  abort(reason: Error): void {
    this.#reason ??= reason;
    this.#timer?.cancel();
    this.#abortedAt = Math.min(this.#abortedAt, this.#state.clock.now());
    this.#abortSignal?.(this.#reason);
  }

  finish(): void {
    this.#isFinished = true;
    this.#timer?.cancel();
  }
}

/** Whether a handler threw only because its signal aborted. That does not count as a failure of the handler. */
export function isAbortOf(call: RunningCall, error: unknown): boolean {
  if (!RunningCall.isAbandoned(call)) return false;
  return error === call.signal.reason || readThrown(error).name === 'AbortError';
}

export function abandoned(text: string): StateError {
  return new StateError('ERR_CALL_LOST', text);
}

import type { Clock, Timer } from '../../runtime/index.ts';

/*
 * A timer alone cannot end a term in time. It does not fire while the application blocks the event loop, and it
 * does not count the time that a machine is suspended. So the signal also looks at the clocks whenever it is read.
 *
 * Only the date shows a suspension. A date that is set forward looks the same, and shortens the term too. That is
 * the safe mistake: the leader stops early, and stands again.
 */

/** The clocks that a term is measured with. */
export interface TermClocks {
  readonly clock: Clock;
  /** Milliseconds since 1970. */
  readonly today: () => number;
}

/** Owns the signal of one term. Create it before sending the request that may win the term. */
export class TermControl {
  readonly signal: AbortSignal;
  readonly #controller = new AbortController();
  readonly #clocks: TermClocks;
  #timer: Timer | null = null;
  /** On the monotonic clock. */
  #deadline = Infinity;
  /** The date minus the monotonic time, from before the request that gave the deadline was sent. */
  #originMs: number;
  /** The same, from before the next request is sent. */
  #nextOriginMs: number;

  constructor(clocks: TermClocks) {
    this.#clocks = clocks;
    this.#originMs = this.#nextOriginMs = this.#readOrigin();
    this.signal = checkedSignal(this.#controller, () => this.#endIfDue());
  }

  /** Moves the end of the term to a time on the monotonic clock. A term whose time has run out stays ended. */
  lastUntil(deadline: number): void {
    if (this.signal.aborted) return;
    const { clock } = this.#clocks;
    this.#deadline = deadline;
    this.#originMs = this.#nextOriginMs;
    this.#nextOriginMs = this.#readOrigin();
    this.#timer?.cancel();
    this.#timer = clock.schedule(this.#leftMs(), () => this.#runOut());
  }

  end(reason: unknown): void {
    this.#deadline = Infinity;
    this.#timer?.cancel();
    this.#controller.abort(reason);
  }

  #endIfDue(): void {
    if (this.#leftMs() <= 0) this.#runOut();
  }

  #runOut(): void {
    this.end(new Error('the lease could not be renewed in time'));
  }

  #leftMs(): number {
    const suspendedMs = Math.max(0, this.#readOrigin() - this.#originMs);
    return this.#deadline - this.#clocks.clock.now() - suspendedMs;
  }

  #readOrigin(): number {
    return this.#clocks.today() - this.#clocks.clock.now();
  }
}

/** Returns the controller's signal, which from now on calls `check` before it says whether it has aborted. */
export function checkedSignal({ signal }: AbortController, check: () => void): AbortSignal {
  const read = (name: 'aborted' | 'reason') => (): unknown => {
    check();
    return Reflect.get(AbortSignal.prototype, name, signal);
  };
  const throwIfAborted = (): void => {
    check();
    AbortSignal.prototype.throwIfAborted.call(signal);
  };
  return Object.defineProperties(signal, {
    aborted: { get: read('aborted'), configurable: true },
    reason: { get: read('reason'), configurable: true },
    throwIfAborted: { value: throwIfAborted, configurable: true, writable: true },
  });
}

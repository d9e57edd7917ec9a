import type { Clock, Timer } from '../../runtime/index.ts';
import { StateError, TimeoutError } from '../../runtime/index.ts';

/** The time that a try may take beyond `waitMs`, so that even a very short wait gets a free lock. */
const LAST_TRY_MS = 1_000;
/** The time for the one try of `waitMs: 0`, which may have to connect and log in first. */
const ONLY_TRY_MS = 5_000;
/** How often a call in line looks whether the try of the first call has ended. */
const LOOK_MS = 20;
const MAX_WAIT_MS = 30 * 86_400_000;

/** What a wait is for, and who hears how it goes. */
export interface LockWaitOptions {
  readonly name: string;
  readonly clock: Clock;
  /** Undefined for a wait without a limit. */
  readonly waitMs: number | undefined;
  /** Called each time the lock is found taken. */
  readonly onTaken: () => void;
  /** Called when the wait must end. */
  readonly onTimeout: (error: TimeoutError) => void;
}

/**
 * One call's wait for a lock. The campaign reports each try and each miss. The wait times out once `waitMs` have passed
 * and the latest try has missed, or soon after that if the store does not answer.
 */
export class LockWait {
  readonly #options: LockWaitOptions;
  readonly #deadline: number;
  #timer: Timer | null = null;
  #hasEnded = false;
  /** Why the call does not have the lock yet. */
  #obstacle: 'taken' | 'unanswered' | { readonly error: unknown } = 'unanswered';
  /** While the call stands in line: the wait of the call that asks the store. */
  #first: (() => LockWait | undefined) | null = null;

  /** @throws StateError with `ERR_ARGUMENT_INVALID` */
  constructor(options: LockWaitOptions) {
    const { clock, waitMs } = options;
    this.#options = options;
    const isLimited = waitMs !== undefined && waitMs !== Infinity;
    if (isLimited && !(typeof waitMs === 'number' && waitMs >= 0 && waitMs <= MAX_WAIT_MS)) {
      const text = 'withLock: waitMs must be a number of milliseconds from 0 to 30 days';
      throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'waitMs', value: waitMs });
    }
    this.#deadline = isLimited ? clock.now() + waitMs : Infinity;
  }

  get isLimited(): boolean {
    return this.#deadline !== Infinity;
  }

  /** An earlier call of the same store asks for the lock, and will get it first. */
  standBehind(first: () => LockWait | undefined): void {
    this.#first = first;
    this.taken();
    this.watch();
  }

  /** A try begins. */
  trying(): void {
    // The time that the call has spent in line beyond its deadline was that of a try too.
    const lateMs =
      this.#first === null ? 0 : Math.max(0, this.#options.clock.now() - this.#deadline);
    this.#first = null;
    this.#obstacle = 'unanswered';
    this.#endIn(this.#leftMs + Math.max(LOOK_MS, this.#tryMs - lateMs));
  }

  /** The lock is taken. */
  taken(): void {
    if (this.#hasEnded) return;
    this.#obstacle = 'taken';
    this.#options.onTaken();
  }

  /** A request has failed. */
  failed(error: unknown): void {
    this.#obstacle = { error };
  }

  /** After a miss: the campaign will try again as soon as it can succeed, so no last try is needed. */
  watch(): void {
    this.#endIn(this.#leftMs);
  }

  /** After a miss: the campaign wants to pause. @returns the pause, shortened so that a last try comes at the deadline */
  poll(pauseMs: number): number {
    const leftMs = this.#leftMs;
    if (leftMs === 0) this.#endIn(0);
    return Math.min(pauseMs, leftMs);
  }

  /** After a miss: keeps the wait from timing out until the next try. */
  suspend(): void {
    this.#timer?.cancel();
  }

  /** The work has begun, or the call has ended. */
  end(): void {
    this.#hasEnded = true;
    this.#timer?.cancel();
  }

  get #tryMs(): number {
    return this.#options.waitMs === 0 ? ONLY_TRY_MS : LAST_TRY_MS;
  }

  get #leftMs(): number {
    return this.isLimited ? Math.max(0, this.#deadline - this.#options.clock.now()) : Infinity;
  }

  #endIn(ms: number): void {
    if (this.#hasEnded || !this.isLimited) return;
    this.#timer?.cancel();
    if (ms === 0) this.#timeOut();
    else this.#timer = this.#options.clock.schedule(ms, () => this.#timeOut());
  }

  #timeOut(): void {
    const { clock, name, waitMs, onTimeout } = this.#options;
    const first = this.#first?.() ?? this;
    const obstacle = first.#obstacle;
    // Only the answer to the first call's try tells a taken lock from a store that is down.
    if (first !== this && obstacle === 'unanswered' && clock.now() < this.#deadline + this.#tryMs)
      return this.#endIn(LOOK_MS);
    const isTaken = obstacle === 'taken';
    const why = isTaken ? 'it is taken' : 'the store has not answered';
    const text = `withLock() did not get the lock ${name} within ${waitMs} ms: ${why}`;
    const cause = typeof obstacle === 'object' ? { cause: obstacle.error } : {};
    this.end();
    onTimeout(new TimeoutError('ERR_TIMEOUT', text, { name, waitMs, isTaken, ...cause }));
  }
}

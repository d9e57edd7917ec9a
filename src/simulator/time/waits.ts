import type { Clock, Timer } from '../../runtime/index.ts';
import { TimeoutError } from '../../runtime/index.ts';
import { checkAnswer } from '../arguments.ts';
import { failedAt } from '../failure.ts';

/*
 * Pending waits for conditions. A condition is evaluated at the start and whenever time is about to
 * advance, so its waiter resumes in the instant it becomes true.
 */

interface Waiting {
  readonly condition: () => boolean;
  readonly until: number;
  readonly what: string;
  readonly withinMs: number;
  readonly site: () => string;
  readonly mayOutlast: boolean;
  readonly alarm: Timer;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** Options of a wait. */
export interface WaitParts {
  readonly withinMs: number;
  /** Describes the condition in error messages. */
  readonly what: string;
  /** Frames of the call. */
  readonly site: () => string;
  /** Whether the scenario may end before it. */
  readonly mayOutlast: boolean;
}

/** All waits of a world. */
export class Waits {
  readonly #clock: Clock;
  readonly #waiting = new Set<Waiting>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Waits until the condition holds.
   *
   * @throws TimeoutError with `ERR_TIMEOUT`; StateError with `ERR_ARGUMENT_INVALID` for a non-boolean
   * result; any error from the condition
   */
  async until(condition: () => boolean, parts: WaitParts): Promise<void> {
    const { withinMs } = parts;
    return new Promise((resolve, reject) => {
      const until = this.#clock.now() + withinMs;
      // Keep time from jumping past the deadline.
      const alarm = this.#clock.schedule(withinMs, () => undefined);
      const waiting = { ...parts, condition, until, alarm, resolve, reject };
      this.#waiting.add(waiting);
      this.#poll(waiting);
    });
  }

  /** Describes the waits that must finish before the scenario ends. */
  get pending(): readonly string[] {
    return [...this.#waiting].filter((each) => !each.mayOutlast).map(({ what }) => what);
  }

  /** Evaluates all conditions. @returns whether a wait has ended */
  poll(): boolean {
    const before = this.#waiting.size;
    for (const waiting of this.#waiting) this.#poll(waiting);
    return this.#waiting.size < before;
  }

  #poll(waiting: Waiting): void {
    try {
      const holds = waiting.condition();
      checkAnswer(holds);
      if (holds) this.#end(waiting, waiting.resolve);
      else if (this.#clock.now() >= waiting.until) {
        const text = `${waiting.what} did not hold within ${waiting.withinMs} ms`;
        const error = new TimeoutError('ERR_TIMEOUT', text, { timeoutMs: waiting.withinMs });
        this.#end(waiting, () => {
          waiting.reject(failedAt(error, waiting.site));
        });
      }
    } catch (error) {
      this.#end(waiting, () => {
        waiting.reject(error);
      });
    }
  }

  #end(waiting: Waiting, end: () => void): void {
    waiting.alarm.cancel();
    if (this.#waiting.delete(waiting)) end();
  }
}

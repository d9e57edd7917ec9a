/*
 * A server that fails at once, or whose calls have timed out, owes no answers and would look idle. So a failed call
 * goes on counting as unanswered, until a call that began after the failure has succeeded.
 *
 * That adds to a server's load, and excludes nobody. So calls still spread when all servers fail, and a handler that
 * throws on purpose does not drive them to a server that hangs.
 *
 * A server needs a call to succeed again, so its failures are overlooked for one call after a pause. Pauses are counted
 * in calls, so that a broken server costs the same small share at any rate. A pause begins anew with each failure, or it
 * would pass while a call hangs, and the repeat of that call would be the trial.
 */

/** How the calls of one service to one server have ended. */
export class CircuitBreaker {
  readonly #callCount: () => number;
  #failedCount = 0;
  #forgivenCount = 0;
  /** In a round, each server gets one call. 0 after a success. */
  #pauseRounds = 0;
  /** The count of calls when the server last got one, or failed one. */
  #pausedAt = 0;

  /** @param callCount - returns how many calls of the service have begun */
  constructor(callCount: () => number) {
    this.#callCount = callCount;
  }

  /** The failures that still count. */
  get failures(): number {
    return this.#failedCount - this.#forgivenCount;
  }

  /** Whether the server has paused for long enough. */
  deservesTrial(serverCount: number): boolean {
    return this.#callCount() - this.#pausedAt >= Math.max(1, this.#pauseRounds) * serverCount;
  }

  /** Notes that the server gets a call. @returns the function that notes how it has ended */
  begin(): (hasSucceeded: boolean) => void {
    const failedBefore = this.#failedCount;
    // Fixed now, so that calls which fail together double the pause only once.
    const longerRounds = Math.min(Math.max(1, 2 * this.#pauseRounds), MAX_PAUSE_ROUNDS);
    this.#pausedAt = this.#callCount();
    return (hasSucceeded) => {
      this.#pauseRounds = hasSucceeded ? 0 : Math.max(this.#pauseRounds, longerRounds);
      if (hasSucceeded) this.#forgivenCount = Math.max(this.#forgivenCount, failedBefore);
      else {
        this.#failedCount += 1;
        this.#pausedAt = this.#callCount();
      }
    };
  }
}

const MAX_PAUSE_ROUNDS = 16;

/*
 * `callAny()` prefers the server with the fewest unanswered calls. A server that fails at once, or whose calls have
 * timed out, has none and would look idle. So a failed call goes on counting as unanswered, until a call that began
 * after the failure has succeeded.
 *
 * Unlike a classic circuit breaker, this only raises a server's apparent load, and excludes nobody. So calls still
 * spread when all servers fail, and a handler that throws on purpose does not drive them to a server that hangs.
 *
 * A server can recover only by getting a call. So after a pause its failures are ignored for one trial call (the
 * half-open state). A pause is measured in calls of the service and not in time, so that a broken server gets the same
 * small share of the calls however frequent they are. Each failure restarts the pause. Otherwise the pause could run
 * out while a call hangs, and that call's retry would go to the same server as the trial.
 */

/** How the calls of one service to one server have ended. The registry has its own, in `add-ons/registry/calls/breakers/`. */
export class CircuitBreaker {
  readonly #callCount: () => number;
  #failedCount = 0;
  #forgivenCount = 0;
  /**
   * The length of the pause before the next trial call, in rounds. A round is as many calls as there are servers. A
   * success resets it to 0.
   */
  #pauseRounds = 0;
  /** The service's count of calls when this server last got a call or failed one. The pause runs from there. */
  #pausedAt = 0;

  /** @param callCount - returns how many calls of the service have begun */
  constructor(callCount: () => number) {
    this.#callCount = callCount;
  }

  /** The failures that still count. */
  get failures(): number {
    return this.#failedCount - this.#forgivenCount;
  }

  /** Whether the pause is over, so that the server's failures are ignored for one trial call. */
  deservesTrial(serverCount: number): boolean {
    return this.#callCount() - this.#pausedAt >= Math.max(1, this.#pauseRounds) * serverCount;
  }

  /** Notes that the server gets a call. @returns the function that notes how it has ended */
  begin(): (hasSucceeded: boolean) => void {
    const failedBefore = this.#failedCount;
    // Compute the next pause now, so that calls which fail together double it only once.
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

/*
 * A server that fails at once, or whose calls have timed out, owes no answers and would look idle. So a failed call
 * goes on counting as unanswered, until a call that began after the failure has succeeded.
 *
 * That adds to a server's load, and excludes nobody. So calls still spread when all servers fail, and a handler that
 * throws on purpose does not drive them to a server that hangs.
 *
 * A server needs a call to succeed again, so its failures are overlooked for one call after a pause. Pauses are counted
 * in calls, so that a broken server costs the same small share at any rate.
 */

/** How the calls of one service to one server have ended. */
export class TrackRecord {
  #failedCount = 0;
  #forgivenCount = 0;
  /** In a round, each server gets one call. 0 after a success. */
  #pauseRounds = 0;
  #latestCall = 0;

  /** The failures that still count. */
  get failures(): number {
    return this.#failedCount - this.#forgivenCount;
  }

  /** Whether the server has paused for long enough. @param call - the number of a call among all of the service */
  deservesTrial(call: number, serverCount: number): boolean {
    return call - this.#latestCall >= Math.max(1, this.#pauseRounds) * serverCount;
  }

  /** Notes that the server gets a call. @returns the function that notes how it has ended */
  begin(call: number): (hasSucceeded: boolean) => void {
    const failedBefore = this.#failedCount;
    // Fixed now, so that calls which fail together double the pause only once.
    const longerRounds = Math.min(Math.max(1, 2 * this.#pauseRounds), MAX_PAUSE_ROUNDS);
    this.#latestCall = call;
    return (hasSucceeded) => {
      this.#pauseRounds = hasSucceeded ? 0 : Math.max(this.#pauseRounds, longerRounds);
      if (hasSucceeded) this.#forgivenCount = Math.max(this.#forgivenCount, failedBefore);
      else this.#failedCount += 1;
    };
  }
}

const MAX_PAUSE_ROUNDS = 16;

/** A period during which this process is the leader. */
export interface Term {
  /**
   * The fencing token, which increases with each term. Send it with every write and have the receiver
   * reject older tokens, because a paused process may not know yet that it has lost leadership.
   */
  readonly revision: bigint;
  /**
   * Aborts when the term ends, before another candidate can be elected. If an operator removes the leader's
   * record, it aborts as soon as the store reports that, so the next term may already have begun.
   *
   * `aborted`, `reason` and `throwIfAborted()` look at the clock, so they are right even after the event loop was
   * blocked. A signal made from this one by `AbortSignal.any()` follows only once a timer has run.
   */
  readonly signal: AbortSignal;
}

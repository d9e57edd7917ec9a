import type { StateError } from '../errors.ts';

/** A callback scheduled on a {@link Clock}. */
export interface Timer {
  /** Cancels the callback. Does nothing if it has already run. */
  cancel(): void;
}

/**
 * Time as the protocol layers see it.
 *
 * Durations are measured with `now`, whose origin is arbitrary, so that jumps of the wall clock do not matter. The
 * simulator replaces it with virtual time.
 */
export interface Clock {
  /** Monotonic milliseconds since an arbitrary origin. May be fractional. */
  now(): number;

  /**
   * Wall-clock milliseconds since 1970 (UTC). It may be wrong or jump, so never measure durations with it.
   * It lets a restarted cluster recognise traffic recorded earlier. Clocks without a date omit it.
   */
  wallTime?(): number;

  /**
   * Runs `run` once, after at least `delayMs`, and never synchronously.
   *
   * @param delayMs - milliseconds; below 0 counts as 0
   * @throws GossipError with `ERR_ARGUMENT_INVALID` when the delay is not finite
   */
  schedule(delayMs: number, run: () => void): Timer;

  /**
   * Runs `run` once, after the input that is already waiting at the transport has been delivered.
   *
   * It has two uses. A timer uses it to recheck before blaming a peer, because after a stall Node runs due
   * timers before delivering datagrams that arrived in time. Long tasks use it to yield between slices,
   * so that probes are still answered.
   */
  afterPendingInput(run: () => void): Timer;

  /**
   * Runs `run` once, at the end of this turn of the event loop. It is for work that need not wait for input, and saves
   * the further turn that `afterPendingInput` takes. Call it through `atEndOfTurn`, which works with every clock.
   *
   * @internal
   */
  afterTurn?(run: () => void): Timer;

  /**
   * Whether long work that has finished a step may take another, instead of yielding with `afterPendingInput`. On a
   * busy event loop, this gives such work a share of the time. A clock without it allows one step per turn, which
   * keeps a simulation independent of the machine's speed.
   */
  hasSpareTime?(): boolean;

  /**
   * Only for clocks that know when the process stalled, as Node's and the simulator's do. The upper layers
   * then need no timer to detect stalls, and can sleep while idle.
   *
   * @param listener - called with the start and end of each stall, before any callbacks that are due
   */
  onStall?(listener: (beganAt: number, endedAt: number) => void): void;

  /**
   * Only for a simulated process: calls the listener when it crashes, or at once if it has.
   *
   * @param listener - gets the function that creates the error for all pending and later calls
   * @internal
   */
  onCrash?(listener: (death: () => StateError) => void): void;
}

/** Runs `run` once, at the end of this turn of the event loop. In virtual time, a turn is all that happens in one instant. */
export function atEndOfTurn(clock: Clock, run: () => void): Timer {
  return clock.afterTurn?.(run) ?? clock.afterPendingInput(run);
}

import type { Clock, Timer } from '../../runtime/index.ts';

/**
 * Counts listening time: the time in which this node could hear its peers. Every wait that ends by blaming a peer runs
 * on this clock.
 *
 * A blocked event loop looks like a silent network, so the clock stands still during a stall. But the loop reads its
 * input after each stall, so each stall still counts as listening time, for up to a tenth of a probe interval. Stalls
 * therefore lengthen a wait, and never make it endless: if every turn of the loop is a long stall, a probe interval
 * lasts ten turns.
 */
export class ListeningClock implements Clock {
  readonly #clock: Clock;
  readonly #countedMs: number;
  /** How far this clock is behind the real one. */
  #behindMs = 0;

  constructor(clock: Clock, probeIntervalMs: number) {
    this.#clock = clock;
    this.#countedMs = Math.min(probeIntervalMs / TURNS_PER_INTERVAL, MAX_COUNTED_MS);
  }

  /** Subtracts a stall that has just ended from the time that this clock shows. */
  stalled(stallMs: number): void {
    this.#behindMs += Math.max(0, stallMs - this.#countedMs);
  }

  now(): number {
    return this.#clock.now() - this.#behindMs;
  }

  schedule(delayMs: number, run: () => void): Timer {
    const dueAt = this.now() + delayMs;
    const fire = (): void => {
      const leftMs = dueAt - this.now();
      if (leftMs < ROUNDING_MS) run();
      else timer = this.#clock.schedule(leftMs, fire);
    };
    let timer = this.#clock.schedule(delayMs, fire);
    return { cancel: () => timer.cancel() };
  }

  afterPendingInput(run: () => void): Timer {
    return this.#clock.afterPendingInput(run);
  }
}

const TURNS_PER_INTERVAL = 10;
/**
 * The most that one stall counts for. It is fixed, because streams time out on this clock too, and their timeouts do
 * not grow with the probe interval.
 */
const MAX_COUNTED_MS = 500;
const ROUNDING_MS = 0.001;

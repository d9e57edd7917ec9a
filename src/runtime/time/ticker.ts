import type { Clock, Timer } from './clock.ts';
import type { Random } from '../random.ts';
import { randomFraction } from '../random.ts';

/** A {@link Ticker}'s task and interval. */
export interface TickerOptions {
  /** Milliseconds between ticks. Called before each tick, so it can scale with the cluster. */
  readonly intervalMs: () => number;
  /** Runs one tick. Ticks never overlap. */
  readonly onTick: () => void;
  /**
   * Called before each tick. If it returns true, the ticker sleeps at no cost until {@link Ticker.wake}.
   * If omitted, the ticker never sleeps.
   */
  readonly isIdle?: () => boolean;
}

/**
 * A periodic task with a random phase.
 *
 * The first tick comes after a uniform random part of the interval, so that nodes started together
 * do not act together. After a stall the missed ticks collapse into one.
 *
 * A sleeping ticker keeps its phase and resumes at the tick that would have come next. So sleeping only
 * saves CPU time, which matters when a thousand members run in one process.
 */
export class Ticker {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #options: TickerOptions;
  #timer: Timer | null = null;
  #isSleeping = false;
  #dueAt = 0;

  constructor(ports: { readonly clock: Clock; readonly random: Random }, options: TickerOptions) {
    this.#clock = ports.clock;
    this.#random = ports.random;
    this.#options = options;
  }

  /** Starts ticking. Does nothing if already started. */
  start(): void {
    if (this.#timer !== null || this.#isSleeping) return;
    this.#dueAt = this.#clock.now() + randomFraction(this.#random) * this.#options.intervalMs();
    this.#arm();
  }

  /** Stops ticking. Restarting picks a new phase. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#isSleeping = false;
  }

  /** Leaves out the ticks until {@link wake}. Does nothing if it is not running. */
  sleep(): void {
    if (this.#timer === null) return;
    this.stop();
    this.#isSleeping = true;
  }

  /** Resumes a sleeping ticker. Does nothing if it is running or stopped. */
  wake(): void {
    if (!this.#isSleeping) return;
    this.#isSleeping = false;
    const intervalMs = this.#options.intervalMs();
    const missedCount = Math.floor((this.#clock.now() - this.#dueAt) / intervalMs) + 1;
    this.#dueAt += Math.max(0, missedCount) * intervalMs;
    this.#arm();
  }

  #arm(): void {
    const delayMs = Math.max(0, this.#dueAt - this.#clock.now());
    this.#timer = this.#clock.schedule(delayMs, this.#tick);
  }

  readonly #tick = (): void => {
    const intervalMs = this.#options.intervalMs();
    const now = this.#clock.now();
    this.#dueAt += intervalMs;
    if (this.#dueAt <= now) this.#dueAt = now + intervalMs;
    if (this.#options.isIdle?.() === true) {
      this.#timer = null;
      this.#isSleeping = true;
      return;
    }
    this.#arm();
    this.#options.onTick();
  };
}

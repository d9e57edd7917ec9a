import type { Clock } from './clock.ts';

/*
 * Watches and subscriptions (readers) consume a bounded number of items, called a step, and then yield to the event
 * loop. With one step per turn, readers on a busy host would fall ever further behind a steady source. So their number
 * of steps doubles in each turn in which their backlog has grown. A single burst earns no extra steps, because its
 * backlog only shrinks.
 *
 * Extra steps stop once the readers have run for twice as long as they had waited. So turns stay short on a host that
 * has nothing else to do, and the number falls back to one when the readers have caught up.
 */

const RUN_PER_WAIT = 2;

/** Grants further steps to readers that fall behind. */
export class ExtraSteps {
  readonly #clock: Clock;
  /** The most unread items of one reader, in this turn and in the one before. */
  #backlog = 0;
  #lastBacklog = Infinity;
  #allowedSteps = 1;
  #takenSteps = 1;
  #endsAt = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  noteBacklog(count: number): void {
    if (count > this.#backlog) this.#backlog = count;
  }

  /** Begins a turn, for which the readers have waited since `yieldedAt`. */
  resumed(yieldedAt: number): void {
    const now = this.#clock.now();
    this.#endsAt = Math.max(this.#endsAt, now + RUN_PER_WAIT * (now - yieldedAt));
    this.#allowedSteps = this.#takenSteps * (this.#backlog > this.#lastBacklog ? 2 : 1);
    this.#takenSteps = 1;
    this.#lastBacklog = this.#backlog;
    this.#backlog = 0;
  }

  /** @returns whether the readers get another step in this turn */
  takeStep(): boolean {
    if (this.#takenSteps >= this.#allowedSteps || this.#clock.now() >= this.#endsAt) return false;
    this.#takenSteps += 1;
    return true;
  }
}

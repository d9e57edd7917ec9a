import type { Clock, GossipError, Timer } from '../../runtime/index.ts';

/**
 * A generator that yields what it waits for. `nextTurn` waits for the next turn of the event loop, unless the present
 * turn has spare time. `resume` waits for a call of `Task.resume()`.
 */
export type Steps = Generator<'nextTurn' | 'resume', void>;

/** Runs steps without promises, so that the clock alone decides their order. */
export class Task {
  readonly #clock: Clock;
  readonly #done: (error: GossipError | null) => void;
  #steps: Steps | null;
  #turn: Timer | null = null;
  #isWaiting = true;

  /**
   * The task starts at the first call of `resume`.
   *
   * @param done - called when the steps end or throw, but not after `stop`
   */
  constructor(clock: Clock, steps: Steps, done: (error: GossipError | null) => void) {
    this.#clock = clock;
    this.#steps = steps;
    this.#done = done;
  }

  get isOver(): boolean {
    return this.#steps === null;
  }

  resume(): void {
    if (this.#isWaiting) this.#step();
  }

  stop(): void {
    this.#steps = null;
    this.#turn?.cancel();
  }

  #step(): void {
    this.#isWaiting = false;
    let awaited;
    let failure: GossipError | null = null;
    try {
      do awaited = this.#steps?.next().value;
      while (awaited === 'nextTurn' && this.#clock.hasSpareTime?.() === true);
    } catch (error) {
      failure = error as GossipError;
    }
    if (this.isOver) return;
    if (awaited === 'resume') this.#isWaiting = true;
    else if (awaited === 'nextTurn') this.#turn = this.#clock.afterPendingInput(() => this.#step());
    else {
      this.stop();
      this.#done(failure);
    }
  }
}

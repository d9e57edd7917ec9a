import type { Clock, Timer } from '../../runtime/index.ts';

/** A task that calls `ended` exactly once, synchronously or later. */
export type Task = (ended: () => void) => void;

/**
 * Runs tasks concurrently, so that a hung task does not block the rest.
 *
 * There are {@link ABREAST} slots. A task frees its slot when it ends or after {@link PATIENCE_MS},
 * so a dead address holds a slot for one second rather than the whole ten-second dial timeout.
 */
export class SideBySide {
  readonly #clock: Clock;
  readonly #onIdle: () => void;
  #waiting: Task[] = [];
  /** One timer per occupied slot. It frees the slot if the task takes too long. */
  readonly #places = new Set<Timer>();
  #running = 0;
  #isStarting = false;

  /** @param onIdle - called when a task has ended and none is left */
  constructor(clock: Clock, onIdle: () => void) {
    this.#clock = clock;
    this.#onIdle = onIdle;
  }

  add(tasks: readonly Task[]): void {
    for (const task of tasks) this.#waiting.push(task);
    this.#start();
  }

  /** Discards queued tasks. The caller must cancel the running ones. */
  stop(): void {
    this.#waiting = [];
    for (const place of this.#places) place.cancel();
    this.#places.clear();
  }

  #start(): void {
    // A task may end, or add others, before it returns.
    if (this.#isStarting) return;
    this.#isStarting = true;
    while (this.#places.size < ABREAST) {
      const task = this.#waiting.shift();
      if (task === undefined) break;
      this.#run(task);
    }
    this.#isStarting = false;
  }

  #run(task: Task): void {
    this.#running += 1;
    const place = this.#clock.schedule(PATIENCE_MS, () => {
      this.#places.delete(place);
      this.#start();
    });
    this.#places.add(place);
    task(() => {
      this.#running -= 1;
      place.cancel();
      this.#places.delete(place);
      this.#start();
      if (this.#running === 0 && this.#waiting.length === 0) this.#onIdle();
    });
  }
}

/** The number of slots. */
const ABREAST = 8;
const PATIENCE_MS = 1_000;

import type { Clock, Timer } from '../../runtime/index.ts';

/** A task that calls `ended` exactly once, synchronously or later. */
export type Task = (ended: () => void) => void;

/**
 * Runs tasks concurrently, so that a hung task does not block the rest.
 *
 * There are {@link SLOT_COUNT} slots. A task frees its slot when it ends or after {@link SLOT_TIMEOUT_MS},
 * so a dead address holds a slot for one second rather than the whole ten-second dial timeout.
 */
export class TaskPool {
  readonly #clock: Clock;
  readonly #onIdle: () => void;
  #waiting: Task[] = [];
  /** One timer per occupied slot. It frees the slot if the task takes too long. */
  readonly #slots = new Set<Timer>();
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
    for (const slot of this.#slots) slot.cancel();
    this.#slots.clear();
  }

  #start(): void {
    // A task may end, or add others, before it returns.
    if (this.#isStarting) return;
    this.#isStarting = true;
    while (this.#slots.size < SLOT_COUNT) {
      const task = this.#waiting.shift();
      if (task === undefined) break;
      this.#run(task);
    }
    this.#isStarting = false;
  }

  #run(task: Task): void {
    this.#running += 1;
    const slot = this.#clock.schedule(SLOT_TIMEOUT_MS, () => {
      this.#slots.delete(slot);
      this.#start();
    });
    this.#slots.add(slot);
    task(() => {
      this.#running -= 1;
      slot.cancel();
      this.#slots.delete(slot);
      this.#start();
      if (this.#running === 0 && this.#waiting.length === 0) this.#onIdle();
    });
  }
}

/** The number of slots. */
const SLOT_COUNT = 8;
const SLOT_TIMEOUT_MS = 1_000;

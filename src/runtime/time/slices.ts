import type { Clock, Timer } from './clock.ts';

/*
 * Splits long work into slices. Probes are answered only between event loop turns, so a node that builds
 * or applies a large sync in one go looks dead. All of a node's jobs share one round-robin queue. A turn runs
 * one slice of 128 items or 64 KiB, and further ones while the clock has spare time (`turn-share.ts`).
 */

/** Maximum number of items per slice. */
export const SLICE_ITEMS = 128;

/** Bytes after which a slice ends. */
export const SLICE_BYTES = 65_536;

/** Work counters for tests and statistics. */
export interface SliceCounts {
  readonly slices: number;
  readonly items: number;
  readonly largestItems: number;
  readonly largestBytes: number;
}

interface Job {
  readonly steps: Iterator<number, void>;
  readonly done: (() => void) | undefined;
  readonly series: string | undefined;
}

/** Runs jobs in slices. */
export class SliceScheduler {
  readonly #clock: Clock;
  #jobs: Job[] = [];
  #timer: Timer | null = null;
  #brakeCount = 0;
  readonly #counts = { slices: 0, items: 0, largestItems: 0, largestBytes: 0 };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Number of unfinished jobs. */
  get length(): number {
    return this.#jobs.length;
  }

  counts(): SliceCounts {
    return { ...this.#counts };
  }

  /**
   * Queues a job to start in a later event loop turn.
   *
   * @param steps - each `next` handles one item and yields its size in bytes
   * @param done - runs after the last step, within the last slice
   * @param series - jobs with the same one run one after the other, instead of taking turns
   */
  run(steps: Iterator<number, void>, done?: () => void, series?: string): void {
    this.#jobs.push({ steps, done, series });
    this.#arm();
  }

  /**
   * Runs the first slice of a job immediately and the rest in later event loop turns.
   *
   * @param done - runs after the last step, at once or within the last slice
   */
  start(steps: Iterator<number, void>, done?: () => void): void {
    if (advance(steps, { items: 0, bytes: 0 })) done?.();
    else this.run(steps, done);
  }

  /**
   * Keeps to one slice per turn, which leaves the spare time to a reader that the jobs would otherwise outrun.
   *
   * @returns the function that ends this; call it once
   */
  brake(): () => void {
    this.#brakeCount += 1;
    return () => void (this.#brakeCount -= 1);
  }

  /** Drops all jobs; their `done` never runs. */
  stop(): void {
    this.#jobs.length = 0;
    this.#timer?.cancel();
    this.#timer = null;
  }

  #arm(): void {
    if (this.#timer !== null || this.#jobs.length === 0) return;
    this.#timer = this.#clock.afterPendingInput(() => {
      this.#timer = null;
      do this.#slice();
      while (this.#mayGoOn());
      this.#arm();
    });
  }

  #mayGoOn(): boolean {
    return this.#jobs.length > 0 && this.#brakeCount === 0 && this.#clock.hasSpareTime?.() === true;
  }

  /** Moves an unfinished job to the end of the queue, and the rest of its series behind it. */
  #requeue(job: Job): void {
    if (job.series === undefined) return void this.#jobs.push(job);
    const later = this.#jobs.filter(({ series }) => series === job.series);
    this.#jobs = this.#jobs.filter(({ series }) => series !== job.series).concat(job, later);
  }

  #slice(): void {
    const finished: Job[] = [];
    const used = { items: 0, bytes: 0 };
    let job = this.#jobs.shift();
    while (job !== undefined && advance(job.steps, used)) {
      finished.push(job);
      job = this.#jobs.shift();
    }
    if (job !== undefined) this.#requeue(job);
    const counts = this.#counts;
    counts.slices += 1;
    counts.items += used.items;
    counts.largestItems = Math.max(counts.largestItems, used.items);
    counts.largestBytes = Math.max(counts.largestBytes, used.bytes);
    for (const { done } of finished) done?.();
  }
}

/** Runs steps until the slice is used up. @returns whether the job has finished */
function advance(steps: Job['steps'], used: { items: number; bytes: number }): boolean {
  while (used.items < SLICE_ITEMS && used.bytes < SLICE_BYTES) {
    const step = steps.next();
    if (step.done === true) return true;
    used.items += 1;
    used.bytes += step.value;
  }
  return false;
}

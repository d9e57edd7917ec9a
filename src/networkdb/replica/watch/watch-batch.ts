import type { Clock, Timer } from '../../../runtime/index.ts';
import { Feed, SKIPPED } from '../../../runtime/index.ts';
import type { BatchOptions } from './watch-options.ts';

type TimedFeed<T> = Feed<T> & { readonly readableSince: number };

/**
 * Collects the items of another feed (a reader's queue) into batches. A batch is never empty. It is delivered when it
 * is full, when its delay has passed, or when the feed ends.
 */
export class BatchFeed<T> extends Feed<readonly T[]> {
  readonly #items: TimedFeed<T>;
  readonly #clock: Clock;
  readonly #max: number;
  readonly #delayMs: number;
  #batch: T[] = [];
  #dueAt = 0;
  #timer: Timer | null = null;

  constructor(items: TimedFeed<T>, clock: Clock, { max = 100, ms = 100 }: BatchOptions) {
    super();
    this.runsHostCode = items.runsHostCode;
    this.#items = items;
    this.#clock = clock;
    this.#max = max;
    this.#delayMs = ms;
    items.onReadable = () => (items.isEnded ? this.end() : this.onReadable());
    items.onFailure = (reason) => this.onFailure(reason);
    items.isHeldBack = () => this.isHeldBack();
    this.onEnd = () => items.end();
  }

  get bufferedCount(): number {
    return this.#items.bufferedCount;
  }

  override isFarBehind(): boolean {
    return this.#items.isFarBehind();
  }

  take(): readonly T[] | typeof SKIPPED | null {
    if (this.#batch.length === 0) this.#dueAt = this.#items.readableSince + this.#delayMs;
    const item = this.#items.take();
    if (this.#batch.length === 0) this.isInitial = this.#items.isInitial;
    if (item === SKIPPED) return SKIPPED;
    if (item !== null) return this.#batch.push(item) < this.#max ? SKIPPED : this.#takeBatch();
    if (this.#batch.length === 0) return null;
    const leftMs = this.#dueAt - this.#clock.now();
    if (leftMs <= 0 || this.isEnded) return this.#takeBatch();
    this.#timer ??= this.#clock.schedule(leftMs, () => {
      this.#timer = null;
      this.onReadable();
    });
    return null;
  }

  clear(): void {
    this.#takeBatch();
    this.#items.clear();
  }

  #takeBatch(): readonly T[] {
    const batch = Object.freeze(this.#batch);
    this.#batch = [];
    this.#timer?.cancel();
    this.#timer = null;
    return batch;
  }
}

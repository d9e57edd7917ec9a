/** Shows progress: on one updating line in a terminal, or periodically in a log. */
export class Progress {
  readonly #out: Pick<NodeJS.WriteStream, 'isTTY' | 'write'>;
  readonly #total: number;
  readonly #startedAt: number;
  readonly #now: () => number;
  /** Work completed so far in each unfinished part. */
  readonly #partly = new Map<unknown, number>();
  #shownAt = -Infinity;
  #done = 0;

  /**
   * @param total - total work, in any unit roughly proportional to time
   * @param now - real milliseconds
   */
  constructor(
    out: Pick<NodeJS.WriteStream, 'isTTY' | 'write'>,
    total: number,
    now: () => number = () => performance.now(),
  ) {
    this.#out = out;
    this.#total = total;
    this.#now = now;
    this.#startedAt = now();
  }

  /** Shows the overall progress immediately. */
  tell(share: number, what: string): void {
    this.#show(share, what);
  }

  /** Sets the work completed in an unfinished part. */
  reach(part: unknown, work: number, what: string): void {
    this.#partly.set(part, work);
    this.#mayShow(what);
  }

  /** Adds completed work, and marks `part` as finished if given. */
  add(work: number, what: string, part: unknown = null): void {
    this.#partly.delete(part);
    this.#done += work;
    this.#mayShow(what);
  }

  /** Clears the progress line. */
  clear(): void {
    if (this.#out.isTTY) this.#out.write('\r\x1b[K');
  }

  #mayShow(what: string): void {
    if (this.#now() - this.#shownAt < (this.#out.isTTY ? 200 : 10_000)) return;
    const done = [...this.#partly.values()].reduce((sum, work) => sum + work, this.#done);
    this.#show(this.#total > 0 ? Math.min(1, done / this.#total) : 1, what);
  }

  #show(share: number, what: string): void {
    this.#shownAt = this.#now();
    const passedMs = this.#shownAt - this.#startedAt;
    // Early progress is too noisy for an estimate.
    const isSayable = share >= LEAST_SHARE && passedMs >= LEAST_MS && share < 1;
    const left = isSayable ? `, ${duration((passedMs * (1 - share)) / share)} left` : '';
    const text = `${Math.floor(share * 100)
      .toString()
      .padStart(3)} %${left}  ${what}`;
    this.#out.write(this.#out.isTTY ? `\r\x1b[K${text.slice(0, 100)}` : `${text}\n`);
  }
}

/** Formats a duration in seconds, minutes or hours. */
export function duration(ms: number): string {
  const seconds = Math.round(ms / 1000);
  if (seconds < 90) return `${seconds} s`;
  const minutes = Math.round(seconds / 60);
  return minutes < 90 ? `${minutes} min` : `${(minutes / 60).toFixed(1)} h`;
}

/** Minimum progress and time before the remaining time is shown. */
const LEAST_SHARE = 0.02;
const LEAST_MS = 3_000;

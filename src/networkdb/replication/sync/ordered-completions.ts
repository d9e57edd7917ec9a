/**
 * Runs the completion callbacks of each key's jobs in start order. Bulk sync chunks are applied
 * concurrently, and a short last chunk must not end the sync before the others are applied.
 */
export class OrderedCompletions {
  /** The jobs of each key, in start order. A job's `follow` is set to its completion callback when the job ends. */
  readonly #running = new Map<string, Set<{ follow?: () => void }>>();

  /** Whether a job of this key is running. */
  has(key: string): boolean {
    return this.#running.has(key);
  }

  /**
   * Registers a job.
   *
   * @returns a function to call once when the job ends, with its completion callback
   */
  begin(key: string): (follow: () => void) => void {
    const jobs = this.#running.getOrInsertComputed(key, () => new Set());
    const job: { follow?: () => void } = {};
    jobs.add(job);
    return (follow) => {
      job.follow = follow;
      for (const first of jobs) {
        if (first.follow === undefined) return;
        jobs.delete(first);
        if (jobs.size === 0) this.#running.delete(key);
        first.follow();
      }
    };
  }
}

import type { Timer } from '../../runtime/index.ts';

interface Life {
  readonly isClosed: boolean;
  after(delayMs: number, run: () => void): Timer;
}

/** The work of add-ons for which `stop()` waits. */
export class RunningJobs {
  readonly #life: Life;
  readonly #running = new Set<object>();
  #endWait: (() => void) | null = null;

  constructor(life: Life) {
    this.#life = life;
  }

  /** @returns the function that ends the job; it may be called twice */
  begin(): () => void {
    const job = {};
    this.#running.add(job);
    return () => {
      this.#running.delete(job);
      if (this.#running.size === 0) this.giveUp();
    };
  }

  /** Resolves when no job runs, or else after `onLate`. */
  async finish(withinMs: number, onLate: () => void): Promise<void> {
    if (this.#running.size === 0 || this.#life.isClosed) return;
    const timer = this.#life.after(withinMs, () => {
      onLate();
      this.giveUp();
    });
    await new Promise<void>((resolve) => (this.#endWait = resolve));
    timer.cancel();
  }

  /** Ends the wait, if there is one. */
  giveUp(): void {
    this.#endWait?.();
  }
}

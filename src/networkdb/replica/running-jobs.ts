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

  /** Resolves when no job is running. If jobs still run after `withinMs`, it calls `onLate` and resolves anyway. */
  async finish(withinMs: number, onLate: () => void): Promise<void> {
    if (this.#running.size === 0 || this.#life.isClosed) return;
    const timer = this.#life.after(withinMs, () => {
      onLate();
      this.giveUp();
    });
    await new Promise<void>((resolve) => (this.#endWait = resolve));
    timer.cancel();
  }

  /** Makes a pending `finish()` resolve now. */
  giveUp(): void {
    this.#endWait?.();
  }
}

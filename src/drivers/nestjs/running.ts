import type { Clock } from '../../runtime/index.ts';
import { waitAtMost } from '../../runtime/index.ts';

/** Work in progress, for which a closing server waits a limited time. */
export class Running {
  readonly #limitMs: number;
  #count = 0;
  readonly #onIdle: (() => void)[] = [];

  constructor(limitMs: number) {
    this.#limitMs = limitMs;
  }

  get isIdle(): boolean {
    return this.#count === 0;
  }

  track<T>(work: Promise<T>): Promise<T> {
    this.#count += 1;
    return work.finally(() => {
      this.#count -= 1;
      if (this.isIdle) for (const resolve of this.#onIdle.splice(0)) resolve();
    });
  }

  /** Resolves when no work is left, or its time is up. @param since - when the server began to close */
  async ended(clock: Clock, since: number): Promise<void> {
    const leftMs = since + this.#limitMs - clock.now();
    if (this.isIdle || leftMs <= 0) return;
    await waitAtMost(clock, leftMs, new Promise<void>((resolve) => this.#onIdle.push(resolve)));
  }
}

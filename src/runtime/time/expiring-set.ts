import type { Clock, Timer } from './clock.ts';

/** Items that expire a fixed time after they were added, oldest first. All share one timer. */
export class ExpiringSet<T> {
  /** When each item expires. Deleting an item cancels its expiry. */
  readonly items: Map<T, number> = new Map();
  readonly #clock: Clock;
  readonly #lifetimeMs: number;
  readonly #onExpired: (item: T) => void;
  #timer: Timer | null = null;

  constructor(clock: Clock, lifetimeMs: number, onExpired: (item: T) => void) {
    this.#clock = clock;
    this.#lifetimeMs = lifetimeMs;
    this.#onExpired = onExpired;
  }

  /** The item must not be in the set already, because it would keep its place in the order. */
  add(item: T): void {
    this.items.set(item, this.#clock.now() + this.#lifetimeMs);
    if (this.#timer === null) this.#expireAfter(this.#lifetimeMs);
  }

  stop(): void {
    this.items.clear();
    this.#timer?.cancel();
  }

  #expireAfter(delayMs: number): void {
    this.#timer = this.#clock.schedule(delayMs, () => {
      // After a stall, read pending input first: it may be what the items wait for.
      this.#timer = this.#clock.afterPendingInput(() => this.#expire());
    });
  }

  #expire(): void {
    const now = this.#clock.now();
    for (const [item, expiresAt] of this.items) {
      if (expiresAt > now) return this.#expireAfter(expiresAt - now);
      this.items.delete(item);
      this.#onExpired(item);
    }
    this.#timer = null;
  }
}

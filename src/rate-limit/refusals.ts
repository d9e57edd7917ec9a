import type { Clock } from '../runtime/index.ts';
import { nameOfKey } from './keys.ts';

/*
 * With its `skip…` options, express-rate-limit takes a hit back when the response has been sent, also the hit of a
 * request that it refused. A sliding store has not counted that one, so taking it back would free the place of a
 * served request. The call does not say which request it is for, so it is set against a recent refusal first.
 */

/** A refusal is answered at once, so its hit is taken back well within this time, if at all. */
const KEPT_MS = 10_000;
const MAX_KEYS = 100_000;

/** Recent refusals by key, whose hits have not been taken back. */
export class Refusals {
  readonly #clock: Clock;
  /** Two generations, so that old refusals are forgotten without a timer. */
  #young = new Map<string, number>();
  #old = new Map<string, number>();
  #turnedAt: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#turnedAt = clock.now();
  }

  add(key: string): void {
    this.#age();
    const name = nameOfKey(key);
    this.#young.set(name, (this.#young.get(name) ?? 0) + 1);
  }

  /** Removes one refusal of a key. @returns false if there is none */
  take(key: string): boolean {
    this.#age();
    const name = nameOfKey(key);
    const counts = this.#old.has(name) ? this.#old : this.#young;
    const count = counts.get(name) ?? 0;
    if (count > 1) counts.set(name, count - 1);
    else counts.delete(name);
    return count > 0;
  }

  #age(): void {
    const now = this.#clock.now();
    const ageMs = now - this.#turnedAt;
    if (ageMs < KEPT_MS / 2 && this.#young.size < MAX_KEYS) return;
    this.#old = ageMs < KEPT_MS ? this.#young : new Map<string, number>();
    this.#young = new Map();
    this.#turnedAt = now - (ageMs % (KEPT_MS / 2));
  }
}

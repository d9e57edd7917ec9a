import type { Network } from '../../networkdb/index.ts';
import { nameOfKey } from './keys.ts';
import type { RateLimiter } from './limiter.ts';
import type { Shared } from './shared.ts';
import { share } from './shared.ts';
import { roundOf } from './windows.ts';

/**
 * Counts the hits that the sliding stores of one name have refused in this window, on all members.
 *
 * A store reports these hits, but decides nothing by them. So they have counts and a channel of their own, where
 * `consume()` cannot take them for served hits.
 */
export class RefusedHits {
  readonly #served: Shared;
  readonly #refused: Shared;

  constructor(network: Network, limiter: RateLimiter) {
    this.#served = limiter.shared;
    this.#refused = share(this, network, limiter.settings, 'refusals');
  }

  get(key: string): number {
    return this.#refused.windows.current().counts.total(this.#counterOf(key));
  }

  /** Counts a refused hit. @returns the key's refused hits before this one */
  add(key: string): number {
    const { windows, exchange } = this.#refused;
    const [counter, { counts }] = [this.#counterOf(key), windows.current()];
    const before = counts.total(counter);
    counts.hit(counter, exchange.sender.process, 1);
    exchange.sender.sendSoon();
    return before;
  }

  takeBack(key: string): void {
    const { windows, exchange } = this.#refused;
    windows.current().counts.refund(this.#counterOf(key), exchange.sender.process, 1);
    exchange.sender.sendSoon();
  }

  close(): void {
    this.#refused.release(this);
  }

  /** Each round of a key has its own counter, so a reset by any limiter also ends the key's refused hits. */
  #counterOf(key: string): string {
    const name = nameOfKey(key);
    return nameOfKey(`${roundOf(this.#served.windows.current(), name)}:${name}`);
  }
}

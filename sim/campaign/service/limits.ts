import type { Network } from '../../../src/networkdb/index.ts';
import type { RateLimiter } from '../../../src/rate-limit/index.ts';
import type { EventFields } from '../history/events.ts';
import { CLIENTS } from '../history/events.ts';
import type { Caller } from './caller.ts';

/** No run sees the end of this window, even with a date that is a year ahead. */
const WINDOW_MS = 2 ** 40;

/** A service's rate limit on one network. */
export class Limits {
  readonly #caller: Caller;
  readonly #network: string;
  readonly #limiter: RateLimiter;

  constructor(caller: Caller, network: Network, signal: AbortSignal) {
    const { rateLimiter, release } = caller;
    if (rateLimiter === null) throw new Error(`release ${release} has no rate limits`);
    this.#caller = caller;
    this.#network = network.name;
    this.#limiter = rateLimiter(network, { name: 'logins', windowMs: WINDOW_MS });
    signal.addEventListener('abort', () => void this.#limiter.close());
  }

  hit(key: string, cost: number): void {
    const count = this.#limiter.hit(key, cost);
    this.#caller.record({ kind: 'hit', network: this.#network, key, cost, count });
  }

  read(): Pick<EventFields['read'], 'hits'> {
    return { hits: Object.fromEntries(CLIENTS.map((key) => [key, this.#limiter.get(key)])) };
  }
}

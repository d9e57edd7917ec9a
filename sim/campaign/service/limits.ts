import type { Network } from '../../../src/networkdb/index.ts';
import type { RateLimiter } from '../../../src/add-ons/rate-limit/index.ts';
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
    const { rateLimiter } = caller;
    this.#caller = caller;
    this.#network = network.name;
    this.#limiter = rateLimiter(network, { name: 'logins', windowMs: WINDOW_MS });
    signal.addEventListener('abort', () => void this.#limiter.close());
  }

  hit(key: string, cost: number): void {
    const count = this.#limiter.hit(key, cost);
    this.#caller.record({ kind: 'hit', network: this.#network, key, cost, count });
  }

  /** @param room - how far the limit lies above the key's present count */
  consume(key: string, cost: number, room: number): void {
    const [limiter, network, { record }] = [this.#limiter, this.#network, this.#caller];
    const before = limiter.get(key);
    const limit = Math.max(0, before + room);
    const answer = limiter.consume(key, limit, cost);
    const after = limiter.get(key);
    record({ kind: 'consumed', network, key, cost, limit, before, after, ...answer });
    if (answer.isAllowed) record({ kind: 'hit', network, key, cost, count: answer.hits });
  }

  read(): Pick<EventFields['read'], 'hits'> {
    return { hits: Object.fromEntries(CLIENTS.map((key) => [key, this.#limiter.get(key)])) };
  }
}

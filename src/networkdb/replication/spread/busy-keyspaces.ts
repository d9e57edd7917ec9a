import type { Keyspace } from '../../../codec/index.ts';
import { TokenBucket } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { keyspacesOf } from '../../store/keyspaces.ts';

/** A keyspace (`store/keyspaces.ts`) is busy if all members together write to it faster than this. */
const OCCASIONAL = { perSecond: 20, burst: 8 };

/** A keyspace stays busy for this long after the last write that exceeded the rate. */
const BUSY_MS = 1_000;

/** Tells occasional writes from sustained writing. The router gossips the former, and sends the latter over links. */
export class BusyKeyspaces {
  readonly #state: Uses<'clock'>;
  readonly #keyspaces = new Map<Keyspace, { readonly allowance: TokenBucket; busyUntil: number }>();

  constructor(state: Uses<'clock'>) {
    this.#state = state;
  }

  /** Counts a new write of any member. @returns whether the keyspace is busy */
  count(keyspace: Keyspace): boolean {
    const { clock } = this.#state;
    let rate = this.#keyspaces.get(keyspace);
    if (rate === undefined) {
      rate = { allowance: new TokenBucket(clock, OCCASIONAL), busyUntil: -Infinity };
      this.#keyspaces.set(keyspace, rate);
    }
    const now = clock.now();
    if (!rate.allowance.tryTake(now)) rate.busyUntil = now + BUSY_MS;
    return now < rate.busyUntil;
  }

  isBusy(keyspace: Keyspace): boolean {
    return this.#state.clock.now() < (this.#keyspaces.get(keyspace)?.busyUntil ?? -Infinity);
  }

  closeNetwork(network: string): void {
    for (const keyspace of keyspacesOf(network)) this.#keyspaces.delete(keyspace);
  }
}

import type { Keyspace } from '../../../codec/index.ts';
import { TokenBucket } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { keyspacesOf } from '../../store/keyspaces.ts';

/** More writes than this, by all members together, make a keyspace busy. */
const OCCASIONAL = { perSecond: 20, burst: 8 };

/** A keyspace stays busy for this long. */
const BUSY_MS = 1_000;

/** Tells occasional writes from sustained writing. */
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

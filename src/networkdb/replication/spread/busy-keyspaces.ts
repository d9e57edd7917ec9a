import type { Keyspace } from '../../../codec/index.ts';
import { TokenBucket } from '../../../runtime/index.ts';
import type { PerNetwork } from '../../network-states.ts';
import type { Uses } from '../../replica/context.ts';
import { networkOf } from '../../store/keyspaces.ts';

/** A keyspace (`store/keyspaces.ts`) is busy if all members together write to it faster than this. */
const OCCASIONAL = { perSecond: 20, burst: 8 };

/**
 * Packets have no congestion control, and a slow uplink would keep this node's probes waiting behind them. So a write
 * counts once more for this many bytes in its copies.
 */
const WRITE_BYTES = 2_048;

/** A keyspace stays busy for this long after the last write that exceeded the rate. */
const BUSY_MS = 1_000;

interface Rate {
  readonly allowance: TokenBucket;
  busyUntil: number;
}

/** Tells occasional writes from sustained writing. The router gossips the former, and sends the latter over links. */
export class BusyKeyspaces {
  readonly #state: Uses<'clock'>;
  readonly #rates: PerNetwork<Map<Keyspace, Rate>>;

  constructor(state: Uses<'clock' | 'networks'>) {
    this.#state = state;
    this.#rates = state.networks.untilReaped(() => new Map<Keyspace, Rate>());
  }

  /**
   * Counts a new write of any member.
   *
   * @param bytes - what this node would send for it in packets
   * @returns whether the keyspace is busy
   */
  count(keyspace: Keyspace, bytes = 0): boolean {
    const { clock } = this.#state;
    const rates = this.#rates.of(networkOf(keyspace));
    let rate = rates.get(keyspace);
    if (rate === undefined) {
      rate = { allowance: new TokenBucket(clock, OCCASIONAL), busyUntil: -Infinity };
      rates.set(keyspace, rate);
    }
    const now = clock.now();
    const count = Math.min(1 + Math.floor(bytes / WRITE_BYTES), OCCASIONAL.burst);
    if (!rate.allowance.tryTake(now, count)) rate.busyUntil = now + BUSY_MS;
    return now < rate.busyUntil;
  }

  isBusy(keyspace: Keyspace): boolean {
    const rate = this.#rates.get(networkOf(keyspace))?.get(keyspace);
    return this.#state.clock.now() < (rate?.busyUntil ?? -Infinity);
  }
}

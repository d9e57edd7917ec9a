import type { Space } from '../../../codec/index.ts';
import { TokenBucket } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { spacesOf } from '../../store/spaces.ts';

/** More writes than this, by all members together, make a space busy. */
const OCCASIONAL = { perSecond: 20, burst: 8 };

/** A space stays busy for this long. */
const BUSY_MS = 1_000;

/** Tells occasional writes from sustained writing. */
export class BusySpaces {
  readonly #state: Uses<'clock'>;
  readonly #spaces = new Map<Space, { readonly allowance: TokenBucket; busyUntil: number }>();

  constructor(state: Uses<'clock'>) {
    this.#state = state;
  }

  /** Counts a new write of any member. @returns whether the space is busy */
  count(space: Space): boolean {
    const { clock } = this.#state;
    let rate = this.#spaces.get(space);
    if (rate === undefined) {
      rate = { allowance: new TokenBucket(clock, OCCASIONAL), busyUntil: -Infinity };
      this.#spaces.set(space, rate);
    }
    const now = clock.now();
    if (!rate.allowance.tryTake(now)) rate.busyUntil = now + BUSY_MS;
    return now < rate.busyUntil;
  }

  isBusy(space: Space): boolean {
    return this.#state.clock.now() < (this.#spaces.get(space)?.busyUntil ?? -Infinity);
  }

  closeNetwork(network: string): void {
    for (const space of spacesOf(network)) this.#spaces.delete(space);
  }
}

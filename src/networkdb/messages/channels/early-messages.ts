import type { LaneId } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { KeptItems } from '../../links/early-items.ts';
import { EarlyItems } from '../../links/early-items.ts';
import type { Arrival } from './channel-feed.ts';
import { costOf } from './channel-feed.ts';
import type { Losses } from './losses.ts';

/** Keeps what arrives during a join for the first watch of each channel, and reports what no watch gets. */
export class EarlyMessages extends EarlyItems<Arrival> {
  readonly #state: Uses<'life'>;
  readonly #losses: Losses;
  /** For each join: the members whose published messages were dropped, because too much had been kept already. */
  readonly #dropped = new WeakMap<KeptItems<Arrival>, Set<string>>();

  constructor(state: Uses<'life'>, losses: Losses, onHoldEnded: (network: string) => void) {
    const onUntaken = ({ from, batch }: Arrival): void => {
      if (batch.isDirect) losses.notRead(from);
    };
    super(state, onUntaken, onHoldEnded);
    this.#state = state;
    this.#losses = losses;
  }

  /** Tries to keep a batch that no watch can get yet. @returns whether it was kept */
  keep(lane: LaneId, arrival: Arrival): boolean {
    const kept = this.of(lane.network);
    if (kept === undefined) return false;
    const { isDirect } = arrival.batch;
    // Once the join has ended, keep a published message only if earlier messages of its channel are kept. Otherwise the
    // first watch would get those earlier ones and then see a gap.
    if (kept.isSynced && !isDirect && !kept.has(lane)) return false;
    if (kept.isFull) {
      const dropped = this.#dropped.get(kept) ?? new Set();
      if (!isDirect) this.#dropped.set(kept, dropped.add(arrival.from));
      return false;
    }
    kept.add(lane, arrival, costOf(arrival));
    return true;
  }

  /** Removes and returns what was kept for a channel, and reports what did not fit as lost. */
  take(lane: LaneId): readonly Arrival[] {
    const kept = this.of(lane.network);
    if (kept === undefined || kept.isHeld) return [];
    for (const from of this.#dropped.get(kept) ?? []) {
      this.#losses.notRead(from);
      this.#state.life.after(0, () => this.#losses.missed(from));
    }
    this.#dropped.delete(kept);
    return kept.take(lane);
  }
}

import type { LaneId } from '../../codec/index.ts';
import type { Uses } from '../context.ts';
import { ITEM_COST_BYTES } from '../links/lane.ts';
import type { Arrival } from './channel-feed.ts';
import type { Losses } from './losses.ts';

/*
 * Members send to a node as soon as they see it on a network, while its caller still awaits `joinNetwork()` and
 * cannot watch yet. What arrives meanwhile is kept for the first watch of each channel, until a second after
 * the join.
 */

interface Joining {
  isSynced: boolean;
  costBytes: number;
  /** By channel. */
  readonly kept: Map<string, Arrival[]>;
  /** Members whose published messages did not fit. */
  readonly dropped: Set<string>;
}

/** Keeps messages for watches that cannot exist yet. */
export class EarlyMessages {
  readonly #state: Uses<'life'>;
  readonly #losses: Losses;
  readonly #joining = new Map<string, Joining>();

  constructor(state: Uses<'life'>, losses: Losses) {
    this.#state = state;
    this.#losses = losses;
  }

  /** Starts to keep a network's messages. @returns the function to call when its first sync has ended */
  begin(network: string): () => void {
    const joining: Joining = { isSynced: false, costBytes: 0, kept: new Map(), dropped: new Set() };
    this.#joining.set(network, joining);
    return () => {
      joining.isSynced = true;
      this.#state.life.after(CHANCE_MS, () => {
        if (this.#joining.get(network) === joining) this.#joining.delete(network);
        for (const { from, batch } of [...joining.kept.values()].flat()) {
          if (batch.isDirect) this.#losses.notRead(from);
        }
      });
    };
  }

  /** Offers a batch of a channel that has no watch. @returns whether it was kept */
  keep({ network, name }: LaneId, arrival: Arrival): boolean {
    const joining = this.#joining.get(network);
    if (joining === undefined) return false;
    const { isDirect, messages } = arrival.batch;
    const kept = joining.kept.get(name) ?? [];
    // After the join, published messages are kept only so that earlier ones are not followed by a gap.
    if (joining.isSynced && !isDirect && kept.length === 0) return false;
    if (joining.costBytes >= MAX_KEPT_BYTES) {
      if (!isDirect) joining.dropped.add(arrival.from);
      return false;
    }
    joining.costBytes += messages.sizeBytes + ITEM_COST_BYTES;
    kept.push(arrival);
    joining.kept.set(name, kept);
    return true;
  }

  /** Hands over what was kept for a channel, and reports what did not fit. */
  take({ network, name }: LaneId): readonly Arrival[] {
    const joining = this.#joining.get(network);
    if (joining === undefined) return [];
    const kept = joining.kept.get(name) ?? [];
    joining.kept.delete(name);
    for (const from of joining.dropped) {
      this.#losses.notRead(from);
      this.#state.life.after(0, () => this.#losses.missed(from));
    }
    joining.dropped.clear();
    return kept;
  }
}

const CHANCE_MS = 1_000;
/** For all channels of a network. */
const MAX_KEPT_BYTES = 8_388_608;

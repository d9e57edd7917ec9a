import type { Uses } from '../replica/context.ts';
import { isCurrent } from '../replica/peers/kinds.ts';
import type { Syncs } from './ports.ts';
import { tupleKey } from '../store/map-keys.ts';

/*
 * Go members have no anti-entropy by checksums. Other members do not pass large values on to them,
 * and they may skip their initial sync. So such a member would lack a value that was written while it joined, until a
 * periodic sync happens to bring it. If one appears soon after a large write, the writer therefore sends it all its own
 * entries.
 */

type Context = Uses<
  'attachments' | 'clock' | 'life' | 'limits' | 'localName' | 'nodes' | 'options'
>;

/** How many late joiners are served at once. */
const MAX_PUSHES = 2;

/** A peer that we learn of within this time after a write may have joined before that write. */
const RECENT_MS = 5_000;

/** The wait before sending, because a new peer rejects our entries until it has learnt of this node. */
const SETTLE_MS = 500;

/** Serves Go members that may have missed a large write. */
export class LateJoiners {
  readonly #state: Context;
  readonly #bulkSync: Syncs;
  /** The joiners that wait for our entries, by network and peer, oldest first. */
  readonly #joiners = new Map<string, { network: string; peer: string; isDue: boolean }>();
  #pushes = 0;
  #lastWriteAt = -Infinity;

  constructor(state: Context, bulkSync: Syncs) {
    this.#state = state;
    this.#bulkSync = bulkSync;
  }

  noteLargeWrite(): void {
    this.#lastWriteAt = this.#state.clock.now();
  }

  holderAdded(network: string, peer: string): void {
    const { clock, life, limits, localName, options } = this.#state;
    if (clock.now() - this.#lastWriteAt > RECENT_MS || peer === localName) return;
    const id = tupleKey(network, peer);
    if (isCurrent(this.#state, peer) || this.#joiners.has(id)) return;
    if (this.#joiners.size >= options.limits.maxQueuedEvents) {
      return limits.reached('maxQueuedEvents', { network });
    }
    const joiner = { network, peer, isDue: false };
    this.#joiners.set(id, joiner);
    life.after(SETTLE_MS, () => {
      joiner.isDue = true;
      this.#push();
    });
  }

  stop(): void {
    this.#joiners.clear();
  }

  #push(): void {
    const { attachments, localName } = this.#state;
    for (const [id, { network, peer, isDue }] of this.#joiners) {
      if (!isDue || this.#pushes === MAX_PUSHES) return;
      this.#joiners.delete(id);
      if (![localName, peer].every((name) => attachments.isMember(network, name))) continue;
      this.#pushes += 1;
      this.#bulkSync.tell({ peer, networks: [network], owners: [localName] }, () => {
        this.#pushes -= 1;
        this.#push();
      });
    }
  }
}

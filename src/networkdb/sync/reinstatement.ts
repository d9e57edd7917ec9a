import type { NodeRecord } from '../store/nodes.ts';
import { NODE_RETENTION_MS } from '../config/config.ts';
import type { TableState } from '../engine/table-state.ts';

/*
 * Reactivates nodes that were wrongly marked as left. A leave event may be a late one from the node's
 * previous process. The tables apply it immediately because it is usually right, but the membership
 * layer probes the node and has the final say.
 *
 * Invariant: a node that remains a member becomes active again once STRAY_MS has passed.
 */

/** Reaper time within which a real leave should also have reached the membership layer. */
export const STRAY_MS = 10_000;

/** Collaborators of {@link Reinstatement}. */
export interface StraysParts {
  readonly state: TableState;
  /** Called for a reactivated node, whose state must be fetched again. */
  readonly returned: (record: NodeRecord) => void;
}

/** Reactivates nodes that were wrongly marked as left. */
export class Reinstatement {
  readonly #parts: StraysParts;

  constructor(parts: StraysParts) {
    this.#parts = parts;
  }

  /** Runs on every reaper tick. */
  tick(): void {
    const { state, returned } = this.#parts;
    for (const record of [...state.nodes.inactive()]) {
      const goneMs = NODE_RETENTION_MS - state.countdown.leftMs(record.expiresAt);
      if (record.state !== 'left' || !record.isMember || goneMs < STRAY_MS) continue;
      state.activate(record);
      state.counters.add('tables.strays');
      returned(record);
    }
  }
}

import type { Space } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import { startOfClocks } from '../../store/clocks.ts';
import type { StoredEntry } from '../../store/entry.ts';
import type { Cutoff } from '../../store/forgotten-deletes.ts';
import { networkOf } from '../../store/spaces.ts';

/*
 * What the tables file says of forgotten deletes (`forgotten-deletes.ts`). A restarted node deletes everywhere
 * what it lacks from before a sure cutoff. So a node that may be short of entries must not call its cutoff
 * sure: one that is still receiving old entries, has refused some, or started from such a node's file.
 */

type Context = Uses<'attachments' | 'clock' | 'forgotten' | 'options'>;

/** The record and the cutoff of a space. */
export interface SpaceCutoff extends Cutoff {
  readonly space: Space;
  readonly record: number;
}

/** A write of this age comes from a sync. After as long without one, that sync counts as finished. */
const CATCH_UP_MS = 60_000;

/** Tracks which cutoffs the file has, and which it should have. */
export class SavedCutoffs {
  readonly #state: Context;
  readonly #saved = new Map<Space, SpaceCutoff>();
  #doubtUntil = -Infinity;

  constructor(state: Context) {
    this.#state = state;
  }

  /** Takes over what a file says. */
  restore(records: ReadonlyMap<Space, number>, cutoffs: ReadonlyMap<Space, Cutoff>): void {
    const { clock, forgotten, options } = this.#state;
    for (const [space, record] of records) forgotten.restore(space, record);
    for (const [space, cutoff] of cutoffs) {
      forgotten.restoreCutoff(space, cutoff);
      if (cutoff.sure < cutoff.forgotten) this.doubt();
    }
    forgotten.ripen(startOfClocks(clock) - options.reapEntryMs);
  }

  /** Notes that this node may lack entries. */
  doubt(forMs: number = this.#state.options.reapEntryMs): void {
    this.#doubtUntil = Math.max(this.#doubtUntil, this.#state.clock.now() + forMs);
  }

  /** Notes a lasting write that was just stored. */
  stored({ time }: StoredEntry): void {
    if (time < startOfClocks(this.#state.clock) - CATCH_UP_MS) this.doubt(CATCH_UP_MS);
  }

  /** The cutoffs for a new file. They cover the entries that the store has now. */
  all(): SpaceCutoff[] {
    const { attachments, clock, forgotten } = this.#state;
    const isInDoubt = clock.now() < this.#doubtUntil;
    return [...forgotten.cutoffs()].map(([space, cutoff]) => {
      const isSure = !isInDoubt && attachments.joined(networkOf(space))?.isSynced !== false;
      const record = forgotten.recordOf(space);
      const sure = isSure ? cutoff.forgotten : Math.max(cutoff.sure, record);
      return { space, record, forgotten: cutoff.forgotten, sure };
    });
  }

  /** Those that differ from the file's. One that was voided is all zeros. */
  unsaved(): SpaceCutoff[] {
    const known = this.#state.forgotten.cutoffs();
    const voided = [...this.#saved.keys()].filter((space) => !known.has(space));
    const changed = this.all().filter(({ space, record, forgotten, sure }) => {
      const saved = this.#saved.get(space);
      return saved?.record !== record || saved.forgotten !== forgotten || saved.sure !== sure;
    });
    return [...changed, ...voided.map((space) => ({ space, record: 0, forgotten: 0, sure: 0 }))];
  }

  /** Notes what has been written. */
  written(cutoffs: readonly SpaceCutoff[], how: 'appended' | 'replaced'): void {
    if (how === 'replaced') this.#saved.clear();
    for (const cutoff of cutoffs) {
      if (cutoff.forgotten === 0) this.#saved.delete(cutoff.space);
      else this.#saved.set(cutoff.space, cutoff);
    }
  }
}

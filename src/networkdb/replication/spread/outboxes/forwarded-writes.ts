import type { EntryLocation } from '../../../store/entry.ts';
import type { Steps } from '../../steps.ts';
import { runSteps, waitForEach } from '../../steps.ts';
import { MAX_KEPT_WRITES } from '../write-numbers.ts';

/*
 * In a large network, a write reaches most members through a forwarder: a member that passes it on for the writer
 * (`spread/groups.ts`). A flush must still hear from each member that the write has arrived, and a second copy of a
 * large one would be wasteful. So the flush sends only its key and version, in a have list (`flush/have-want.ts`).
 * This file keeps the writes that one member has not confirmed in that way yet.
 */

type OnAnswer = (isHeld: boolean) => void;

/** The writes to one table that share a have list. */
interface Batch {
  readonly table: string;
  readonly locations: EntryLocation[];
  /** The flushes that wait for the answer. Empty while no have list is under way. */
  readonly waiting: OnAnswer[];
}

/** The large writes that a forwarder should have brought to one member. */
export class ForwardedWrites {
  #batches: Batch[] = [];
  #size = 0;

  get isEmpty(): boolean {
    return this.#size === 0;
  }

  /** @returns false if the list is full */
  add(location: EntryLocation): boolean {
    if (this.#size === MAX_KEPT_WRITES) return false;
    this.#size += 1;
    const { table } = location;
    const open = this.#batches.find((batch) => batch.table === table && batch.waiting.length === 0);
    if (open === undefined) this.#batches.push({ table, locations: [location], waiting: [] });
    else open.locations.push(location);
    return true;
  }

  /**
   * Finds out whether the member holds the listed writes. Calls that overlap share their have lists.
   *
   * @param tables - undefined for all
   */
  *confirm(
    tables: readonly string[] | undefined,
    list: (table: string, locations: readonly EntryLocation[]) => Steps<boolean>,
  ): Steps<boolean> {
    const due = this.#batches.filter(({ table }) => tables?.includes(table) ?? true);
    const answers = yield* waitForEach(due, (batch, done: OnAnswer) => {
      if (batch.waiting.push(done) === 1)
        runSteps(list(batch.table, batch.locations), (isHeld) => this.#answered(batch, isHeld));
    });
    return !answers.includes(false);
  }

  #answered(batch: Batch, isHeld: boolean): void {
    if (isHeld) {
      this.#batches = this.#batches.filter((other) => other !== batch);
      this.#size -= batch.locations.length;
    }
    for (const done of batch.waiting.splice(0)) done(isHeld);
  }
}

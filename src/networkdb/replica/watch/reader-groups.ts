import type { Clock } from '../../../runtime/index.ts';
import { ReadBudget } from '../../../runtime/index.ts';
import { Dispatcher } from './dispatcher.ts';

/**
 * Identifies a channel or table. For a watch that covers several tables or networks, `name` or `network` is undefined.
 */
interface Source {
  readonly kind: string;
  readonly network?: string | undefined;
  readonly name?: string | undefined;
}

/**
 * What the readers of one channel or table share: the budget that limits their reads in each turn of the event loop,
 * and the dispatcher that orders the calls of listeners. A loop over a watch uses only the budget.
 */
export interface ReaderGroup {
  readonly budget: ReadBudget;
  readonly dispatcher: Dispatcher;
}

/**
 * Keeps a separate group for each channel and table that has readers, so that a backlog in one does not delay the
 * readers of another.
 */
export class ReaderGroups {
  readonly #clock: Clock;
  readonly #bySource = new Map<string, ReaderGroup>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#bySource.size === 0;
  }

  /** Whether a reader waits for its turn. */
  get hasWaiting(): boolean {
    return [...this.#bySource.values()].some(
      ({ budget, dispatcher }) => budget.hasWaiting || !dispatcher.isEmpty,
    );
  }

  /** Whether a reader must wait for a later turn of the event loop, because its group's budget is used up. */
  get hasPostponed(): boolean {
    return [...this.#bySource.values()].some(({ budget }) => budget.hasWaiting);
  }

  /**
   * Returns the group of a source, and creates it if needed. The caller must join the group's budget at once, because a
   * group is removed only when the last reader leaves its budget.
   */
  of({ kind, network, name }: Source): ReaderGroup {
    const key = JSON.stringify([kind, network, name]);
    let group = this.#bySource.get(key);
    if (group === undefined) {
      const budget = new ReadBudget(this.#clock, () => this.#bySource.delete(key));
      group = { budget, dispatcher: new Dispatcher(budget) };
      this.#bySource.set(key, group);
    }
    return group;
  }

  /**
   * Lifts the limit that readers share for this turn of the event loop, so that none waits for the others. Call it when
   * the readers are about to be closed, or the program is about to exit.
   */
  hurry(): void {
    for (const { budget } of this.#bySource.values()) budget.hurry();
  }
}

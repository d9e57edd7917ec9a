import type { Clock } from '../../../runtime/index.ts';
import { ReadBudget } from '../../../runtime/index.ts';
import { Dispatcher } from './dispatcher.ts';

/** A channel or table. A watch of several tables leaves out what it does not select. */
interface Source {
  readonly kind: string;
  readonly network?: string | undefined;
  readonly name?: string | undefined;
}

/** What the readers of one source share. Loops over a watch use only the budget. */
export interface ReaderGroup {
  readonly budget: ReadBudget;
  readonly dispatcher: Dispatcher;
}

/** One group for each channel and table that has readers, so that a backlog of one delays no other. */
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

  /** Whether a budget has put a reader off until a later turn. */
  get hasPostponed(): boolean {
    return [...this.#bySource.values()].some(({ budget }) => budget.hasWaiting);
  }

  /** The caller must join the group's budget at once, because the group ends when its last reader leaves. */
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

  /** Lets no reader wait for the others in this turn, because they are about to be closed, or the program to exit. */
  hurry(): void {
    for (const { budget } of this.#bySource.values()) budget.hurry();
  }
}

import type { Uses } from '../context.ts';

/*
 * Tells how many members a network should have, for majorities. A member that is cut off declares the
 * others failed, and must not take itself for the majority. So a failed member leaves a vacancy, which
 * counts until the member returns, a new member fills it, or `reapEntryMs` has passed.
 *
 * Only a member that arrives after the failure fills it. In a young cluster every member is new, and the
 * smaller side of a partition would fill its vacancies with its own members.
 */

type Context = Uses<'attachments' | 'clock' | 'nodes' | 'options'>;

interface Vacancy {
  readonly endsAt: number;
  /** A filled vacancy is remembered, so that its member does not fill another one by returning. */
  isFilled: boolean;
}

/** The failed members of the networks that this node is on. */
export class Vacancies {
  readonly #state: Context;
  /** By network, then by member, oldest first. */
  readonly #vacancies = new Map<string, Map<string, Vacancy>>();

  constructor(state: Context) {
    this.#state = state;
  }

  /** Call this while the failed member still is a participant of its networks. */
  memberFailed(name: string): void {
    const { attachments, clock, options } = this.#state;
    const endsAt = clock.now() + options.reapEntryMs;
    for (const network of attachments.networksOf(name)) {
      if (!attachments.isParticipant(network, name) || !attachments.joined(network)) continue;
      const vacancies = this.#current(network).set(name, { endsAt, isFilled: false });
      this.#vacancies.set(network, vacancies);
    }
  }

  participantAdded(network: string, name: string): void {
    if (!this.#vacancies.has(network)) return;
    const vacancies = this.#current(network);
    if (vacancies.delete(name)) return;
    const open = [...vacancies].filter(([, { isFilled }]) => !isFilled);
    // A member counts as left once a new process has taken its address. That is probably this one.
    const [, vacancy] = open.find(([failed]) => this.#hasLeft(failed)) ?? open[0] ?? [];
    if (vacancy !== undefined) vacancy.isFilled = true;
  }

  /** The number of participants and open vacancies, this node included. */
  fullSize(network: string): number {
    let size = this.#state.attachments.participantCount(network);
    for (const [name, { isFilled }] of this.#current(network)) {
      if (!isFilled && !this.#hasLeft(name)) size += 1;
    }
    return size;
  }

  #hasLeft(name: string): boolean {
    return this.#state.nodes.get(name)?.state === 'left';
  }

  /** Drops a network's expired vacancies, and returns the rest. */
  #current(network: string): Map<string, Vacancy> {
    const vacancies = this.#vacancies.get(network) ?? new Map<string, Vacancy>();
    const now = this.#state.clock.now();
    for (const [name, { endsAt }] of vacancies) {
      if (endsAt > now) break;
      vacancies.delete(name);
    }
    if (vacancies.size === 0) this.#vacancies.delete(network);
    return vacancies;
  }
}

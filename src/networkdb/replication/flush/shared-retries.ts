import { PendingSet } from '../../../runtime/index.ts';
import type { Links } from '../../links/links.ts';
import type { Uses } from '../../replica/context.ts';
import type { Outcome } from '../spread/outboxes/ack-progress.ts';

/*
 * A confirmation (`confirmations.ts`) asks members whether they hold our writes. This file asks one member on behalf of
 * all the confirmations that wait for it, so that the cost of a member that does not confirm is the same for one
 * waiting call as for a thousand.
 *
 * A new question goes over the link at once. All further work is shared, and happens in rounds:
 *
 *   - Questions that got no outcome over the link are repeated together, in one attempt for each set of tables.
 *   - A member without a link is polled (`polls.ts`), with one query for all questions.
 *
 * There is no timer here. Each waiting confirmation asks again and again, and a call that comes before the next round
 * is due does nothing.
 */

/** What one confirmation wants to know from one member. */
export interface Question {
  /** Later confirmations have higher numbers. */
  readonly number: number;
  readonly startedAt: number;
  /** Identifies the tables that the question is about. Questions with equal keys can share an attempt. */
  readonly scopeKey: string;
  readonly hear: (outcome: Exclude<Outcome, 'unknown'>) => void;
}

/** What one round of a poll reports to. */
export interface PollListener {
  readonly isOver: () => boolean;
  /** Called when the member holds the writes of all questions up to this number. */
  readonly onHeld: (number: number) => void;
}

/** The ways to ask the member. */
export interface Ways<Q> {
  readonly links: Pick<Links, 'isOpen' | 'isOverloaded' | 'isUsable'>;
  /** Makes one attempt for questions with the same scope. */
  overLink(questions: readonly Q[], done: (outcome: Outcome) => void): void;
  /** Sends a few queries, however many questions there are. @param questions - oldest first */
  poll(questions: readonly Q[], listener: PollListener): void;
  /** Called when no question is open any longer. */
  endPoll(): void;
}

/**
 * A member whose link has not opened this long after the oldest question is polled too, because a dial can hang for
 * long. An overloaded node waits longer, because all its dials are slow.
 */
const OPENING_MS = 300;
const OVERLOADED_OPENING_MS = 3_000;

/** The pause after a round is half the age of the oldest question, within these bounds. */
const MIN_PAUSE_MS = 10;
const MAX_PAUSE_MS = 500;

/**
 * The open questions to one member. A member that may have dropped its tables gets a new instance (`member-epochs.ts`).
 */
export class SharedRetries<Q extends Question> {
  readonly #state: Uses<'clock'>;
  readonly #member: string;
  readonly #ways: Ways<Q>;
  readonly #open = new PendingSet<Q>();
  /** By scope: the questions that wait for the next attempt over the link. */
  readonly #toRepeat = new Map<string, Set<Q>>();
  #nextRoundAt = -Infinity;

  constructor(state: Uses<'clock'>, member: string, ways: Ways<Q>) {
    this.#state = state;
    this.#member = member;
    this.#ways = ways;
  }

  /** Whether questions are open, and the link cannot be relied on to answer them. */
  get needsPolls(): boolean {
    const { links } = this.#ways;
    if (this.#open.size === 0) return false;
    if (!links.isUsable(this.#member)) return true;
    const openingMs = links.isOverloaded ? OVERLOADED_OPENING_MS : OPENING_MS;
    return !links.isOpen(this.#member) && this.#ageMs() >= openingMs;
  }

  /** Adds a question if it is new, and runs a round if one is due. */
  ask(question: Q): void {
    if (!this.#open.has(question)) {
      this.#open.add(question);
      // If an attempt for the same tables has just failed, a new one would probably fail too, perhaps after the cost of
      // a whole reconciliation. So the question then waits for the next round.
      const { links } = this.#ways;
      if (links.isUsable(this.#member) && !this.#toRepeat.has(question.scopeKey)) {
        this.#attempt([question]);
        if (this.#toRepeat.size === 0 && links.isOpen(this.#member)) return;
      } else this.#repeatLater(question);
    }
    if (this.#state.clock.now() >= this.#nextRoundAt) this.#round();
  }

  /** @returns whether it was open */
  withdraw(question: Q): boolean {
    if (!this.#open.delete(question)) return false;
    const others = this.#toRepeat.get(question.scopeKey);
    if (others?.delete(question) === true && others.size === 0)
      this.#toRepeat.delete(question.scopeKey);
    // Only a round begins a poll.
    if (this.#nextRoundAt === -Infinity || this.#open.size > 0) return true;
    this.#nextRoundAt = -Infinity;
    this.#ways.endPoll();
    return true;
  }

  #round(): void {
    const repeats = this.#toRepeat.size > 0 && this.#ways.links.isUsable(this.#member);
    if (!repeats && !this.needsPolls) return;
    const pauseMs = Math.min(Math.max(MIN_PAUSE_MS, this.#ageMs() / 2), MAX_PAUSE_MS);
    this.#nextRoundAt = this.#state.clock.now() + pauseMs;
    if (repeats) {
      const groups = [...this.#toRepeat.values()];
      this.#toRepeat.clear();
      for (const questions of groups) this.#attempt([...questions]);
    }
    this.#poll();
  }

  #attempt(questions: readonly Q[]): void {
    this.#ways.overLink(questions, (outcome) => {
      if (outcome !== 'unknown') return this.#close(questions, outcome);
      for (const question of questions) if (this.#open.has(question)) this.#repeatLater(question);
    });
  }

  #repeatLater(question: Q): void {
    const { scopeKey } = question;
    this.#toRepeat.getOrInsertComputed(scopeKey, () => new Set()).add(question);
  }

  #poll(): void {
    if (!this.needsPolls) return;
    const onHeld = (upTo: number): void => {
      const covered = [...this.#open].filter(({ number }) => number <= upTo);
      this.#close(covered, 'holds');
      if (covered.length > 0) this.#round();
    };
    const questions = [...this.#open].sort((a, b) => a.number - b.number);
    this.#ways.poll(questions, { isOver: () => !this.needsPolls, onHeld });
  }

  #close(questions: readonly Q[], outcome: Exclude<Outcome, 'unknown'>): void {
    for (const question of questions) if (this.withdraw(question)) question.hear(outcome);
  }

  #ageMs(): number {
    const [oldest] = this.#open;
    return oldest === undefined ? 0 : this.#state.clock.now() - oldest.startedAt;
  }
}

import { GossipError } from '../../runtime/index.ts';
import type { Fact } from './facts.ts';

/** Checks invariants against a history, one fact at a time. */
export interface Checker {
  readonly name: string;
  /**
   * Processes the next fact.
   *
   * @throws CheckError if the fact violates an invariant
   */
  see(fact: Fact): void;
}

/** A checker found an invariant violation. */
export class CheckError extends GossipError {
  /** Which checker: `membership`, `tables`, `lasting`, `sums`, `sizes`, `leaks` or `convergence`. */
  readonly checker: string;
  /** The rule that does not hold. */
  readonly expected: string;
  /** The state found instead. */
  readonly found: string;
  /** The facts that led to the violation, one per line, oldest first. */
  readonly history: readonly string[];

  constructor(o: {
    readonly checker: string;
    readonly expected: string;
    readonly found: string;
    readonly history?: readonly string[];
  }) {
    const { checker, expected, found, history = [] } = o;
    const lines = [`${checker}: ${expected}; ${found}`, ...history.map((line) => `  ${line}`)];
    super('ERR_CHECK_FAILED', lines, { checker });
    this.checker = checker;
    this.expected = expected;
    this.found = found;
    this.history = Object.freeze([...history]);
  }
}

import type { Defer } from '../../../testkit/system/defer.ts';

/*
 * Types for scenarios against real processes. A scenario throws if a check fails. It passes the cleanup
 * of everything it starts to `defer`.
 */

export interface ScenarioContext extends Defer {
  /** One of the scenario's modes; empty when it has none. */
  readonly mode: string;
  /** A temporary folder, removed afterwards. */
  readonly folder: string;
  /** Path of the peer program built for this row. Empty for the installed one. */
  readonly program: string;
  /** Logs a line under the row. */
  log(text: string): void;
}

/** A test against real processes. */
export interface Scenario {
  /** The name of the peer implementation. */
  readonly peer: string;
  readonly name: string;
  /** Variants, each a row of its own. */
  readonly modes?: readonly string[];
  /** Prerequisites, as keys of `NEEDS` in `testkit/system/needs.ts`. */
  readonly needs: readonly string[];
  run(context: ScenarioContext): Promise<void>;
}

import type { CommandOptions, CommandValues } from '../../testkit/report/command.ts';
import type { Report } from '../../testkit/report/report.ts';
import type { OnProgress } from './progress.ts';

/**
 * An experiment is a list of independent runs, a function that simulates one, and a report over all outcomes. Runs are
 * plain data, so they can be reordered, repeated and spread over processes.
 */

/** A JSON value. */
export type Plain =
  | null
  | boolean
  | number
  | string
  | readonly Plain[]
  | { readonly [key: string]: Plain };

/** One run of an experiment, as plain data. */
export interface Task {
  /** Shown in progress and error messages. */
  readonly title: string;
  /** How long it takes compared with the others; default 1. */
  readonly cost?: number;
  /** The argument to `play`. */
  readonly input: Plain;
}

/** The definition of an experiment. */
export interface Experiment {
  readonly name: string;
  readonly summary: string;
  /** A line for each of its own options. */
  readonly help: string;
  readonly options: CommandOptions;
  /** The runs that the options ask for. @throws UsageError */
  plan(values: CommandValues, seed: number): readonly Task[];
  /**
   * Simulates one run. The same input gives the same outcome.
   *
   * @param onProgress - receives progress, from 0 to 1
   */
  play(input: Plain, onProgress?: OnProgress): Promise<Plain>;
  /** Builds the report. `outcomes` is in task order. */
  report(tasks: readonly Task[], outcomes: readonly Plain[]): Report;
}

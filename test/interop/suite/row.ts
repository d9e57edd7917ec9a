import type { GoProgram } from '../live/builds.ts';
import type { UndoList } from '../system/undo.ts';

/*
 * Types shared by all rows of `npm run test:interop`.
 */

/** Kinds of row. A quick run interleaves them. */
export const FAMILIES = ['memberlist', 'networkdb', 'faults', 'serf', 'swarm', 'noise'] as const;

export type RowFamily = (typeof FAMILIES)[number];

/**
 * How a row shares the machine. `waits` is mostly idle and runs beside anything. `works` keeps a core
 * busy or changes the machine, so only one runs at a time. `alone` runs exclusively.
 */
export type Company = 'waits' | 'works' | 'alone';

/** The result of a row. */
export interface Outcome {
  /** Null if the row passed. */
  readonly failure: string | null;
  /** Measurements, printed beside the result. */
  readonly note: string;
  /** Log lines, printed below a failed row. */
  readonly seen: readonly string[];
}

/** One line of the report. */
export interface SuiteRow {
  /** `--only` matches against this. */
  readonly title: string;
  readonly family: RowFamily;
  /** The Go program that it needs. */
  readonly build: GoProgram | null;
  /** Other prerequisites, as keys of `NEEDS`. */
  readonly needs: readonly string[];
  readonly company: Company;
  /**
   * @param program - path of the Go program; empty when it needs none
   * @param undo - collects cleanup steps, which also run on abort
   */
  readonly play: (program: string, undo: UndoList) => Promise<Outcome>;
}

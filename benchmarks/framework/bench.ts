import { isDeepStrictEqual } from 'node:util';

/**
 * A benchmark measures one hot path in its own process and returns named figures. It also verifies the result. The code
 * under test is passed in as `subject`, so that a test can substitute a broken version.
 */

/** Measurements by name. A figure is omitted if its event never happened. */
export type Figures = Readonly<Record<string, number>>;

/** How much to measure. */
export interface Extent {
  /** Entries, members or bytes, depending on the benchmark. */
  readonly size: number;
  /** Time budget for each microbenchmark figure. */
  readonly budgetMs: number;
  /** Of a benchmark that has parts, those to run. Without it, all of them. */
  readonly parts?: readonly string[] | undefined;
}

/** Reads a player's arguments `SIZE BUDGET_MS [PARTS]`. */
export function readExtent([size, budgetMs, parts]: readonly string[]): Extent {
  return { size: Number(size), budgetMs: Number(budgetMs), parts: parts?.split(',') };
}

/** Functions under measurement, by name. */
export type Subject = Readonly<Record<string, (...args: never[]) => unknown>>;

/** One benchmark. */
export interface Bench<S extends Subject = Subject> {
  /** The name used by rows and by the Go program. */
  readonly name: string;
  readonly subject: S;
  /** @throws Error when the result is wrong; nothing is measured then */
  play(subject: S, extent: Extent): Figures | Promise<Figures>;
}

/** A benchmark with its subject type erased, for use in lists. */
export type AnyBench = Omit<Bench, 'play'> & {
  play(subject: Subject, extent: Extent): Figures | Promise<Figures>;
};

/** Erases a benchmark's subject type. */
export function benchOf<S extends Subject>(bench: Bench<S>): AnyBench {
  // Callers pass the benchmark's own subject, or one with the same functions.
  return { ...bench, play: (subject, extent) => bench.play(subject as unknown as S, extent) };
}

/** @throws Error if the condition is false */
export function check(holds: boolean, what: string): void {
  if (!holds) throw new Error(`wrong result: ${what}`);
}

/** @throws Error unless the values are deeply equal, ignoring classes and field order */
export function checkSame(actual: unknown, expected: unknown, what: string): void {
  check(isDeepStrictEqual(plainOf(actual), plainOf(expected)), what);
}

/** Converts to plain arrays and objects, so that only contents are compared. */
function plainOf(value: unknown): unknown {
  if (value instanceof Uint8Array) return [...value];
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, plainOf(each)]));
}

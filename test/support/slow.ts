import type { TestContext, TestOptions } from 'node:test';
import { test } from 'node:test';

/*
 * The sizes of tests. A quick run skips the slow tests. The run for a change gives the dear tests a small size,
 * and skips the few that have none. The full run, for a release, leaves out nothing.
 */

type Run = (t: TestContext) => Promise<void> | void;
type Declare = (name: string, ...rest: [run: Run] | [options: TestOptions, run: Run]) => void;

/** Set by `npm test` without arguments, so that it finishes soon. */
const isQuickRun = process.env['NETWORKDB_TESTS'] === 'quick';
const isFullRun = !isQuickRun && process.env['NETWORKDB_TESTS'] !== 'small';

function declarer(isSkipped: () => boolean): Declare {
  return (name, ...rest) => {
    const [options, run] = rest.length === 1 ? [{}, ...rest] : rest;
    void test(name, isSkipped() ? { ...options, skip: 'slow' } : options, run);
  };
}

/**
 * Declares a test that a quick run skips. Use it for a test that takes more than a tenth of a second of processor time
 * even with a smaller size from {@link quickOr}, unless it guards the structure, or is the only one that shows a
 * guarantee.
 */
export const slow: Declare = declarer(() => isQuickRun);

/**
 * Declares a test that only a full run has. Use it for a test that takes several seconds and has no smaller size, as when
 * it must reach a fixed limit.
 */
export const fullOnly: Declare = declarer(() => !isFullRun);

/** Returns a function that declares the variants of a slow test. A quick run has only the first. */
export function slowAfterFirst(): Declare {
  let declared = 0;
  return declarer(() => (declared += 1) > 1 && isQuickRun);
}

/** Returns a size, count or duration: the first in a quick run, and the second otherwise. */
export function quickOr<Size>(quick: Size, full: Size): Size {
  return isQuickRun ? quick : full;
}

/**
 * Returns a size, count or duration: the second in a full run, and the first otherwise. The small size must take the
 * same path through the code, and cross the same thresholds.
 */
export function smallOr<Size>(small: Size, full: Size): Size {
  return isFullRun ? full : small;
}

/** The seeds from 1 to `count` in a full run. The run for a change has a third of them, and a quick run the first. */
export function seedsUpTo(count: number): number[] {
  const length = quickOr(1, smallOr(Math.ceil(count / 3), count));
  return Array.from({ length }, (_, at) => at + 1);
}

/** All items in a full run, and otherwise the two at the ends, such as the oldest and the newest release. */
export function firstAndLast<Item>(items: readonly Item[]): readonly Item[] {
  return items.filter((_, at) => isFullRun || at === 0 || at === items.length - 1);
}

import type { TestContext, TestOptions } from 'node:test';
import { test } from 'node:test';

/* What a quick run leaves out. `.ci/run` leaves out nothing. */

type Run = (t: TestContext) => Promise<void> | void;
type Declare = (name: string, ...rest: [run: Run] | [options: TestOptions, run: Run]) => void;

/** Set by `npm test` without arguments, so that it finishes soon. */
const isQuickRun = process.env['NETWORKDB_TESTS'] === 'quick';

function declarer(isSlow: () => boolean): Declare {
  return (name, ...rest) => {
    const [options, run] = rest.length === 1 ? [{}, ...rest] : rest;
    void test(name, isSlow() && isQuickRun ? { ...options, skip: 'slow' } : options, run);
  };
}

/**
 * Declares a test that a quick run skips. Use it for a test that takes more than a tenth of a second of processor time
 * even with a smaller size from {@link quickOr}, unless it guards the structure, or is the only one that shows a
 * guarantee.
 */
export const slow: Declare = declarer(() => true);

/** Returns a function that declares the variants of a slow test. A quick run has only the first. */
export function slowAfterFirst(): Declare {
  let declared = 0;
  return declarer(() => (declared += 1) > 1);
}

/** Returns a size, count or duration: the first in a quick run, and the second otherwise. */
export function quickOr<Size>(quick: Size, full: Size): Size {
  return isQuickRun ? quick : full;
}

/** The seeds from 1 to `count`. A quick run has only the first. */
export function seedsUpTo(count: number): number[] {
  return Array.from({ length: quickOr(1, count) }, (_, at) => at + 1);
}

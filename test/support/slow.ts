import type { TestContext, TestOptions } from 'node:test';
import { test } from 'node:test';

type Run = (t: TestContext) => Promise<void> | void;

/** Set by `npm test` without arguments, so that it finishes within two minutes. */
const isQuickRun = process.env['NETWORKDB_TESTS'] === 'quick';

/**
 * Declares a test that a quick run skips, and `.ci/run` does not. Use it for a test, or a loop of tests, that takes more than a
 * quarter of a second of processor time.
 */
export function slow(name: string, ...rest: [run: Run] | [options: TestOptions, run: Run]): void {
  const [options, run] = rest.length === 1 ? [{}, ...rest] : rest;
  void test(name, isQuickRun ? { ...options, skip: 'slow' } : options, run);
}

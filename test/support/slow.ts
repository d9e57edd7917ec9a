import type { TestContext, TestOptions } from 'node:test';
import { test } from 'node:test';

type Run = (t: TestContext) => Promise<void> | void;

/** Set by `npm test` without arguments, so that it finishes within two minutes. */
const isQuickRun = process.env['NETWORKDB_TESTS'] === 'quick';

/** Declares a test that takes a second or more: a quick run skips it, `.ci/run` does not. */
export function slow(name: string, ...rest: [run: Run] | [options: TestOptions, run: Run]): void {
  const [options, run] = rest.length === 1 ? [{}, ...rest] : rest;
  void test(name, isQuickRun ? { ...options, skip: 'slow' } : options, run);
}
